// SPDX-License-Identifier: Apache-2.0
/* theme.mjs - makes TypeDoc's Markdown theme write one compact page, ordered by subject
 *
 * TypeDoc's objects are typed as `any`, because it is installed only in the build directory. */

import { INTRODUCTION, OTHER, SUBJECTS } from './subjects.mjs';

/** @param {string} heading */
const anchorOf = (heading) => `#${heading.toLowerCase().replaceAll(' ', '-')}`;

/** @param {unknown[]} parts */
const paragraphs = (...parts) => parts.flat(Infinity).filter(Boolean).join('\n\n');

/**
 * Omits the theme's sections for parameters and results, which only repeat the signature, and the
 * comment that an overload inherits from the one before it.
 * @param {any} context
 * @param {{ signatures: any[] }} model
 */
function renderSignatures({ partials }, { signatures }) {
  const comments = signatures.map(({ comment }) => comment && partials.comment(comment));
  return signatures.map((signature, index) => {
    /** @type {any[]} */
    const parameters = signature.parameters ?? [];
    return [
      partials.signatureTitle(signature),
      comments[index] !== comments[index - 1] && comments[index],
      parameters.filter(({ comment }) => comment)
        .map(({ name, comment }) => `- \`${name}\`: ${partials.comment(comment).trim()}`)];
  });
}

/**
 * Omits the rows of nested fields that have no comment, since their parent's type shows them.
 * @param {any} context
 * @param {any[]} properties
 */
function renderProperties({ partials }, properties) {
  if (properties.length === 0) return '';
  return partials.propertiesTable(properties).replace(/\n\|[^|`]*`\w+\.[^\n]*\| - \|$/gm, '');
}

/**
 * The theme omits the comments of a union's members, such as the meanings of the error codes.
 * @param {any} context
 * @param {{ types: any[], elementSummaries: any[] }} union
 */
function renderUnion({ partials, helpers }, { types, elementSummaries }) {
  const rows = types.map((type, index) => {
    const meaning = helpers.getCommentParts(elementSummaries[index]).replace(/\s+/g, ' ');
    return `| ${partials.someType(type)} | ${meaning.replaceAll('|', '\\|')} |`;
  });
  return ['| Value | Meaning |', '| --- | --- |', ...rows].join('\n');
}

/**
 * Methods get their owner's name, so that each heading is unique and has a stable anchor.
 * @param {any} context
 * @param {any} model a class or an interface
 */
function renderMembers(context, model) {
  const { partials } = context;
  /** @type {any[]} */
  const members = model.children ?? [];
  /** @type {any[]} */
  const bases = model.extendedTypes ?? [];
  const methods = members.filter(({ signatures, inheritedFrom }) => signatures && !inheritedFrom)
    .filter(({ name, signatures }) => name !== 'constructor' || signatures[0].parameters?.length);
  return paragraphs(
    bases.map((base) => `Extends ${partials.someType(base)}.`),
    renderProperties(context, members.filter(({ signatures }) => !signatures)),
    methods.map((member) => [
      member.name === 'constructor' ? `#### new ${model.name}()`
        : `#### ${model.name}.${member.name}()`.replace('.[', '\\[Symbol.'),
      renderSignatures(context, member)]));
}

/**
 * @param {any} context
 * @param {any} model
 */
function renderExport(context, model) {
  const { partials } = context;
  if (model.signatures) return [`### ${model.name}()`, renderSignatures(context, model)];
  const head = [`### ${model.name}`, model.comment && partials.comment(model.comment)];
  if (!model.type) return [head, renderMembers(context, model)];
  if (model.type.elementSummaries) return [head, renderUnion(context, model.type)];
  /** @type {any[]} */
  const parts = model.type.types ?? [model.type];
  const properties = parts.flatMap(({ declaration }) => declaration?.children ?? []);
  return [head, partials.declarationTitle(model), renderProperties(context, properties)];
}

/**
 * @param {any} context
 * @param {{ children: any[] }} project
 */
function renderPage(context, { children }) {
  const unlisted = new Map(children.map((model) => [model.name, model]));
  const sections = SUBJECTS.map(({ title, text, names }) => ({
    title, text,
    models: names.split(/\s+/).map((name) => {
      const model = unlisted.get(name);
      if (!unlisted.delete(name)) throw new Error(`subjects.mjs: ${name} is not declared`);
      return model;
    }),
  }));
  if (unlisted.size > 0) sections.push({ title: OTHER, text: '', models: [...unlisted.values()] });
  return paragraphs(
    INTRODUCTION,
    sections.map(({ title }) => `- [${title}](${anchorOf(title)})`).join('\n'),
    sections.map(({ title, text, models }) =>
      [`## ${title}`, text, models.map((model) => renderExport(context, model))]));
}

/**
 * @param {any} MarkdownTheme the class of typedoc-plugin-markdown
 */
export function compactTheme(MarkdownTheme) {
  return class extends MarkdownTheme {
    /** @param {any} page */
    render(page) {
      const context = this.getRenderContext(page);
      /** @type {(model: any) => any} */
      const topLevel = (model) => (model.parent.isProject() ? model : topLevel(model.parent));
      context.urlTo = (/** @type {any} */ model) => anchorOf(topLevel(model).name);
      return renderPage(context, page.model);
    }
  };
}
