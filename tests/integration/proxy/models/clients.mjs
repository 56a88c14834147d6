// SPDX-License-Identifier: Apache-2.0
/* clients.mjs - calls the services behind a node's URLs with the official clients of OpenAI,
 * Ollama, MCP and A2A
 *
 * Usage: node clients.mjs URL-OF-MODELS URL-OF-MCP URL-OF-AGENT
 * Prints a line of JSON for each finding. */
import { Role } from '@a2a-js/sdk';
import { ClientFactory } from '@a2a-js/sdk/client';
import { Client } from '@modelcontextprotocol/sdk/client/index.js';
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/sdk/client/streamableHttp.js';
import { Ollama } from 'ollama';
import OpenAI from 'openai';

const [models, mcp, agent] = process.argv.slice(2);
const tell = (name, value) => console.log(JSON.stringify([name, value]));
const openai = new OpenAI({ baseURL: `${models}/v1`, apiKey: 's3cret', maxRetries: 0 });
const messages = [{ role: 'user', content: 'tell' }];
const ask = (more, options) =>
  openai.chat.completions.create({ messages, model: 'llama', ...more }, options);

tell('models', (await openai.models.list()).data.map(({ id }) => id));
tell('answer', (await ask({})).choices[0].message.content);
for await (const part of await ask({ stream: true })) tell('part', part.choices[0].delta.content);
const ollama = new Ollama({ host: models });
for await (const part of await ollama.chat({ model: 'llama', messages, stream: true }))
  tell('ollama', part.message.content);
const url = `data:image/png;base64,${'A'.repeat(3 << 20)}`;
const picture = [{ role: 'user', content: [{ type: 'image_url', image_url: { url } }] }];
tell('picture', (await ask({ messages: picture })).choices[0].message.content);
await ask({ model: 'busy' }).catch(({ status, headers }) =>
  tell('error', [status, headers.get('retry-after')]));
await ask({ model: 'slow' }, { signal: AbortSignal.timeout(100) }).catch(() => tell('left', true));

const client = new Client({ name: 'test', version: '1' });
await client.connect(new StreamableHTTPClientTransport(new URL(mcp)));
tell('tools', (await client.listTools()).tools.map(({ name }) => name));
await client.close();

const part = { content: { $case: 'text', value: 'Guten Tag' }, filename: '', mediaType: '' };
const message = {
  messageId: '1', role: Role.ROLE_USER, parts: [part],
  taskId: '', contextId: 'talk', extensions: [], referenceTaskIds: [],
};
const asked = await new ClientFactory().createFromUrl(agent);
tell('agent', (await asked.getAgentCard()).name);
const said = await asked.sendMessage({ tenant: '', message });
tell('said', [said.contextId, said.parts[0].content.value]);
