#!/usr/bin/env node
// @ts-check
// Builds the manual as a site with mdBook. It fails on a broken link, and on a page that the sidebar lacks.
//
//     build.js [DIR]
//
// DIR must be new or empty. Without it, target/site is replaced. `tests/setup site` fetches the tools.
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, extname, join, relative, resolve } from "node:path";
import { runInNewContext } from "node:vm";

const HERE = import.meta.dirname;
const ROOT = join(HERE, "../../..");
const MDBOOK = join(ROOT, "target/tools/site/bin/mdbook");
const MINISEARCH = join(HERE, "node_modules/minisearch");
/** Matches code and comments, which stay as they are, the path of a relative link, and the `<` of `<name>`. */
const MARKUP = /(`+)[\s\S]*?\1|^ {4}.*|<!--[\s\S]*?-->|\\.|(?<=\]\()([^):#]+)(?=[#)])|<(?!https?:)/gm;

const read = (/** @type {string[]} */ ...path) => fs.readFileSync(join(...path), "utf8");
const filesBelow = (/** @type {string} */ dir) => fs.readdirSync(dir, { recursive: true, encoding: "utf8" });
const linesOf = (/** @type {string} */ name) => read(HERE, name).match(/^[^#\n].*/gm) ?? [];

/** @param {string} path @param {string | Buffer} content */
function write(path, content) {
  fs.mkdirSync(dirname(path), { recursive: true });
  fs.writeFileSync(path, content);
}

/** @param {string} problem */
function report(problem) {
  console.error(`error: ${problem}`);
  process.exitCode = 1;
}

/** Returns the place in the book of a path in the repository. Source files and folders become pages. @param {string} path */
function placeOf(path) {
  const isKept = path.endsWith(".md") || (path.startsWith("docs/") && extname(path));
  return isKept ? path : `source/${path}.md`;
}

/** Returns the Markdown that shows a file or folder. @param {string} path */
function markdownOf(path) {
  if (path.endsWith(".md")) return read(ROOT, path);
  if (fs.statSync(join(ROOT, path)).isFile()) {
    return `# ${path}\n\n~~~~~~${extname(path).slice(1)}\n${read(ROOT, path).trimEnd()}\n~~~~~~\n`;
  }
  const entries = fs.readdirSync(join(ROOT, path), { withFileTypes: true });
  const items = entries.map((entry) =>
    entry.isFile() ? `- [${entry.name}](${basename(path)}/${entry.name})` : `- ${entry.name}/`,
  );
  return `# ${path}\n\n${items.sort().join("\n")}\n`;
}

/** Writes the sidebar, its pages, and every file that their links reach. @param {string} src */
function stage(src) {
  /** @type {Set<string>} */
  const reached = new Set();
  const summary = linesOf("sidebar.txt").map((line) => {
    const [, indent, path, label] = line.match(/^( *)(\S+\.md) ?(.*)/) ?? [];
    if (!path) return `\n# ${line}\n`;
    reached.add(path);
    return `${indent}- [${label || read(ROOT, path).match(/^# (.*)/m)?.[1]}](${path})`;
  });
  for (const name of filesBelow(join(ROOT, "docs"))) {
    if (name.endsWith(".md") && !reached.has(`docs/${name}`)) report(`add docs/${name} to ${HERE}/sidebar.txt`);
  }
  const listed = reached.size;
  for (const path of reached) {
    const place = placeOf(path);
    /** @param {string} text @param {string} _ticks @param {string} [link] */
    const rewrite = (text, _ticks, link) => {
      if (!link) return text === "<" ? "&lt;" : text;
      const named = join(dirname(path), link);
      const target = [join(named, "README.md"), named].find((one) => fs.existsSync(join(ROOT, one)));
      if (!target) return text;
      reached.add(target);
      return relative(dirname(place), placeOf(target));
    };
    const hasLinks = path.endsWith(".md") || fs.statSync(join(ROOT, path)).isDirectory();
    if (hasLinks) write(join(src, place), markdownOf(path).replace(MARKUP, rewrite));
    else write(join(src, place), place === path ? fs.readFileSync(join(ROOT, path)) : markdownOf(path));
  }
  const linked = [...reached].slice(listed).filter((path) => placeOf(path).endsWith(".md"));
  summary.push("- [Linked source files]()", ...linked.sort().map((path) => `  - [${path}](${placeOf(path)})`));
  write(join(src, "SUMMARY.md"), `# Summary\n\n${summary.join("\n")}\n`);
}

/** Replaces mdBook's index by what search.js needs: the sections, and the words of search-words.txt. @param {string} site */
function rewriteIndex(site) {
  const search = runInNewContext(read(site, "searchindex.js"), { window: { search: {} } });
  const links = read(ROOT, "docs/README.md").matchAll(/\]\(([^)]+)\.md\)/g);
  const mainPages = [...links].map(([, name]) => join("docs", `${name}.html`));
  /** @type {import("./types.d.ts").Index} */
  const index = { sections: Object.values(search.index.documentStore.docs), synonyms: [], mainPages };
  for (const section of index.sections) section.url = search.doc_urls[section.id];
  for (const line of linesOf("search-words.txt")) {
    const [name, words] = line.split(": ");
    if (!name.includes(".md")) {
      index.synonyms.push([name, words]);
      continue;
    }
    const wanted = join("docs", name).replace(".md", ".html");
    const section = index.sections.find(({ url }) => url === wanted || url.startsWith(`${wanted}#`));
    if (section) section.keywords = words;
    else report(`${HERE}/search-words.txt: there is no ${name}`);
  }
  write(join(site, "searchindex.js"), `Object.assign(window.search, ${JSON.stringify({ ...search, index })});\n`);
}

/** @param {string} site */
function checkLinks(site) {
  for (const page of filesBelow(site).filter((name) => name.endsWith(".html"))) {
    for (const [, tag, link] of read(site, page).matchAll(/<(a|img|link|script)\b[^>]*? (?:href|src)="([^"]*)"/g)) {
      if (tag === "a" && /^\w+:/.test(link)) continue;
      const [path, anchor] = decodeURI(link).split("#");
      const file = path ? join(site, dirname(page), path) : join(site, page);
      const isThere = fs.existsSync(file) && (!anchor || read(file).includes(` id="${anchor}"`));
      if (!isThere) report(`${page}: ${link} is not in the site`);
    }
  }
}

const to = resolve(process.argv[2] ?? join(ROOT, "target/site"));
if (process.argv[2] && fs.existsSync(to) && fs.readdirSync(to).length > 0) report(`${to} is not empty`);
if (![MDBOOK, MINISEARCH].every(fs.existsSync)) report("the site's tools are missing; next: tests/setup site");
if (process.exitCode) process.exit();

const book = fs.mkdtempSync(join(tmpdir(), "site-"));
process.on("exit", () => fs.rmSync(book, { recursive: true }));
stage(join(book, "src"));
for (const name of ["book.toml", "site.css", "search.js"]) write(join(book, name), read(HERE, name));
write(
  join(book, "minisearch.js"),
  `/*\n${read(MINISEARCH, "LICENSE.txt")}*/\n${read(MINISEARCH, "dist/umd/index.js")}`,
);
// The index whose size mdBook warns of is replaced below.
const env = { MDBOOK_LOG: "warn,mdbook_html::html_handlebars::search=error" };
const mdbook = spawnSync(MDBOOK, ["build", book, "--dest-dir", to], { env, encoding: "utf8" });
if (mdbook.status !== 0 || mdbook.stderr) report(`mdbook: ${mdbook.error ?? mdbook.stderr}`);
if (process.exitCode) process.exit();

// mdBook puts a copy of the first page here, whose links would start from the wrong folder.
const forward = '<meta http-equiv="refresh" content="0; url=docs/README.html"><a href="docs/README.html">Manual</a>';
write(join(to, "index.html"), `<!doctype html><html lang="en"><title>Campanile</title>${forward}\n`);
rewriteIndex(to);
checkLinks(to);
if (!process.exitCode) console.log(join(to, "index.html"));
