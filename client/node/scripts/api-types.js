// Writes types/api.d.ts: what the server API takes and gives, from the service's own description of it.
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { typeOf } from "../../js/scripts/protocol-types.js";
import { writeFile } from "../../scripts/write.js";
import { USER_FIELDS } from "../src/ids.js";

/** @typedef {Record<string, any>} Described */

/** Left out where nothing has to be said. */
const ASKED = `export type Asked<Name extends keyof Api, Said = Api[Name]["parameters"]> =
  object extends Said ? [parameters?: Said] : [parameters: Said];`;

/** Calls `visit` for each object in a schema, and in those that it names. @param {any} part @param {Described} schemas @param {(part: Described) => void} visit */
function walk(part, schemas, visit, seen = new Set()) {
  if (!(part instanceof Object) || seen.has(part)) return;
  seen.add(part);
  visit(part);
  for (const inner of [...Object.values(part), schemas[part.$ref?.split("/").pop()]]) walk(inner, schemas, visit, seen);
}

/** The package takes numbers for users. Schemas that answers have too stay as they are. @param {Described} openapi */
function admitNumbers({ paths, components: { schemas } }) {
  const operations = Object.values(paths).flatMap((methods) => Object.values(methods));
  const answered = new Set();
  walk(
    operations.map(({ responses }) => responses),
    schemas,
    (part) => answered.add(part),
  );
  /** @param {Described} schema @returns {Described} */
  const orNumber = (schema) => {
    if (schema.items) return { ...schema, items: orNumber(schema.items) };
    const isObject = schemas[schema.$ref?.split("/").pop()]?.properties;
    return isObject ? schema : { description: schema.description, anyOf: [schema, { type: "number" }] };
  };
  /** With copies in the place of the schemas that it names. @param {Described} schema */
  const copied = (schema) =>
    JSON.parse(JSON.stringify(schema, (_, part) => schemas[part?.$ref?.split("/").pop()] ?? part));
  walk(operations, schemas, (part) => {
    if (answered.has(part)) return;
    for (const name of ["to", "mentions"]) {
      if (part.properties?.[name]) part.properties[name] = copied(part.properties[name]);
    }
    if (part.in && USER_FIELDS.test(part.name)) part.schema = orNumber(part.schema);
    for (const name of Object.keys(part.properties ?? {}).filter((one) => USER_FIELDS.test(one))) {
      part.properties[name] = orNumber(part.properties[name]);
    }
  });
}

/** @param {Described} openapi */
function declarations(openapi) {
  // Programs read any field of an event without narrowing it first, and pass their own objects as metadata.
  const open = {
    ConversationEvent: { type: "object" },
    AppEventData: { type: "object" },
    Metadata: { $ref: "object" },
  };
  Object.assign(openapi.components.schemas, open);
  // They also give any object as a body, such as one whose `kind` has the type `string`.
  openapi.components.schemas.Content.oneOf.push({ type: "object" });
  admitNumbers(openapi);
  const schemas = Object.entries(openapi.components.schemas).map(
    ([name, schema]) => `export type ${name} = ${(schema.allOf ?? [schema]).map(typeOf).join(" & ")};`,
  );
  const operations = Object.entries(openapi.paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => operationType(`${method.toUpperCase()} ${path}`, operation)),
  );
  const source = "// Made by scripts/api-types.js from docs/openapi.json.";
  return [source, ...schemas, "export interface Api {", ...operations, "}", ASKED, ""].join("\n");
}

/** @param {string} name @param {Described} operation */
function operationType(name, operation) {
  const parameters = (operation.parameters ?? []).map(
    (/** @type {Described} */ one) => `${one.name}${one.required ? "" : "?"}: ${typeOf(one.schema)}`,
  );
  const body = operation.requestBody?.content["application/json"].schema;
  if (body) parameters.push(`body: ${typeOf(body)}`);
  const answer = typeOf(operation.responses["200"].content["application/json"].schema);
  const summary = operation.summary ?? operation.description ?? name;
  return `/** ${summary} */\n"${name}": { parameters: { ${parameters.join("; ")} }; answer: ${answer} };`;
}

const description = new URL("../../../docs/openapi.json", import.meta.url);
const target = new URL("../types/api.d.ts", import.meta.url);
writeFile(fileURLToPath(target), declarations(JSON.parse(readFileSync(description, "utf8"))));
