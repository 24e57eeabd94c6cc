// @ts-check
// Prints what the packages declare, as the facts that tests/interfaces/facts.py compares with those of the last release.
/** @import { Node, SignatureDeclaration } from "typescript/ast" */
/** @import { Symbol as Named } from "typescript/sync" */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import * as ts from "typescript/ast";
import { API, ModuleKind, SymbolFlags } from "typescript/sync";

/** @typedef {string[]} Fact */

const REQUIRED = "!";
/** Programs pass these on, but only the packages make them. So they may gain members that are not optional. */
const MADE_BY_PACKAGES = new Set([
  "ChatClient",
  "ChatElement",
  "ChatEvents",
  "Change",
  "CustomMessage",
  "LaterItem",
  "Message",
  "SavedMessage",
  "ServiceError",
]);
/** Types of other packages, and those that are generated from OpenAPI and AsyncAPI, which have their own lists. */
const ONLY_NAMED = /\/node_modules\/|\/(protocol|api)\.d\.ts$/;

const root = fileURLToPath(new URL("..", import.meta.url));
/** @type {Fact[]} */
const facts = [];
/** The file of declarations for each name that programs import. @type {Map<string, string>} */
const entries = new Map();
const manifest = (/** @type {string} */ folder) => JSON.parse(readFileSync(join(root, folder, "package.json"), "utf8"));
for (const folder of manifest(".").workspaces) {
  const { name, exports = {}, bin = {} } = manifest(folder);
  for (const program of Object.keys(bin)) facts.push([name, `program ${program}`]);
  for (const [path, conditions] of Object.entries(exports)) {
    entries.set(name + path.slice(1), join(root, folder, conditions.types));
    if (conditions.require) facts.push([name + path.slice(1), "require()"]);
  }
}

const api = new API({ cwd: root });
const program = api.createProgram([...entries.values()], { module: ModuleKind.NodeNext });
const { checker } = program.getProject();
/** The path of each exported symbol. @type {Map<Named, Fact>} */
const exported = new Map();
/** @type {Set<string>} */
const listed = new Set();
/** Types that are not exported are listed where they are used, because their names may change. @type {Set<Named>} */
const expanding = new Set();

/** @param {Named} symbol */
const original = (symbol) => (symbol.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol);
/** @param {Named} symbol */
const declarationsOf = (symbol) =>
  symbol.declarations.filter(({ path }) => !ONLY_NAMED.test(path)).flatMap((handle) => handle.resolve() ?? []);
/** @param {Node} node */
const textOf = (node) => node.getText().replace(/\s+/g, " ");

/** @param {Named} symbol @param {Fact} path @param {boolean} isGiven Whether programs give the value, or receive it. */
function listExport(symbol, path, isGiven) {
  if (MADE_BY_PACKAGES.has(symbol.name) || symbol.flags & SymbolFlags.Class) isGiven = false;
  if (listed.has(`${path} ${isGiven}`)) return;
  listed.add(`${path} ${isGiven}`);
  for (const declaration of declarationsOf(symbol)) list(declaration, path, isGiven);
}

/** @param {Node} name @param {readonly Node[] | undefined} typeArguments @param {Fact} path @param {boolean} isGiven */
function listReference(name, typeArguments, path, isGiven) {
  const found = checker.getSymbolAtLocation(name);
  const symbol = found && original(found);
  const word = textOf(name).replace(/.*\./, "");
  for (const [index, type] of [...(typeArguments ?? [])].entries()) list(type, [...path, `${word}<${index}>`], isGiven);
  const home = symbol && exported.get(symbol);
  if (home) listExport(symbol, home, isGiven);
  const isBase = ts.isExpressionWithTypeArguments(name.parent);
  const isShape = symbol && (isBase || symbol.flags & (SymbolFlags.TypeAlias | SymbolFlags.Interface));
  if (isShape && !home && !expanding.has(symbol) && declarationsOf(symbol).length) {
    expanding.add(symbol);
    for (const declaration of declarationsOf(symbol)) list(declaration, path, isGiven);
    expanding.delete(symbol);
  } else if (!typeArguments) facts.push([...path, word]);
}

/** @param {SignatureDeclaration} node @param {Fact} path @param {boolean} isGiven */
function listSignature(node, path, isGiven) {
  for (const [index, { type, questionToken, dotDotDotToken }] of [...node.parameters].entries()) {
    const parameter = [...path, `parameter ${index + 1}`];
    if (!questionToken && !dotDotDotToken) facts.push([...parameter, isGiven ? "always" : REQUIRED]);
    list(type, parameter, !isGiven);
  }
  list(node.type, [...path, "returns"], isGiven);
}

/** @param {Node & { name?: Node, type?: Node, postfixToken?: Node, modifiers?: readonly Node[] }} member @param {Fact} owner @param {boolean} isGiven */
function listMember(member, owner, isGiven) {
  const modifiers = [...(member.modifiers ?? [])].map(textOf);
  const name = member.name ? `.${textOf(member.name)}` : ts.SyntaxKind[member.kind];
  if (name.startsWith(".#") || modifiers.includes("private") || modifiers.includes("protected")) return;
  const path = [...owner, modifiers.includes("static") ? `static ${name}` : name];
  const isProperty = ts.isPropertySignatureDeclaration(member) || ts.isPropertyDeclaration(member);
  const isSetter = ts.isSetAccessorDeclaration(member);
  if (member.name && !member.postfixToken) facts.push([...path, isGiven ? REQUIRED : "always"]);
  if (!isGiven && (isSetter || (isProperty && !modifiers.includes("readonly")))) facts.push([...path, "writable"]);
  if (!isSetter) list(isProperty || ts.isGetAccessorDeclaration(member) ? member.type : member, path, isGiven);
}

/** What tells an object from the others in a union: its first member. @param {Node} type */
function tagOf(type) {
  const first = ts.isTypeLiteralNode(type) && type.members[0];
  if (!first || !ts.isPropertySignatureDeclaration(first)) return [];
  return [`with ${textOf(first.type && ts.isLiteralTypeNode(first.type) ? first.type : first.name)}`];
}

/** @param {Node | undefined} node @param {Fact} path @param {boolean} isGiven */
function list(node, path, isGiven) {
  if (!node) return;
  if (ts.isInterfaceDeclaration(node) || ts.isClassDeclaration(node) || ts.isTypeLiteralNode(node)) {
    for (const member of node.members) listMember(member, path, isGiven);
    for (const clause of (!ts.isTypeLiteralNode(node) && node.heritageClauses) || [])
      for (const base of clause.types) list(base, path, isGiven);
  } else if (ts.isVariableDeclaration(node)) {
    // The type of a component has its properties as arguments.
    list(node.type, path, Boolean(node.type && ts.isTypeReferenceNode(node.type)));
  } else if (ts.isTypeAliasDeclaration(node) || ts.isParenthesizedTypeNode(node)) list(node.type, path, isGiven);
  else if (ts.isSignatureDeclaration(node)) listSignature(node, path, isGiven);
  else if (ts.isUnionTypeNode(node)) for (const type of node.types) list(type, [...path, ...tagOf(type)], isGiven);
  else if (ts.isIntersectionTypeNode(node)) for (const type of node.types) list(type, path, isGiven);
  else if (ts.isArrayTypeNode(node)) list(node.elementType, [...path, "array"], isGiven);
  else if (ts.isTypeOperatorNode(node)) list(node.type, [...path, textOf(node).split(" ")[0]], isGiven);
  else if (ts.isTypeReferenceNode(node)) listReference(node.typeName, node.typeArguments, path, isGiven);
  else if (ts.isExpressionWithTypeArguments(node)) listReference(node.expression, node.typeArguments, path, isGiven);
  else if (ts.isImportTypeNode(node) && node.qualifier)
    listReference(node.qualifier, node.typeArguments, path, isGiven);
  else if (!isGiven && /^(null|undefined)$/.test(textOf(node))) facts.push([...path, textOf(node), REQUIRED]);
  else facts.push([...path, textOf(node)]);
}

/** Lists what `declare global` and `declare module` add, such as the names of elements. @param {Node} node @param {Fact} path */
function listAugmentations(node, path) {
  node.forEachChild((child) => {
    if (ts.isModuleDeclaration(child) && child.body) listAugmentations(child.body, [...path, textOf(child.name)]);
    if (ts.isInterfaceDeclaration(child) && ts.isModuleBlock(node)) list(child, [...path, child.name.text], false);
  });
}

const files = [...entries].map(([name, path]) => {
  const file = program.getSourceFile(path);
  const module = file && checker.getSymbolAtLocation(file);
  if (!module) throw new Error(`${name}: ${path} is missing, or exports nothing`);
  for (const symbol of checker.getExportsOfModule(module)) {
    facts.push([name, symbol.name]);
    if (!exported.has(original(symbol))) exported.set(original(symbol), [name, symbol.name]);
  }
  return { name, file };
});
for (const { name, file } of files) listAugmentations(file, [name]);
for (const [symbol, path] of exported) if (symbol.flags & SymbolFlags.Value) listExport(symbol, path, false);
for (const [symbol, path] of exported) if (!listed.has(`${path} true`)) listExport(symbol, path, false);
api.close();
console.log(JSON.stringify(facts));
