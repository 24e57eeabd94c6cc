// Prints the models as Kotlin classes, the commands as suspending functions, and the views as flows.
// A model gets only the direction in which it travels, since kotlinc is slow.
import { camel, pascal, wrap } from "./read.js";

const RECEIVED = ["ShellEffect", "NotificationKeys", "PushContent"];
export const roots = ["Command", "View", ...RECEIVED];
export const rename = { BodyButtonsButtonsItem: "MessageButton" };

const INTERNAL = ["ShellEffect", "KeptItems"];
// The `toString` of a data class would put their secrets into logs.
const SECRET = ["IceServer", "Login", "NotificationKeys", "PushKeys"];
const KEYWORDS = /^(as|class|do|else|for|fun|if|in|interface|is|object|package|return|this|try|val|var|when|while)$/;
const SCALARS = { string: "String", integer: "Long", number: "Double", boolean: "Boolean" };
const READERS = { string: "asString", integer: "toLong()", number: "asDouble", boolean: "asBoolean" };

const identifier = (name) => camel(name).replace(KEYWORDS, "`$1`");
const quote = (value) => JSON.stringify(value).replaceAll("$", "\\$");
const indent = (text) => text.replace(/^(?=.)/gm, "    ");
const list = (items) => (items.length ? `(\n${indent(items.map((item) => `${item},`).join("\n"))}\n)` : "()");
const call = (items) => (items.join(", ").length < 60 ? `(${items.join(", ")})` : list(items));

function block(members, gap = "\n\n") {
  const text = members.filter(Boolean).join(gap);
  return text && ` {\n${indent(text)}\n}`;
}

function comment(...paragraphs) {
  // Kotlin's comments nest, so the start of one is as harmful as its end.
  const lines = paragraphs.flatMap((text) => wrap(text.replaceAll("/*", "/ *").replaceAll("*/", "* /"), 104));
  if (lines.length > 1) return `/**\n${lines.map((line) => ` * ${line}\n`).join("")} */\n`;
  return lines.length ? `/** ${lines[0]} */\n` : "";
}

/** `hidden` has the names that mean a nested class where this type is written. */
function typeName(type, hidden = []) {
  if (type.nullable) return `${typeName({ ...type, nullable: false }, hidden)}?`;
  if (type.kind === "list") return `List<${typeName(type.of, hidden)}>`;
  if (type.kind === "map") return `Map<String, ${typeName(type.of, hidden)}>`;
  if (type.kind === "json") return type.object ? "JsonObject" : "JsonElement";
  return SCALARS[type.kind] ?? (hidden.includes(type.name) ? `campanile.${type.name}` : type.name);
}

function decode(type, json) {
  const from = type.nullable ? `${json}.orNull()?` : json;
  if (type.kind === "list") return `${from}.toList { ${decode(type.of, "it")} }`;
  if (type.kind === "map") return `${from}.toMap { ${decode(type.of, "it")} }`;
  if (type.kind === "json") return type.object ? `${from}.asJsonObject` : from.replace(/\?$/, "");
  return `${from}.${READERS[type.kind] ?? `to${type.name}()`}`;
}

function encode(type, value) {
  const from = type.nullable ? `${value}?` : value;
  if (type.kind === "named") return `${from}.toJson()`;
  if (!type.of || encode(type.of, "it") === "it") return value;
  if (type.kind === "list") return `${from}.map { ${encode(type.of, "it")} }`;
  return `${from}.mapValues { ${encode(type.of, "it.value")} }`;
}

function defaultOf({ type, default: value }) {
  if (value === undefined) return type.nullable ? "null" : "";
  if (type.of) return `empty${pascal(type.kind)}()`;
  return type.kind === "number" && Number.isInteger(value) ? `${value}.0` : quote(value);
}

function parameter(field, hidden) {
  const value = defaultOf(field);
  return `${identifier(field.name)}: ${typeName(field.type, hidden)}${value && ` = ${value}`}`;
}

const variable = (fields) => fields.filter((field) => field.const === undefined);

function decodeFields(name, fields, from = "") {
  const values = variable(fields).map((field) => {
    const json = `${from}at(${quote(field.name)})`;
    if (field.default === undefined) return decode(field.type, json);
    return `${decode({ ...field.type, nullable: true }, json)} ?: ${defaultOf(field)}`;
  });
  return values.length ? name + call(values) : name;
}

function encodeFields(fields) {
  const pairs = fields.map((field) => {
    const value = field.const ? quote(field.const) : encode(field.type, identifier(field.key ?? field.name));
    return `${quote(field.name)} to ${field.required && field.type.nullable ? `jsonValue(${value})` : value}`;
  });
  return `jsonOf${call(pairs)}`;
}

function encodeVariant({ name, form, fields }, tag) {
  if (form === "word") return `jsonValue(${quote(name)})`;
  if (form === "value") return encodeFields([{ ...fields[0], name, key: "value" }]);
  if (form === "object") return `jsonOf(${quote(name)} to ${encodeFields(fields)})`;
  return encodeFields([{ name: tag, const: name }, ...fields]);
}

const variantName = (union, variant) => variant.record ?? `${union.name}.${pascal(variant.name)}`;

function decodeVariant(union, variant) {
  const name = variantName(union, variant);
  const content = `at(${quote(variant.name)})`;
  if (variant.record) return `to${name}()`;
  if (variant.form === "value") return `${name}(${decode(variant.fields[0].type, content)})`;
  return decodeFields(name, variant.fields, variant.form === "object" ? `${content}.` : "");
}

function decoder(model) {
  const { name } = model;
  const head = `internal fun JsonElement.to${name}(): ${name} =`;
  if (model.kind === "record") return `${head} ${decodeFields(name, model.fields)}`;
  if (model.kind === "enum") return `${head}\n    ${name}.entries.find { it.word == asString } ?: ${name}.UNRECOGNIZED`;
  const arms = model.variants.map((variant) => `${quote(variant.name)} -> ${decodeVariant(model, variant)}`);
  const subject = model.tag ? `at(${quote(model.tag)}).variant()` : "variant()";
  return `${head} when (${subject})${block([...arms, `else -> ${name}.Unrecognized(this)`], "\n")}`;
}

function encoder(model) {
  const head = `internal fun ${model.name}.toJson(): JsonElement =`;
  if (model.kind === "record") return `${head} ${encodeFields(model.fields)}`;
  if (model.kind === "enum") return `${head} jsonValue(word)`;
  const arms = model.variants.map((each) => `is ${variantName(model, each)} -> ${encodeVariant(each, model.tag)}`);
  return `${head} when (this)${block([...arms, model.received && `is ${model.name}.Unrecognized -> json`], "\n")}`;
}

function classOf({ name, doc, fields }, owner, parents, hidden) {
  const properties = variable(fields).map((field) => `${comment(field.doc)}val ${parameter(field, hidden)}`);
  const data = SECRET.includes(owner) || INTERNAL.includes(owner) ? "" : "data ";
  const shape = properties.length ? `${data}class ${pascal(name)}${list(properties)}` : `data object ${pascal(name)}`;
  return `${comment(doc)}${visibility(name)}${shape}${parents.length ? ` : ${parents.join(", ")}` : ""}`;
}

const visibility = (name) => (INTERNAL.includes(name) ? "internal " : "");

function declaration(model, models) {
  const { name } = model;
  if (model.kind === "record") {
    const unions = models.filter((union) => union.variants?.some((variant) => variant.record === name));
    const parents = unions.map((union) => union.name);
    return classOf(model, name, parents);
  }
  const head = comment(model.doc) + visibility(name);
  const other = model.received ? [{ name: "unrecognized", doc: "What only a newer version knows." }] : [];
  if (model.kind === "enum") {
    const entry = (value) => `${comment(value.doc)}${value.name.toUpperCase()}(${quote(value.name)}),`;
    return `${head}enum class ${name}(internal val word: String)${block([...model.values, ...other].map(entry), "\n")}`;
  }
  const fields = [{ name: "json", doc: "", type: { kind: "json" } }];
  const nested = [...model.variants.filter((each) => !each.record), ...other.map((each) => ({ ...each, fields }))];
  const hidden = nested.map((variant) => pascal(variant.name));
  return `${head}sealed interface ${name}${block(nested.map((variant) => classOf(variant, name, [name], hidden)))}`;
}

function signature({ name, doc, fields }, keyword) {
  const notes = fields.filter((field) => field.doc).map((field) => `@param ${camel(field.name)} ${field.doc}`);
  const parameters = keyword === "val" ? "" : call(fields.map((field) => parameter(field)));
  return `${comment(doc, ...notes)}${keyword} ${identifier(name)}${parameters}`;
}

function command(variant) {
  const { result } = variant;
  const end = result ? `return ${decode(result, "engine.execute(command)")}` : "engine.execute(command)";
  const body = block([`val command = ${encodeVariant(variant, "type")}`, end], "\n");
  return `${signature(variant, "suspend fun")}${result ? `: ${typeName(result)}` : ""}${body}`;
}

function view(variant) {
  const type = `Flow<${typeName(variant.result)}>`;
  const json = encodeVariant(variant, "type");
  const read = `{ ${decode(variant.result, "it")} }`;
  if (!variant.fields.length) return `${signature(variant, "val")}: ${type} = engine.watch(${json}) ${read}`;
  const body = block([`val view = ${json}`, `return engine.watch(view) ${read}`], "\n");
  return `${signature(variant, "fun")}: ${type}${body}`;
}

/** Sets `direction` on each model that `type` reaches. */
function mark(type, direction, byName) {
  if (type?.of) return mark(type.of, direction, byName);
  const model = byName[type?.name];
  if (!model || model[direction]) return;
  model[direction] = true;
  for (const part of model.variants ?? [model]) {
    mark({ name: part.record }, direction, byName);
    mark(part.result, "received", byName);
    for (const field of part.fields ?? []) mark(field.type, direction, byName);
  }
}

function file(name, parts) {
  const text = parts.join("\n\n");
  const imports = ["com.google.gson.JsonElement", "com.google.gson.JsonObject", "kotlinx.coroutines.flow.Flow"]
    .filter((path) => new RegExp(`\\b${path.split(".").pop()}\\b`).test(text))
    .map((path) => `import ${path}\n`);
  const head = "// Made by client/phone/scripts/models from interface.json and asyncapi.json.\npackage campanile";
  return [`kotlin/src/generated/kotlin/${name}.kt`, `${head}\n\n${imports.join("")}\n${text}\n`];
}

/** @param {import("./read.js").Model[]} all */
export function print(all) {
  const byName = Object.fromEntries(all.map((model) => [model.name, model]));
  for (const name of roots) mark({ name }, RECEIVED.includes(name) ? "received" : "sent", byName);
  const { Command, View, ...others } = byName;
  const models = Object.values(others);
  const declarations = models.map((model) => declaration(model, models));
  // The connection is a `StateFlow` of `ChatClient`, because it outlasts the library's handle.
  const views = View.variants.filter((variant) => variant.name !== "connection");
  const members = block([...views.map(view), ...Command.variants.map(command)]);
  const head = `${comment("The views and commands of a [ChatClient].", Command.doc)}abstract class ChatOperations`;
  return Object.fromEntries([
    file("Models", declarations),
    file("Decoders", models.filter((model) => model.received).map(decoder)),
    file("Encoders", models.filter((model) => model.sent).map(encoder)),
    file("ChatOperations", [`${head} internal constructor(internal val engine: Engine)${members}`]),
  ]);
}
