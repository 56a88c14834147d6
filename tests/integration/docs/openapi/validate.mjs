// SPDX-License-Identifier: Apache-2.0
// Validates an OpenAPI file, and values against its schemas. Reads {api, samples} from standard
// input, where each sample is {name, schema, value}, and prints a JSON array of violations.
import { readFileSync } from 'node:fs';

import SwaggerParser from '@apidevtools/swagger-parser';
import Ajv from 'ajv';

const { api, samples } = JSON.parse(readFileSync(0, 'utf8'));
await SwaggerParser.validate(structuredClone(api));

// A value that needs 31 bits in a test, such as a Unix time, will need more in production.
const formats = { int32: { type: 'number', validate: (value) => Math.abs(value) < 2 ** 30 },
                  int64: { type: 'number', validate: (value) => Math.abs(value) <= 2 ** 63 },
                  byte: true, uri: true };
// Strict mode finds misspelt keywords, such as those from an unquoted comma in a description.
const ajv = new Ajv({ allErrors: true, strictTypes: false, formats, keywords: ['example'] });
const localize = (value) => JSON.stringify(value).replaceAll('#/components/schemas/', '');
for (const [name, schema] of Object.entries(api.components.schemas)) {
  ajv.addSchema(JSON.parse(localize(schema)), name);
}

const validators = new Map();
const violations = new Set();
for (const { name, schema, value } of samples) {
  const text = localize(schema);
  if (!validators.has(text)) validators.set(text, ajv.compile(JSON.parse(text)));
  const validate = validators.get(text);
  if (!validate(value)) {
    violations.add(`${name}: ${ajv.errorsText(validate.errors)}: ${JSON.stringify(value)}`);
  }
}
console.log(JSON.stringify([...violations]));
