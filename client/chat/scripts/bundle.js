// @ts-check
// Makes what is served and published of the sources: the files of a node, and the npm package.

import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { build, transform } from "esbuild";
import english from "../src/languages/en.js";

export const HERE = fileURLToPath(new URL("..", import.meta.url));
export const NODE_PAGE = join(HERE, "../../node/server/src/clients/page");
const require = createRequire(import.meta.url);

/** Newer emoji are empty boxes on many devices. */
const EMOJI_VERSION = 15;
/** Emojibase's group of skin tones and hair. */
const COMPONENTS = 2;

function emojiList() {
  /** @type {any} */
  const codes = require("emojibase-data/en/shortcodes/github.json");
  /** @type {any} */
  const others = require("emojibase-data/en/shortcodes/emojibase.json");
  /** @type {any[]} */
  const all = require("emojibase-data/en/data.json").filter(
    (/** @type {any} */ one) => one.group !== undefined && one.group !== COMPONENTS && one.version <= EMOJI_VERSION,
  );
  const line = (/** @type {any} */ { emoji, text, type, hexcode, label, tags = [] }) => {
    const names = [codes[hexcode] ?? others[hexcode]].flat().join(" ");
    const words = new Set(
      [label, ...tags]
        .join(" ")
        .toLowerCase()
        .split(/[^\p{L}\p{N}]+/u),
    );
    for (const word of names.split(/[ _]/)) words.delete(word);
    // Those that are pictures by themselves go without the selector, as keyboards write them: reactions are compared as texts.
    const sign = type === 1 && text ? emoji.replace(/\uFE0F$/, "") : emoji;
    return `${sign}|${names}|${[...words].join(" ")}`;
  };
  all.sort((a, b) => a.order - b.order);
  const groups = [...new Set(all.map((one) => one.group))].map((group) =>
    all
      .filter((one) => one.group === group)
      .map(line)
      .join("\n"),
  );
  const licence = "/*! Emojibase (MIT, Copyright Miles Johnson), with data of Unicode, Inc. (Unicode-3.0) */";
  return `${licence}\nexport default ${JSON.stringify(groups)};`;
}

/** For a shadow root in a stranger's page: sizes do not depend on its rem, and the sheet's own variables do not hide the page's. @param {string} css */
const isolated = (css) =>
  css
    .replace(/--unit:[^;]+;|(-?[\d.]+)rem\b/g, (whole, size) => (size ? `calc(${size}*var(--unit))` : whole))
    .replace(/--(?!campanile-|done|width|height)(?=[a-z])/g, "--_");

const ENGLISH = join(HERE, "src/languages/en.js");
const PAGES = [join(HERE, "page/index.html"), join(NODE_PAGE, "my-data/index.html")];
/** The other English sentences are their own keys. */
const REWORDED = Object.entries(english).filter(([key, text]) => key !== text);

/** A module with the English wording of its keys. One table of all would be too large for the first paint. @param {string} path */
async function withEnglish(path) {
  const source = await readFile(path, "utf8");
  const pages = basename(path) === "translate.js" ? await Promise.all(PAGES.map((page) => readFile(page, "utf8"))) : [];
  const isUsed = (/** @type {[string, unknown]} */ [key, text]) =>
    source.includes(JSON.stringify(key)) ||
    pages.some((html) => html.includes(`>${text}`) || html.includes(` ${text}<`));
  const used = REWORDED.filter(isUsed);
  if (!used.length) return source;
  const table = JSON.stringify(Object.fromEntries(used));
  return `import allEnglish from ${JSON.stringify(ENGLISH)};\nObject.assign(allEnglish, ${table});\n${source}`;
}

/** @type {import("esbuild").Plugin} */
const madeModules = {
  name: "made modules",
  setup(esbuild) {
    esbuild.onResolve({ filter: /^emoji-list$/ }, ({ path }) => ({ path, namespace: "emoji" }));
    esbuild.onLoad({ filter: /./, namespace: "emoji" }, () => ({ contents: emojiList() }));
    esbuild.onLoad({ filter: /languages.en\.js$/ }, () => ({ contents: "export default {};" }));
    esbuild.onLoad({ filter: /\.js$/, namespace: "file" }, async ({ path }) => {
      const isOwn = [HERE, NODE_PAGE].some((folder) => path.startsWith(folder)) && dirname(path) !== dirname(ENGLISH);
      return isOwn ? { contents: await withEnglish(path) } : undefined;
    });
    esbuild.onLoad({ filter: /\.css$/ }, async ({ path }) => {
      const { code } = await transform(isolated(await readFile(path, "utf8")), { loader: "css", minify: true });
      return { contents: code, loader: "text" };
    });
  },
};

/**
 * esbuild makes a file for each combination of entries that share a module. If all that is loaded later imports the whole chat, there are
 * few combinations: fewer requests, and better compression.
 * @type {import("esbuild").Plugin}
 */
const fewFiles = {
  name: "few files",
  setup(esbuild) {
    // Each of these modules would be a small file of the first paint, because only one of the two pages needs it.
    esbuild.onLoad({ filter: /(page.main|my-data)\.js$/ }, async ({ path }) => ({
      contents: `import "#chat/time.js";\nimport "#chat/connection.js";\nimport "#chat/people.js";\n${await withEnglish(path)}`,
    }));
    esbuild.onLoad({ filter: /team.tools\.js$/ }, async ({ path }) => ({
      contents: `import "#chat/extras.js";\n${await withEnglish(path)}`,
    }));
    esbuild.onLoad(
      {
        filter:
          /page.(install|sign-up)\.js$|src.(extras|site.site|team.layout|files.viewer|calls.window|live.room|emoji.picker|login.index|push|offline.keeper|core.thread-views)\.js$/,
      },
      async ({ path }) => ({
        contents: `import "#chat/index.js";\n${await withEnglish(path)}`,
      }),
    );
  },
};

/** Files of the chat, and the modules of the client that each needs. @type {Record<string, string[]>} */
const CLIENT_PARTS = {
  "pictures.js": ["preview.js"],
  "calls.js": ["calls.js"],
  "streams.js": ["streams.js"],
  "room.js": ["live.js"],
  "message-search.js": ["search.js"],
  "file-list.js": ["search.js"],
  "mention-list.js": ["search.js"],
  "uploaded.js": ["pictures.js"],
  "schedule.js": ["later.js", "saved.js"],
  "providers.js": ["providers.js"],
  "factor-step.js": ["passkeys.js"],
  "factor-settings.js": ["passkeys.js"],
  "first-factor.js": ["sessionless.js"],
  "forgotten.js": ["sessionless.js"],
};

/**
 * The client's index.js would bring these modules into the first paint, which needs none of them.
 * @type {import("esbuild").Plugin}
 */
const partsAlone = {
  name: "parts alone",
  setup(esbuild) {
    esbuild.onResolve({ filter: /^@campanile\/client$/ }, ({ importer }) => {
      const path = basename(importer);
      return CLIENT_PARTS[path] ? { path, namespace: "parts" } : undefined;
    });
    esbuild.onLoad({ filter: /./, namespace: "parts" }, ({ path }) => ({
      contents: CLIENT_PARTS[path].map((part) => `export * from "./${part}";`).join("\n"),
      resolveDir: join(HERE, "../js/src"),
    }));
  },
};

/** @type {import("esbuild").BuildOptions} */
const COMMON = { absWorkingDir: HERE, bundle: true, charset: "utf8", logLevel: "warning" };
/** @type {import("esbuild").BuildOptions} */
const MODULES = { format: "esm", splitting: true, target: "es2022", plugins: [madeModules], legalComments: "inline" };

/** For other bundlers, which know none of `madeModules`. */
export async function buildPackage() {
  const { outputFiles } = await build({
    ...COMMON,
    ...MODULES,
    entryPoints: ["src/index.js", "src/react.js", "src/vue.js"],
    external: ["@campanile/client", "react", "react-dom", "vue"],
    inject: ["src/stand-ins.js"],
    outdir: "dist",
    write: false,
  });
  return new Map(outputFiles.map(({ path, text }) => [basename(path), text]));
}

/** The service workers for the other files of a node. They are no modules, so that sites can import one. @param {Map<string, string>} others */
export async function buildWorkers(others) {
  const files = [...others.keys()].filter((name) => name.startsWith("page/")).sort();
  const version = createHash("sha256")
    .update(`${files} ${others.get("index.html")}`)
    .digest("hex")
    .slice(0, 16);
  const { outputFiles } = await build({
    ...COMMON,
    entryPoints: ["page/worker.js", "page/push-worker.js"],
    define: { "globalThis.BUNDLE": JSON.stringify({ version, files }) },
    minify: true,
    target: "es2022",
    outdir: "workers",
    write: false,
  });
  return new Map(outputFiles.map(({ path, text }) => [basename(path), text]));
}

/**
 * The files of a node by their paths, such as `kit.js` and `page/main-5XQ2ZK7B.js`. A name with a hash never gets other contents.
 * @param {string} [client] a module in place of the real client
 */
export async function buildNodeFiles(client = "../js/src/client.js") {
  const alias = { "@campanile/client": client, "#client": "../js/src", "#chat": "./src" };
  const myData = join(NODE_PAGE, "my-data");
  const options = { ...COMMON, alias, minify: true, outdir: "page", entryNames: "[name]-[hash]" };
  const results = await Promise.all([
    build({
      ...options,
      ...MODULES,
      plugins: [fewFiles, madeModules, partsAlone],
      entryPoints: ["page/kit.js", "page/main.js", join(myData, "my-data.js")],
      write: false,
      metafile: true,
    }),
    build({
      ...options,
      entryPoints: ["page/early.js", "page/page.css", join(myData, "my-data.css")],
      write: false,
      metafile: true,
    }),
  ]);
  const outputs = { ...results[0].metafile.outputs, ...results[1].metafile.outputs };
  const files = new Map(
    results.flatMap(({ outputFiles }) => outputFiles).map(({ path, text }) => [`page/${basename(path)}`, text]),
  );
  const builtOf = (/** @type {string} */ name) =>
    Object.keys(outputs).find((path) => basename(outputs[path].entryPoint ?? "") === name) ?? name;
  /** A module with all that it needs at once, so that a browser loads them side by side. @param {string} path @returns {string[]} */
  const withImports = (path) => [
    ...new Set([
      path,
      ...outputs[path].imports
        .filter(({ kind }) => kind === "import-statement")
        .flatMap((one) => withImports(one.path)),
    ]),
  ];

  // A browser would learn what a part imports only from the part itself, a round trip later.
  for (const path of Object.keys(results[0].metafile.outputs)) {
    const loaded = withImports(path);
    const together = (/** @type {string} */ call, /** @type {string} */ name) => {
      const missing = withImports(`page/${name}`).filter((one) => !loaded.includes(one));
      const calls = missing.map((one) => `import("./${basename(one)}")`);
      return calls.length > 1 ? `Promise.all([${calls}]).then(([part])=>part)` : call;
    };
    files.set(path, `${files.get(path)}`.replace(/import\("\.\/([\w.-]+)"\)/g, together));
  }
  files.set(
    "kit.js",
    withImports(builtOf("kit.js"))
      .map((path) => `import "./${path}";\n`)
      .join(""),
  );
  for (const source of PAGES) {
    const html = (await readFile(source, "utf8"))
      .replace(/(?<= (?:src|href)=")[\w-]+\.(?:js|css)(?=")/g, builtOf)
      .replace(/<script type="module" src="(.+?)"><\/script>/, (tag, path) =>
        [
          tag,
          ...withImports(path)
            .slice(1)
            .map((one) => `<link rel="modulepreload" href="${one}">`),
        ].join("\n  "),
      );
    files.set(dirname(source) === myData ? "my-data.html" : "index.html", html);
  }
  return new Map([...files, ...(await buildWorkers(files))].sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** The Rust module that puts the files into the program. @param {Iterable<string>} paths */
export const rustModule = (paths) =>
  [
    "//! Made of `client/chat` by `npm run build` in `client`. It is committed, so that building the program needs no Node.",
    "",
    "use crate::assets::{Assets, texts};",
    "",
    "#[rustfmt::skip]",
    "pub(super) const FILES: Assets = texts![",
    '    "",',
    ...[...paths].map((path) => `    "${path}",`),
    "];",
    "",
  ].join("\n");
