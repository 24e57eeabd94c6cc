// What needs attention, how the service is used, and what the cluster survives.

import { get, may, part, scoped, text } from "./api.js";
import { usage } from "./apps/usage.js";
import { curve } from "./charts.js";
import { badge, header, make, section, table } from "./dom.js";
import { mayRead, minutes } from "./history.js";
import { byUrgency, titled } from "./incidents.js";
import { buckets, of, quantile, read, sum } from "./metrics.js";
import { apps } from "./people/find.js";
import { called, lookUp } from "./people/label.js";
import { waitingReviews } from "./reports/count.js";
import { welcome } from "./setup.js";
import { ago, counted, explained, number, size, span, t } from "./words.js";

export const title = () => t("Overview");
/** @type {[string, string]} */
export const needs = ["GET", "/apps/{app}"];
export const every = 5_000;

const DAY_MS = 86_400_000;
const DUE_SHOWN = 12;
/** A node that takes longer is drawn as one that does not answer yet. */
const PATIENCE_MS = 600;

/** @typedef {{ kind: "bad" | "warn", text: string, href: string, label?: string }} Complaint */
/** @typedef {{ peer: any, status: any, samples: import("./metrics.js").Sample[] }} SeenNode */

/** @template T @param {Promise<T>} asked @returns {Promise<T | undefined>} */
const soon = (asked) =>
  Promise.race([asked.catch(() => undefined), new Promise((done) => setTimeout(() => done(undefined), PATIENCE_MS))]);

/** All nodes, each as it sees itself. @returns {Promise<{ status: any, nodes: SeenNode[] }>} */
export async function cluster() {
  const status = await get("/status");
  const nodes = status.peers.map(async (/** @type {any} */ peer) => {
    const isHere = peer.node === status.node;
    if (!isHere && !peer.connected) return { peer, status: undefined, samples: [] };
    const [seen, metrics] = await Promise.all([
      isHere ? status : soon(get(`/nodes/${peer.node}/status`)),
      may("GET", "/nodes/{node}/metrics") ? soon(text(`/nodes/${peer.node}/metrics`)) : undefined,
    ]);
    return { peer, status: seen, samples: read(metrics ?? "") };
  });
  return { status, nodes: await Promise.all(nodes) };
}

/** How many more nodes may fail before some shard stands still. Below zero: one does. @param {any} status */
export function spare(status) {
  const isThere = (/** @type {number} */ node) =>
    status.peers.some((/** @type {any} */ peer) => peer.node === node && peer.connected && !peer.unfit);
  const of = (/** @type {any} */ shard) =>
    shard.voters.filter(isThere).length - (Math.floor(shard.voters.length / 2) + 1);
  return Math.min(...status.shards.map(of));
}

/** Files that are on fewer nodes than they should be: each is counted by one node. @param {SeenNode[]} nodes */
const lacking = (nodes) => nodes.reduce((all, { status }) => all + (status?.files?.lacking ?? 0), 0);

/** Why a node is unfit, by the name of the cause. @param {number} node @returns {Record<string, string>} */
const unfitBy = (node) => ({
  other_history: t("The data of node {node} has diverged from the other nodes", { node }),
  lost_data: t("Node {node} has lost data, and does not vote", { node }),
  disk: t("The disk of node {node} is not responding", { node }),
  cut_off: t("Node {node} is cut off from the other nodes", { node }),
  behind: t("Node {node} is lagging behind the other nodes", { node }),
});

/** @param {any} status @param {SeenNode[]} nodes @returns {Complaint[]} */
function ofCluster(status, nodes) {
  /** @type {Complaint[]} */
  const found = [];
  const say = (/** @type {"bad" | "warn"} */ kind, /** @type {string} */ text) =>
    found.push({ kind, text, href: "#/cluster" });
  for (const { peer, status: seen } of nodes) {
    const node = peer.node;
    if (peer.unfit) say("bad", unfitBy(node)[peer.unfit.cause] ?? peer.unfit.what);
    for (const other of peer.unreached ?? []) say("bad", t("Node {node} cannot reach node {other}", { node, other }));
    if (!seen) say("bad", t("Node {node} is not responding", { node }));
    else {
      if (seen.storage.failed)
        say("bad", t("Node {node} cannot store anything: {why}", { node, why: seen.storage.failed }));
      if (seen.storage.room !== "ample") say("bad", t("The disk of node {node} is nearly full", { node }));
      if (seen.clock?.state && seen.clock.state !== "right")
        say("warn", t("The clock of node {node} may be wrong", { node }));
      if (seen.draining) say("warn", t("Node {node} is drained, and serves no clients", { node }));
      const broken = seen.shards.filter(
        (/** @type {any} */ one) => one.failed || one.diverged || one.integrity.quarantined,
      );
      if (broken.length) say("bad", t("Replicas on node {node} are damaged", { node }));
    }
  }
  const still = status.shards.filter((/** @type {any} */ shard) => shard.leader === null);
  if (still.length) say("bad", counted(still.length, "{n} shard is unavailable", "{n} shards are unavailable"));
  const files = lacking(nodes);
  if (files) say("warn", counted(files, "{n} file is under-replicated", "{n} files are under-replicated"));
  return found;
}

/** @param {SeenNode[]} nodes @returns {Complaint[]} */
function ofCare(nodes) {
  const samples = nodes.flatMap((node) => node.samples);
  if (!samples.length) return [];
  /** @type {Complaint[]} */
  const found = [];
  const newest = new Map();
  for (const { labels, value } of of(samples, "campanile_backup_timestamp_seconds")) {
    newest.set(labels.shard, Math.max(newest.get(labels.shard) ?? 0, value * 1_000));
  }
  const href = "#/cluster";
  if (!newest.size) found.push({ kind: "warn", text: t("No backup since the nodes started"), href });
  else {
    const oldest = Math.min(...newest.values());
    if (Date.now() - oldest > 2 * DAY_MS)
      found.push({ kind: "warn", text: t("The last full backup was {ago}", { ago: ago(oldest) }), href });
  }
  const ends = of(samples, "campanile_certificate_end_timestamp_seconds").map(({ value }) => value * 1_000);
  const left = Math.min(...ends) - Date.now();
  if (left < 14 * DAY_MS)
    found.push({
      kind: left < 2 * DAY_MS ? "bad" : "warn",
      text: t("A certificate expires in {span}", { span: span(left) }),
      href,
    });
  return found;
}

/** @param {any} incident */
const pageOf = (incident) => (may("GET", "/incidents/{id}") ? `#/incidents/${incident.id}` : "#/incidents");

/** The most urgent one first. Equal ones are one line. @param {any[]} open @returns {Complaint[]} */
function ofIncidents(open) {
  /** @type {Map<string, any[]>} */
  const groups = new Map();
  for (const incident of [...open].sort(byUrgency)) {
    const isGrave = ["I", "II"].includes(incident.level);
    if (!incident.asking && !isGrave) continue;
    const key = [isGrave, Boolean(incident.asking), incident.title].join();
    groups.set(key, [...(groups.get(key) ?? []), incident]);
  }
  return [...groups.values()].map((all) => {
    const [{ id, title, asking, level }] = all;
    const name = explained(t("Incident {id}", { id }), titled(all[0]));
    const several = { n: number(all.length), title: t(title) };
    const one = asking ? t("{name} is awaiting approval", { name }) : name;
    const many = asking
      ? t("{n} incidents are awaiting approval: {title}", several)
      : t("{n} incidents: {title}", several);
    return {
      kind: ["I", "II"].includes(level) ? "bad" : "warn",
      text: all.length === 1 ? one : many,
      href: all.length === 1 ? pageOf(all[0]) : "#/incidents",
    };
  });
}

/** @param {import("./reports/count.js").ReviewCount[]} counts @returns {Complaint[]} */
const ofReviews = (counts) =>
  counts.flatMap(({ app, held, reported }) =>
    [
      reported > 0 && counted(reported, "{n} reported message needs review", "{n} reported messages need review"),
      held > 0 && counted(held, "{n} held message needs review", "{n} held messages need review"),
    ]
      .filter((words) => words !== false)
      .map((words) => ({
        kind: "warn",
        label: t("Reports"),
        text: explained(app !== "main" && t("App {app}", { app }), words),
        href: `#/reports/${part(app)}`,
      })),
  );

/** @type {{ at: number, requests: any[] } | undefined} */
let lastRead;

/** Each read is recorded, so a page that is left open reads once a minute. @param {boolean} isRefresh */
async function openRequests(isRefresh) {
  if (!isRefresh || !lastRead || Date.now() - lastRead.at > 60_000)
    lastRead = { at: Date.now(), requests: await get(scoped("/privacy/requests")) };
  return lastRead.requests;
}

/** What staff has to do by a time. @param {boolean} isRefresh */
async function due(isRefresh) {
  /** @type {{ at: number, what: string, href: string }[]} */
  const all = [];
  /** @type {Complaint[]} */
  const urgent = [];
  if (may("GET", "/incidents")) {
    const open = await get(scoped("/incidents"));
    urgent.push(...ofIncidents(open));
    for (const incident of open) {
      const href = pageOf(incident);
      const name = t("Incident {id}", { id: incident.id });
      for (const duty of incident.duties) {
        if (!duty.done_ms) all.push({ at: duty.due_ms, what: explained(name, t(duty.title)), href });
      }
    }
  }
  if (may("GET", "/privacy/requests")) {
    const requests = await openRequests(isRefresh);
    const soonest = requests.sort((one, other) => one.due_ms - other.due_ms).slice(0, DUE_SHOWN);
    if (requests.length)
      urgent.push({
        kind: soonest[0].due_ms < Date.now() ? "bad" : "warn",
        label: t("Privacy"),
        text: counted(requests.length, "{n} data request needs an answer", "{n} data requests need an answer"),
        href: "#/privacy",
      });
    const people = await Promise.all(soonest.map(({ app, user }) => soon(lookUp(app, { user }))));
    for (const [place, { app, user, due_ms, right }] of soonest.entries()) {
      const what = t("Request from {user} ({app}): {right}", {
        user: called(people[place] ?? { user }),
        app,
        right: t(typeof right === "string" ? right : Object.keys(right)[0]),
      });
      all.push({ at: due_ms, what, href: "#/privacy" });
    }
  }
  return { urgent, all: all.sort((one, other) => one.at - other.at) };
}

/** @type {{ at: number, sends: number, deliveries: number, buckets: Map<number, number> } | undefined} */
let before;
/** What was seen since the page was opened. @type {{ sends: number, deliveries: number, ack: number }[]} */
const curves = [];

/** Adds what happened since the last look. @param {import("./metrics.js").Sample[]} samples */
function look(samples) {
  const now = {
    at: Date.now(),
    sends: sum(samples, "campanile_acknowledgement_seconds_count"),
    deliveries: sum(samples, "campanile_deliveries_total"),
    buckets: buckets(samples),
  };
  if (before && now.at > before.at) {
    const seconds = (now.at - before.at) / 1_000;
    const rate = (/** @type {"sends" | "deliveries"} */ what) =>
      Math.max(0, (now[what] - (before?.[what] ?? 0)) / seconds);
    const slow = quantile(before.buckets, now.buckets, 0.99);
    curves.push({ sends: rate("sends"), deliveries: rate("deliveries"), ack: slow ?? 0 });
    if (curves.length > 60) curves.shift();
  }
  before = now;
}

/** The curves are of the last hours, as far as the nodes have them. @param {SeenNode[]} nodes @param {import("./history.js").Minute[]} past */
function figures(nodes, past) {
  const samples = nodes.flatMap((node) => node.samples);
  look(samples);
  const last = curves.at(-1);
  const perSecond = (/** @type {number | undefined} */ value) =>
    value === undefined ? "–" : number(Math.round(value));
  const names = {
    sends: t("Messages per second"),
    deliveries: t("Deliveries per second"),
    ack: t("Latency (p99)"),
    refused: t("Recent failed logins"),
  };
  const refused = past.map((minute) => minute.refused_logins);
  const all = [
    [t("Connections"), number(sum(samples, "campanile_sessions"))],
    [
      names.sends,
      perSecond(last?.sends),
      curve(
        past.map((minute) => minute.sends),
        names.sends,
      ),
    ],
    [
      names.deliveries,
      perSecond(last?.deliveries),
      curve(
        past.map((minute) => minute.deliveries),
        names.deliveries,
      ),
    ],
    [
      names.ack,
      last?.ack ? t("under {n} ms", { n: number(last.ack * 1_000) }) : "–",
      curve(
        curves.map((one) => one.ack),
        names.ack,
      ),
    ],
    [names.refused, number(refused.reduce((all, one) => all + one, 0)), curve(refused, names.refused)],
  ];
  const one = (/** @type {any[]} */ [name, value, drawing]) =>
    make("div", null, make("dt", null, name), make("dd", null, value, drawing));
  return make("dl", { className: "figures" }, ...all.map(one));
}

/** What the cluster survives, in a sentence. @param {any} status @param {SeenNode[]} nodes */
export function survives(status, nodes) {
  const left = spare(status);
  if (status.peers.length === 1)
    return t("This cluster has only one node (server). With three nodes, the service keeps running if one fails.");
  if (left < 0) return t("Too few nodes are up, so some people cannot send messages.");
  if (left === 0 || lacking(nodes) > 0) return t("The cluster cannot tolerate another node failure.");
  return counted(left, "Any {n} node can fail without data loss.", "Any {n} nodes can fail without data loss.");
}

/** @param {Complaint[]} complaints @param {boolean} seesCluster */
function verdict(complaints, seesCluster) {
  const grave = complaints.filter(({ kind }) => kind === "bad");
  const worst = grave.length ? "bad" : complaints.length ? "warn" : "good";
  const words = {
    good: seesCluster ? t("All systems operational") : t("Nothing needs your attention"),
    warn: t("Needs attention"),
    bad: t("Action required"),
  };
  const list = [...grave, ...complaints.filter(({ kind }) => kind !== "bad")].map(({ kind, text, href, label }) =>
    make("li", null, badge(label ?? (kind === "bad" ? t("critical") : t("warning")), kind), make("a", { href }, text)),
  );
  return make(
    "section",
    { className: `verdict ${worst}` },
    make("h2", null, words[worst]),
    list.length > 0 && make("ul", null, ...list),
  );
}

/** @param {Omit<SeenNode, "samples">} node */
function stateBadge({ peer, status }) {
  if (peer.unfit) return badge(t("unhealthy"), "bad");
  if (!status) return badge(t("not responding"), "bad");
  if (status.draining) return badge(t("drained"), "warn");
  return peer.catching_up ? badge(t("catching up"), "warn") : badge(t(peer.state), "good");
}

/** @param {SeenNode[]} nodes */
export const nodesTable = (nodes) =>
  table(
    t("Nodes"),
    [
      t("Node"),
      t("Status"),
      t("Connections"),
      t("Shards led"),
      t("Disk used"),
      t("Disk free"),
      t("Uptime"),
      t("Version"),
    ],
    nodes.map(({ peer, status }) => {
      const state = stateBadge({ peer, status });
      const name = [String(peer.node), peer.zone && make("small", null, ` ${peer.zone}`)];
      if (!status) return [name, state, "", "", "", "", "", peer.release ?? ""];
      const leads = status.shards.filter((/** @type {any} */ shard) => shard.leader === peer.node).length;
      const { storage } = status;
      return [
        name,
        state,
        number(status.sessions),
        number(leads),
        size(storage.bytes_on_disk),
        size(storage.free_bytes),
        span(status.uptime_ms),
        status.version,
      ];
    }),
  );

/** Usage changes slowly, and each read asks all nodes. @type {{ at: number, shown: HTMLElement } | undefined} */
let daily;

async function dailyUsage() {
  if (daily && Date.now() - daily.at < 60_000) return daily.shown;
  const all = await soon(apps());
  if (!all?.length) return daily?.shown;
  daily = { at: Date.now(), shown: usage(all[0], explained(t("Daily usage"), all.length > 1 && all[0])) };
  return daily.shown;
}

/** An app's admin sees no nodes. */
async function health() {
  if (!may("GET", "/status")) return undefined;
  const { status, nodes } = await cluster();
  const past = mayRead() ? await minutes(nodes.filter(({ status }) => status).map(({ peer }) => peer.node)) : [];
  const parts = [
    section(t("Nodes"), make("p", null, survives(status, nodes)), nodesTable(nodes)),
    may("GET", "/nodes/{node}/metrics") && section(t("Activity"), figures(nodes, past)),
  ];
  return { complaints: [...ofCluster(status, nodes), ...ofCare(nodes)], parts };
}

/** The last counts that came in time. @type {import("./reports/count.js").ReviewCount[]} */
let reviews = [];

/** @param {string[]} _rest @param {unknown} _redraw */
export async function draw(_rest, _redraw, isRefresh = false) {
  const counts = waitingReviews().then((all) => {
    reviews = all;
  });
  const [server, { urgent, all }, firstSteps, used] = await Promise.all([
    health(),
    due(isRefresh),
    welcome(),
    dailyUsage(),
    soon(counts),
  ]);
  const complaints = [...ofReviews(reviews), ...urgent, ...(server?.complaints ?? [])];
  const soonest = all.slice(0, DUE_SHOWN).map(({ at, what, href }) => {
    const left = at - Date.now();
    const kind = left < 0 ? "bad" : left < DAY_MS ? "warn" : "";
    const words = left < 0 ? t("overdue by {span}", { span: span(-left) }) : t("in {span}", { span: span(left) });
    return [badge(words, kind), make("a", { href }, what)];
  });
  return [
    header(title()),
    verdict(complaints, Boolean(server)),
    firstSteps,
    soonest.length > 0 && section(t("Deadlines"), table(t("Deadlines"), [t("Due"), t("Task")], soonest)),
    used,
    ...(server?.parts ?? []),
  ].filter((node) => node instanceof Node);
}
