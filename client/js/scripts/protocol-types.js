// Writes src/protocol.d.ts: the types of all frames, from the service's own description of them.
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { writeFile } from "../../scripts/write.js";

/** @typedef {Record<string, any>} Schema */

/** @param {Schema | boolean} schema @returns {string} */
export function typeOf(schema) {
  if (typeof schema === "boolean") return "unknown";
  if (schema.$ref) {
    const name = schema.$ref.split("/").pop();
    return schema.properties ? `${name} & ${objectType(schema)}` : name;
  }
  if ("const" in schema) return JSON.stringify(schema.const);
  if (schema.enum) return schema.enum.map((/** @type {unknown} */ value) => JSON.stringify(value)).join(" | ");
  const variants = schema.oneOf ?? schema.anyOf;
  const shape = schema.properties || !variants ? plainType(schema) : "";
  if (!variants) return shape;
  const union = variants.map(typeOf).join(" | ");
  return shape ? `${shape} & (${union})` : `(${union})`;
}

/** @param {Schema} schema @returns {string} */
function plainType(schema) {
  if (Array.isArray(schema.type)) return schema.type.map((type) => plainType({ ...schema, type })).join(" | ");
  switch (schema.type) {
    case "string":
    case "boolean":
    case "null":
      return schema.type;
    case "integer":
    case "number":
      return "number";
    case "array":
      return `(${typeOf(schema.items ?? true)})[]`;
    default:
      return schema.properties ? objectType(schema) : mapType(schema);
  }
}

/** @param {Schema} schema */
function objectType(schema) {
  const fields = Object.entries(schema.properties).map(([name, field]) => {
    const optional = schema.required?.includes(name) ? "" : "?";
    return `${comment(field.description)}${name}${optional}: ${typeOf(field)};`;
  });
  return `{ ${fields.join("\n")} }`;
}

/** @param {Schema} schema */
function mapType(schema) {
  return `Record<string, ${typeOf(schema.additionalProperties ?? true)}>`;
}

/** @param {string | undefined} text */
function comment(text) {
  return text ? `\n/** ${text.replaceAll("*/", "* /").replaceAll("[`", "`").replaceAll("`]", "`")} */\n` : "";
}

/** @param {Schema} asyncapi */
export function declarations(asyncapi) {
  const { messages, schemas } = asyncapi.components;
  const named = Object.entries(schemas).map(
    ([name, schema]) => `${comment(schema.description)}export type ${name} = ${typeOf(schema)};`,
  );
  const frames = Object.entries(messages).map(
    ([name, message]) => `${comment(message.summary)}export type ${frameName(name)} = ${typeOf(message.payload)};`,
  );
  const union = (/** @type {string} */ prefix) =>
    Object.keys(messages)
      .filter((name) => name.startsWith(prefix))
      .map(frameName)
      .join(" | ");
  return [
    "// Made by scripts/protocol-types.js from docs/asyncapi.json.",
    ...named,
    ...frames,
    `/** What a client sends. */\nexport type AskFrame = ${union("ask_")};`,
    `/** What the service sends. */\nexport type TellFrame = ${union("tell_")};`,
    "",
  ].join("\n");
}

/** `ask_create_group` is `AskCreateGroup`. @param {string} name */
function frameName(name) {
  return name.replace(/(?:^|_)([a-z])/g, (_, letter) => letter.toUpperCase());
}

if (import.meta.main ?? process.argv[1]?.endsWith("protocol-types.js")) {
  const description = new URL("../../../docs/asyncapi.json", import.meta.url);
  const target = new URL("../src/protocol.d.ts", import.meta.url);
  writeFile(fileURLToPath(target), declarations(JSON.parse(readFileSync(description, "utf8"))));
}
