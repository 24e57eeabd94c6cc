// Reads JSON Schema into the three kinds of model that every language prints: records, enums and unions.

/**
 * @typedef {Record<string, any>} Schema
 * @typedef {object} Type
 * @property {"string" | "integer" | "number" | "boolean" | "json" | "list" | "map" | "named"} kind
 * @property {Type} [of] The items of a list, or the values of a map.
 * @property {string} [name] The model that a `named` type means.
 * @property {boolean} [nullable]
 * @property {boolean} [object] Whether `json` is always an object.
 * @typedef {object} Field
 * @property {string} name As it is in JSON.
 * @property {string} doc
 * @property {Type} type Nullable also if the field may be absent and has no default.
 * @property {boolean} required Whether it is written even when it is null.
 * @property {string} [const] Its only value: the tag of a record that is also a variant.
 * @property {unknown} [default] What an absent field means: a string, a number, a boolean, `[]` or `{}`.
 * @typedef {object} Variant
 * @property {string} name As it is in JSON.
 * @property {string} doc
 * @property {"tagged" | "word" | "object" | "value"} form `{tag: name, …fields}`, `"name"`, `{name: {…fields}}`, or
 *   `{name: value}` with one field, `value`.
 * @property {Field[]} fields
 * @property {string} [record] The record that this variant is, if the union only refers to it.
 * @property {Type} [result] What a command returns, from `x-result`.
 * @typedef {{ name: string, doc: string } & (
 *   { kind: "record", fields: Field[] } |
 *   { kind: "enum", values: { name: string, doc: string }[] } |
 *   { kind: "union", tag: string | null, variants: Variant[] })} Model
 */

/** `reply_to` is `ReplyTo`. @param {string} name */
export const pascal = (name) => name.replace(/(?:^|[_-])(.)/g, (_, letter) => letter.toUpperCase());

/** `reply_to` is `replyTo`. @param {string} name */
export const camel = (name) => pascal(name).replace(/^./, (letter) => letter.toLowerCase());

/** Breaks a comment into lines. @param {string} text @param {number} width @returns {string[]} */
export const wrap = (text, width) => text.match(new RegExp(`\\S.{0,${width - 1}}(?= |$)|\\S+`, "g")) ?? [];

const SCALARS = ["string", "integer", "number", "boolean"];
const docOf = (schema) => (schema.description ?? "").replace(/\[(`[^`]*`)\]/g, "$1").replace(/\s+/g, " ");
const choicesOf = (schema) => schema.oneOf ?? schema.anyOf;
const wordsOf = (schema) =>
  (schema.enum ?? [schema.const])
    .filter((name) => typeof name === "string")
    .map((name) => ({ name, doc: schema.enum ? "" : docOf(schema) }));

/**
 * Returns the models that `roots` reach, by name. The rest of the protocol is left out, since apps must compile them.
 * @param {Schema} contract @param {Schema} asyncapi
 * @param {{ roots?: string[], rename?: Record<string, string> }} language
 * @returns {Model[]}
 */
export function readModels(contract, asyncapi, { roots = Object.keys(contract.$defs), rename = {} }) {
  const reader = new Reader({ $defs: contract.$defs, components: asyncapi.components }, rename);
  for (const root of roots) reader.type({ $ref: `#/$defs/${root}` }, root);
  return [...reader.models.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Fields that released types have gained. They come last, so that calls with positional arguments still compile. */
const ADDED_FIELDS = ["metadata", "keeps_messages"];

class Reader {
  models = new Map();
  #sources = new Map();

  constructor(document, rename) {
    this.document = document;
    this.rename = rename;
  }

  /** `name` is for a model that is written in place. @returns {Type} */
  type(schema, name) {
    if (schema.$ref && !schema.properties) {
      const path = schema.$ref.replace(/\/payload$/, "");
      return this.type(this.#resolve(schema.$ref), pascal(path.split("/").pop()));
    }
    const nullable = [schema, ...(choicesOf(schema) ?? [])].some((choice) => [choice.type].flat().includes("null"));
    const type = this.#present(schema, name);
    return nullable ? { ...type, nullable } : type;
  }

  #resolve(reference) {
    const path = reference.split("#/")[1].split("/");
    const schema = path.reduce((at, key) => at?.[key], this.document);
    if (schema === undefined) throw new Error(`${reference} leads nowhere`);
    return schema;
  }

  #present(schema, name) {
    if (schema.allOf || schema.prefixItems) throw new Error(`${name}: allOf and prefixItems are not supported`);
    const choices = choicesOf(schema)?.filter((choice) => choice.type !== "null");
    if (choices?.length === 1 && !choices[0].properties) return this.type(choices[0], name);
    if (choices || schema.enum) return this.#choice(schema, choices ?? [schema], name);
    if (schema.properties) {
      return this.#define(schema, name, () => ({ kind: "record", fields: this.#fields(schema, name) }));
    }
    const kinds = [schema.type ?? typeof schema.const].flat().filter((kind) => kind !== "null");
    const kind = kinds.length === 1 ? kinds[0] : "json";
    if (kind === "array") return { kind: "list", of: this.type(schema.items ?? true, `${name}Item`) };
    if (kind === "object" && typeof schema.additionalProperties === "object") {
      return { kind: "map", of: this.type(schema.additionalProperties, `${name}Value`) };
    }
    if (kind === "object") return { kind: "json", object: true };
    return { kind: SCALARS.includes(kind) ? kind : "json" };
  }

  #define(schema, given, read) {
    const name = this.rename[given] ?? given;
    if (!this.#sources.has(name)) {
      // Noted before it is read, since a model can contain itself.
      this.#sources.set(name, schema);
      this.models.set(name, { name, doc: docOf(schema), ...read() });
    }
    if (this.#sources.get(name) !== schema) throw new Error(`two models are called ${name}`);
    return { kind: "named", name };
  }

  #choice(schema, written, name) {
    const choices = written.map((choice) => (choice.$ref && !choice.properties ? this.#resolve(choice.$ref) : choice));
    if (choices.every((choice) => wordsOf(choice).length)) {
      return this.#define(schema, name, () => ({ kind: "enum", values: choices.flatMap(wordsOf) }));
    }
    const isTag = (key) => choices.every((choice) => typeof choice.properties?.[key]?.const === "string");
    const tag = Object.keys(choices[0].properties ?? {}).find(isTag) ?? null;
    const isKeyed = (choice) => wordsOf(choice).length || Object.keys(choice.properties ?? {}).length === 1;
    if (!tag && !choices.every(isKeyed)) return { kind: "json" };
    const variants = (choice, at) => {
      const record = choice === written[at] ? undefined : this.type(written[at], name).name;
      return tag ? this.#tagged(schema, choice, tag, name, record) : this.#keyed(choice, name);
    };
    return this.#define(schema, name, () => ({ kind: "union", tag, variants: choices.flatMap(variants) }));
  }

  #tagged(shared, choice, tag, union, record) {
    const name = choice.properties[tag].const;
    const own = record ?? union + pascal(name);
    const fields = [...this.#fields(shared, union), ...this.#fields(choice, own)].filter((field) => field.name !== tag);
    const result = choice["x-result"] && this.type(choice["x-result"], `${pascal(name)}Result`);
    return { name, doc: docOf(choice), form: "tagged", fields, record, result };
  }

  #keyed(choice, union) {
    if (!choice.properties) return wordsOf(choice).map((word) => ({ ...word, form: "word", fields: [] }));
    const [[name, value]] = Object.entries(choice.properties);
    const content = value.properties ? value : { properties: { value }, required: ["value"] };
    const fields = this.#fields(content, union + pascal(name));
    return { name, doc: docOf(choice), form: value.properties ? "object" : "value", fields };
  }

  /** Required fields come first, in the order of `required`, so that a new optional field moves none of them. */
  #fields(schema, owner) {
    const required = schema.required ?? [];
    const inherited = schema.$ref ? this.#fields(this.#resolve(schema.$ref), owner) : [];
    const names = Object.keys(schema.properties ?? {});
    const place = (name) => ADDED_FIELDS.indexOf(name);
    const own = [...new Set([...required, ...names.sort((a, b) => place(a) - place(b))])].map((name) => {
      const property = schema.properties[name];
      const type = this.type(property, owner + pascal(name));
      const field = { name, doc: docOf(property), type, required: required.includes(name), const: property.const };
      if (field.required) return field;
      if (hasPlainDefault(property, type)) return { ...field, default: property.default };
      return { ...field, type: { ...type, nullable: true } };
    });
    return [...inherited, ...own];
  }
}

function hasPlainDefault(property, type) {
  if (type.nullable || (property.default ?? null) === null) return false;
  return type.of ? Object.keys(property.default).length === 0 : SCALARS.includes(type.kind);
}
