// How an app's own programs and pages come in, and where events go.

import { ask, get, may, part } from "../api.js";
import { dialogButton } from "../dialog.js";
import { badge, make, section, table } from "../dom.js";
import { command, deed, field, quoted } from "../forms.js";
import { ago, number, t, time } from "../words.js";

/** @typedef {() => Promise<void>} Redraw */

const SCOPES = [
  "users:read",
  "users:write",
  "messages:send",
  "messages:read",
  "groups:read",
  "groups:write",
  "logins:write",
  "privacy:read",
  "privacy:write",
  "broadcasts:write",
];

/**
 * The page lists what was made only after the dialog has closed, because drawing it takes the secret away.
 * @param {HTMLElement} place @param {string} text @param {string} secret @param {Redraw} redraw
 */
function showOnce(place, text, secret, redraw) {
  place.prepend(make("div", { className: "secret" }, make("p", null, text), command(secret, t("Copy"))));
  place.closest("dialog")?.addEventListener("close", redraw, { once: true });
}

/** @param {any} app @param {Redraw} redraw */
function apiKeys(app, redraw) {
  const at = `/apps/${part(app.app)}/api-keys`;
  const rows = app.api_keys.map((/** @type {any} */ key) => {
    const revoke = {
      verb: t("Revoke"),
      danger: true,
      run: () => ask("DELETE", `${at}/${key.id}`),
      command: () => `campanile app api-key revoke ${app.app} ${key.id}`,
    };
    const retire = {
      verb: t("Revoke, but keep its scheduled messages and broadcasts"),
      danger: true,
      run: () => ask("POST", `${at}/${key.id}/retire`),
      command: () => `campanile app api-key revoke ${app.app} ${key.id} --keep-deferred`,
    };
    return [
      key.reads_all ? `${key.name} (${key.reads_all})` : key.name,
      key.posts_to ? t("Incoming webhooks") : key.scopes.join(", "),
      key.expires_ms ? time(key.expires_ms) : t("never"),
      may("DELETE", "/apps/{app}/api-keys/{key}") &&
        dialogButton(t("Revoke"), deed(revoke, [], redraw), deed(retire, [], redraw)),
    ];
  });
  const shown = make("div", { "aria-live": "polite" });
  const add = deed(
    {
      verb: t("Create key"),
      run: ({ name, ...boxes }) => ask("POST", at, { name, scopes: SCOPES.filter((scope) => boxes[scope]) }),
      command: ({ name, ...boxes }) =>
        `campanile app api-key create ${app.app} --name ${quoted(name || "NAME")} ${SCOPES.filter(
          (scope) => boxes[scope],
        )
          .map((scope) => `--scope ${scope}`)
          .join(" ")}`,
      empties: true,
    },
    [
      field(t("Name"), { name: "name", required: true }),
      make("div", { className: "side" }, ...SCOPES.map((scope) => field(scope, { name: scope, type: "checkbox" }))),
    ],
    (made) => showOnce(shown, t("The API key is shown only once:"), /** @type {any} */ (made).key, redraw),
  );
  return section(
    t("API keys"),
    rows.length
      ? table(t("API keys"), [t("Name"), t("Scopes"), t("Expires"), t("Actions")], rows)
      : make("p", { className: "faint" }, t("No API keys.")),
    may("POST", "/apps/{app}/api-keys") && dialogButton(t("Create API key"), add, shown),
  );
}

/** @param {any} app @param {string[]} named @param {Redraw} redraw */
function clientList(app, named, redraw) {
  const rows = named.map((client) => {
    const remove = {
      verb: t("Remove"),
      run: () => ask("DELETE", `/apps/${part(app.app)}/clients`, { client }),
      command: () => `campanile app client remove ${app.app} ${quoted(client)}`,
    };
    return [client, may("DELETE", "/apps/{app}/clients") && dialogButton(t("Remove"), deed(remove, [], redraw))];
  });
  return table(t("Allowed websites and apps"), [t("Name"), t("Actions")], rows);
}

/** Pages and installed apps are two lists: an empty one lets in all of its kind. @param {any} app @param {Redraw} redraw */
function clients(app, redraw) {
  const named = app.clients.map((/** @type {any} */ one) =>
    typeof one === "string" ? one : String(Object.values(one)[0]),
  );
  const isPage = (/** @type {string} */ client) => client.includes("://");
  const pages = named.filter(isPage);
  const installed = named.filter((/** @type {string} */ client) => !isPage(client));
  const add = deed(
    {
      verb: t("Add"),
      run: ({ client }) => ask("POST", `/apps/${part(app.app)}/clients`, { client }),
      command: ({ client }) => `campanile app client add ${app.app} ${quoted(client || "https://chat.example.org")}`,
    },
    [
      field(
        t("Website origin or app ID"),
        {
          name: "client",
          required: true,
          placeholder: "https://chat.example.org",
        },
        t("Adding a website blocks all websites that are not listed. The same applies to installed apps."),
      ),
    ],
    redraw,
  );
  const all = (/** @type {string} */ words) => make("p", null, badge(t("any can connect"), "warn"), " ", words);
  return section(
    t("Allowed websites and apps"),
    make("h3", null, t("Allowed websites")),
    pages.length ? clientList(app, pages, redraw) : all(t("Once you add a website, only the listed ones can connect.")),
    make("h3", null, t("Allowed installed apps")),
    installed.length
      ? clientList(app, installed, redraw)
      : all(t("Once you add an app, only the listed ones can connect.")),
    may("POST", "/apps/{app}/clients") && dialogButton(t("Limit access to listed websites or apps"), add),
  );
}

/** @param {any} app @param {any} hook @param {Redraw} redraw */
function webhook(app, hook, redraw) {
  const at = `/apps/${part(app.app)}/webhooks/${part(hook.id)}`;
  const simple = (
    /** @type {string} */ verb,
    /** @type {string} */ word,
    /** @type {() => Promise<unknown>} */ run,
    /** @type {((result: any) => unknown)} */ then = redraw,
  ) => deed({ verb, run, command: () => `campanile hooks ${word} ${app.app} ${hook.id}` }, [], then);
  const list = make("div", { "aria-live": "polite" });
  const deliveries = dialogButton(t("Deliveries"), list);
  deliveries.addEventListener("open", async () => {
    const all = await get(`${at}/deliveries`);
    const rows = all.map((/** @type {any} */ one) => [
      time(one.time_ms),
      one.type,
      `${one.conversation} ${one.seq}`,
      badge(t(one.state), one.state === "taken" ? "good" : "warn"),
    ]);
    list.replaceChildren(
      rows.length
        ? table(t("Deliveries"), [t("Time"), t("Event"), t("Message"), t("Status")], rows)
        : make("p", { className: "faint" }, t("No deliveries yet.")),
    );
  });
  const answer = make("p", { role: "status" });
  const test = simple(
    t("Send test event"),
    "test",
    () => ask("POST", `${at}/test`),
    ({ taken, answer: said }) => {
      answer.textContent = `${taken ? t("Delivered") : t("Failed")}: ${said}`;
    },
  );
  const state = hook.off
    ? badge(t("disabled"), "bad")
    : hook.failing_since_ms
      ? badge(t("started failing {ago}", { ago: ago(hook.failing_since_ms) }), "warn")
      : badge(t("healthy"), "good");
  const onOff = hook.off
    ? simple(t("Enable"), "on", () => ask("POST", `${at}/on`))
    : simple(t("Disable"), "off", () => ask("DELETE", `${at}/on`));
  const replay = simple(t("Resend the last hour"), "replay", () =>
    ask("POST", `${at}/replay`, { since_ms: Date.now() - 3_600_000 }),
  );
  const remove = simple(t("Remove"), "remove", () => ask("DELETE", at));
  const move = deed(
    {
      verb: t("Change URL"),
      run: ({ url }) => ask("PUT", `${at}/url`, { url: url.trim() }),
      command: ({ url }) => `campanile hooks move ${app.app} ${hook.id} ${quoted(url)}`,
    },
    [field(t("New URL"), { name: "url", type: "url", required: true, value: hook.url })],
    redraw,
  );
  const title = make(
    "div",
    { className: "title" },
    make("h3", null, hook.id),
    state,
    hook.waiting > 0 && badge(t("Conversations queued: {n}", { n: number(hook.waiting) })),
  );
  return make(
    "section",
    null,
    title,
    make("code", null, hook.url),
    make(
      "div",
      { className: "row" },
      may("GET", "/apps/{app}/webhooks/{id}/deliveries") && deliveries,
      may("POST", "/apps/{app}/webhooks/{id}/test") && dialogButton(t("Test"), test, answer),
      may("PUT", "/apps/{app}/webhooks/{id}/url") && dialogButton(t("Change URL"), move),
      may("DELETE", "/apps/{app}/webhooks/{id}") &&
        dialogButton(t("Manage"), onOff, may("POST", "/apps/{app}/webhooks/{id}/replay") && replay, remove),
    ),
  );
}

/** @param {any} app @param {Redraw} redraw */
async function webhooks(app, redraw) {
  if (!may("GET", "/apps/{app}/webhooks")) return undefined;
  const all = await get(`/apps/${part(app.app)}/webhooks`);
  const shown = make("div", { "aria-live": "polite" });
  const add = deed(
    {
      verb: t("Add"),
      run: ({ id, url, texts, own }) =>
        ask("POST", `/apps/${part(app.app)}/webhooks`, { id, url, texts: Boolean(texts), own_messages: Boolean(own) }),
      command: ({ id, url, texts, own }) =>
        `campanile hooks add ${app.app} ${id || "ID"} ${quoted(url || "https://…")}${texts ? " --texts" : ""}${
          own ? " --own-messages" : ""
        }`,
      empties: true,
    },
    [
      make(
        "div",
        { className: "side" },
        field(t("Webhook ID"), { name: "id", required: true }, t("A short name of your choice, such as “crm”.")),
        field(t("URL"), { name: "url", type: "url", required: true, placeholder: "https://…" }),
      ),
      field(
        t("Include message text"),
        { name: "texts", type: "checkbox" },
        t("Each delivery is then recorded in the audit log."),
      ),
      field(t("Include messages sent by the app's backend"), { name: "own", type: "checkbox" }),
    ],
    (made) => showOnce(shown, t("The signing secret is shown only once:"), /** @type {any} */ (made).secret, redraw),
  );
  return section(
    t("Outgoing webhooks"),
    all.length === 0 && make("p", { className: "faint" }, t("No outgoing webhooks.")),
    ...all.map((/** @type {any} */ hook) => webhook(app, hook, redraw)),
    may("POST", "/apps/{app}/webhooks") && dialogButton(t("Add outgoing webhook"), add, shown),
  );
}

/** @param {any} app @param {Redraw} redraw */
export async function connections(app, redraw) {
  const keys = app.token_keys.map((/** @type {any} */ key) => [key.id, time(key.added_ms)]);
  return [
    apiKeys(app, redraw),
    await webhooks(app, redraw),
    clients(app, redraw),
    section(t("Token signing keys"), table(t("Token signing keys"), [t("ID"), t("Created")], keys)),
  ];
}
