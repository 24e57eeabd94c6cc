// @ts-check
// Runs in the console's page: fills and submits each form, and notes what it sends. No change reaches the node, so every
// form meets the same state each time.

/** @typedef {HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement} Control */
/** @typedef {0 | 1} Turn */

/** The line of the sources that made each field. @type {WeakMap<Element, string>} */
const origins = new WeakMap();
const createElement = document.createElement.bind(document);
document.createElement = (/** @type {string} */ tag) => {
  const element = createElement(tag);
  const [, origin] = (tag === "label" && /at field .*\n.*\/console\/(.+:\d+):/.exec(new Error().stack ?? "")) || [];
  if (origin) origins.set(element, origin);
  return element;
};

const NOTICE = { subject: "Notice", body: "Text", gaps: [] };
const STEP = { id: "tell", verb: "notify.announce", status: "asking", approved: [], approvers: 1, locks_out: "main" };
const LINKED = { id: "7", directory: "acme", login: "ann", scim: true };
const NODES = [1, 2, 3];

/** What a fresh node does not have. @type {[RegExp, (answer: any) => object][]} */
const STATES = [
  [
    /^\/me$/,
    ({ may }) => ({
      account: { roles: ["all"] },
      may: may.map((/** @type {object} */ one) => ({ ...one, roles: ["all"] })),
      sends_mail: true,
    }),
  ],
  [/^\/me\/factors$/, () => ({ factors: { available: true, passkeys: [], may_add_passkey: true } })],
  [/^\/login\/ldap$/, () => ({ directory: "Acme" })],
  [
    /^\/status$/,
    ({ peers, shards }) => ({
      peers: NODES.map((node) => ({ ...peers[0], node })),
      shards: shards.map((/** @type {object} */ shard) => ({ ...shard, voters: NODES })),
    }),
  ],
  [/^\/apps\/main$/, ({ settings }) => ({ settings: { ...settings, team: { ...settings.team, logo_version: "1" } } })],
  [/\/groups\/[\da-f-]+-000000000002$/, () => ({ dissolved: true, join: "open" })],
  [
    /^\/retention$/,
    ({ conversation }) =>
      conversation?.endsWith("-000000000002")
        ? { app_policy: { max_count: 9 }, own_policy: { max_age_ms: 1_000 } }
        : {},
  ],
  [/\/webhooks$/, () => [{ id: "crm", url: "https://crm.example/" }]],
  [/\/identities$/, () => ({ directory: "acme", identities: [LINKED], waiting: [LINKED] })],
  [
    /^\/privacy\/requests$/,
    () => [{ app: "main", user: "ann", request: "1", state: "verified", due_ms: 0, right: { correction: "x" } }],
  ],
  [/\/users\/u-\w+$/, () => ({ user: "u" })],
  [/\/person$/, () => ({ name: "Ann" })],
  [
    /^\/incidents\/1$/,
    () => ({
      runs: [
        {
          run: "leak",
          steps: [{ ...STEP, until_ms: 0, notice: { texts: [{ ...NOTICE, draft: "notice.en", language: "en" }] } }],
        },
      ],
      lowering: { asked: 1, by: { Staff: "sam" }, level: "IV" },
      duties: [{ id: "report", title: "Report", due_ms: 0 }],
    }),
  ],
  [/^\/incidents\/2$/, () => ({ next: [] })],
  [/\/drafts$/, () => [{ name: "gdpr33.en", made_ms: 0 }]],
  [/\/drafts\//, () => NOTICE],
];

/** One answer that serves every change. */
const DONE = {
  ...Object.fromEntries(["link", "url", "key", "token", "password", "note"].map((name) => [name, name])),
  changed: true,
  expires_ms: 0,
  until_ms: 0,
  leads_into: [],
  results: [{ created: true }],
  incident: { id: 1 },
  code: { secret: "secret", qr: "data:," },
  passkey: { challenge: "", user_id: "", algorithms: [], exclude: [] },
};

/** @type {{ method: string, line: string }[]} */
let requests = [];
let pending = 0;
/** @type {Map<string, Promise<any>>} */
const reads = new Map();
const realFetch = window.fetch;

/** @param {string} url @param {RequestInit} options */
async function answerTo(url, options) {
  const path = url.slice("/v1".length).split("?")[0];
  const read = async () => {
    const response = await realFetch(url, options);
    const answer = await response.json().catch(() => ({}));
    const state = STATES.find(([pattern]) => pattern.test(path))?.[1](answer);
    if (!state && !response.ok) throw new Error(`${path}: ${answer.message}`);
    return Array.isArray(state) ? state : state ? { ...answer, ...state } : answer;
  };
  if (/^\/nodes\/\d\//.test(path)) throw new Error("the node does not respond");
  if (path.endsWith("/evidence")) return {};
  if (path.endsWith("/preview"))
    return read().then((list) => ({ ...list, layout: { ...list.layout, sheets: ["A", "B"] } }));
  if (options.method !== "GET") return { ...DONE, secret: localStorage.getItem("campanile-console-session") };
  if (!reads.has(url)) reads.set(url, read());
  return reads.get(url);
}

window.fetch = /** @type {any} */ (
  async (/** @type {string} */ url, /** @type {RequestInit & { method: string }} */ options) => {
    pending++;
    try {
      const body = options.body instanceof Blob ? await options.body.text() : options.body;
      // Ids and times are new in each request.
      const line = `${options.method} ${url} ${body}`.replace(
        /[\da-f]{8}-[\da-f]{4}-4[\da-f-]{21}|u-[\da-f]{10}|\d{13}/g,
        "*",
      );
      requests.push({ method: options.method, line });
      const text = JSON.stringify(await answerTo(url, options));
      return { ok: true, headers: new Headers(), text: async () => text, blob: async () => new Blob() };
    } finally {
      pending--;
    }
  }
);
const bytes = () => new ArrayBuffer(0);
navigator.credentials.create = async () =>
  /** @type {any} */ ({
    response: { getAuthenticatorData: bytes, getPublicKey: bytes, getPublicKeyAlgorithm: () => -7 },
  });

/** Until no request is under way, and no form waits for one. @param {HTMLButtonElement | null} [button] */
async function settle(button) {
  for (let quiet = 0; quiet < 2; quiet = pending || button?.disabled ? 0 : quiet + 1)
    await new Promise((next) => setTimeout(next));
}

/** @param {Element} element */
const isShown = (element) => !element.closest("[hidden]");
/** @param {Element} form @returns {Control[]} */
const controls = (form) => [
  ...form.querySelectorAll(/** @type {"input"} */ ("input:not([type=hidden]), select, textarea")),
];
const forms = () => [...document.forms].filter((form) => controls(form).length);

/** Screens that have no address. @type {Record<string, () => unknown>} */
const SCREENS = {
  login: () => dispatchEvent(new Event("signed-out")),
  authenticator: async () => {
    await go("#/factor");
    document.forms[0].requestSubmit();
  },
  proof: async () => {
    document.querySelector("main")?.replaceChildren();
    const { withProof } = await import(`${location.origin}/console/factor/proof.js`);
    const asks = { problem: { factor: { code: true } } };
    withProof((/** @type {object} */ factor) =>
      factor ? fetch("/v1/session", { method: "POST", body: JSON.stringify(factor) }) : Promise.reject(asks),
    );
  },
};

/** Draws a screen anew, with every form filled as if it had been opened. @param {string} screen */
async function go(screen) {
  if (SCREENS[screen]) await SCREENS[screen]();
  else {
    history.replaceState(null, "", screen);
    dispatchEvent(new Event("hashchange"));
  }
  await settle();
  for (const fold of document.querySelectorAll("details")) fold.open = true;
  for (const action of document.querySelectorAll(".action")) action.dispatchEvent(new Event("open"));
  await settle();
}

/** @param {Control} control @param {Turn} turn */
function sample(control, turn) {
  const word = ["first", "second"][turn];
  const label = control.closest("label")?.firstChild?.textContent ?? "";
  const typed = /^Type “?(.+?)”? to confirm/.exec(label)?.[1];
  if (typed) return control.form?.querySelector("select")?.value ?? typed;
  if (turn && !control.required) return control.type === "number" ? "3" : "";
  if (control.type === "number") return String(4 + turn);
  if (control.type === "date") return `2026-0${1 + turn}-01`;
  if (control.name === "ip") return "203.0.113.9";
  if (control.type === "url") return `https://${word}.example/`;
  if (/public key/.test(label)) return `age1${word.repeat(5)}`;
  if (/^Person|Account to keep|Name, email/.test(label)) return ["bo", "cy"][turn];
  return /email/i.test(label) && control.name !== "text" ? `${word}@bell.example` : word;
}

/** @param {HTMLInputElement} input @param {Turn} turn */
async function chooseFile(input, turn) {
  const files = new DataTransfer();
  const canvas = new OffscreenCanvas(1, 1);
  canvas.getContext("2d");
  const content = input.accept ? await canvas.convertToBlob() : `Name\nPerson ${"AB"[turn]}`;
  if (!turn || input.required) files.items.add(new File([content], "file"));
  input.files = files.files;
}

/** @param {Element} control */
const changed = (control) => control.dispatchEvent(new Event("input", { bubbles: true }));

/** Searches, and leaves only what is found ticked, of all that is on the screen then. @param {HTMLInputElement} search @param {Turn} turn */
async function pick(search, turn) {
  search.value = (search.closest("label")?.textContent?.includes("groups") ? ["Acme", "Birch"] : ["bo", "cy"])[turn];
  changed(search);
  search.dispatchEvent(new KeyboardEvent("keydown", { key: "Enter" }));
  await settle();
  for (const box of search.closest("fieldset")?.querySelectorAll("input") ?? [])
    if (box !== search && box.checked !== box.parentElement?.textContent?.startsWith(search.value)) box.click();
}

/** The first turn chooses all that it can, and the second as little. @param {HTMLFormElement} form @param {Turn} turn */
async function fill(form, turn) {
  for (const control of controls(form)) {
    if (!control.name && control.type !== "search") continue;
    if (!isShown(control)) continue;
    if (control instanceof HTMLSelectElement) control.selectedIndex = turn ? 0 : Math.min(1, control.length - 1);
    else if (control instanceof HTMLTextAreaElement) control.value = sample(control, turn);
    else if (!control.name) await pick(control, turn);
    else if (control.type === "file") await chooseFile(control, turn);
    else if (control.type === "radio") control.checked = turn ? true : control === form.querySelector("[type=radio]");
    else if (control.type === "checkbox")
      control.checked = !turn || control.required || /^incident-/.test(control.name);
    else control.value = sample(control, turn);
    changed(control);
  }
}

/** The lines whose fields were tried. @type {Set<string | undefined>} */
const tried = new Set();

/** Returns the changes that the form asks for, or else what it reads. @param {HTMLFormElement} form @param {Turn} turn */
async function submit(form, turn) {
  await fill(form, turn);
  const invalid = controls(form).find((control) => !control.checkValidity());
  if (invalid) throw new Error(`the sample for ${invalid.name} is not valid`);
  requests = [];
  form.requestSubmit();
  await settle(form.querySelector("[type=submit]"));
  const problem = form.querySelector(".problem")?.textContent;
  if (problem || !requests.length)
    throw new Error(`${form.querySelector("[type=submit]")?.textContent}: ${problem || "nothing was sent"}`);
  for (const label of form.querySelectorAll("label")) tried.add(origins.get(label));
  const changes = requests.filter(({ method }) => method !== "GET");
  return (changes.length ? changes : requests.slice(0, 1)).map(({ line }) => line);
}

/** What a form shows: its fields, and the command below them. @param {HTMLFormElement} form */
const contents = (form) => [
  ...controls(form).map((control) =>
    [control.name, control.value, control.matches(":checked"), isShown(control)].join(),
  ),
  form.querySelector(".command code")?.textContent,
];

/**
 * For each form of a screen: what it sends at its second use, and what a new form sends that shows the same. For a form
 * that stays on the screen with a secret, also what it shows before its first use and after it.
 * @param {string} screen
 */
async function tryForms(screen) {
  await go(screen);
  for (const label of document.querySelectorAll("label:not(form *)")) tried.add(origins.get(label));
  const rows = [];
  for (const place of forms().keys()) {
    const fresh = async () => {
      if (!(screen === "proof" && forms().length)) await go(screen);
      return forms()[place];
    };
    const form = await fresh();
    const name = form.querySelector("[type=submit]")?.textContent;
    const before = contents(form);
    await submit(form, 0);
    const after = form.isConnected && form.parentElement?.querySelector(".secret") ? contents(form) : before;
    const second = await submit(form.isConnected ? form : await fresh(), 1);
    rows.push({ name, before, after, second, expected: await submit(await fresh(), 1) });
  }
  return { rows, tried: [...tried] };
}

Object.assign(window, { tryForms });
