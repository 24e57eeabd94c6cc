// Nodes and shards, and what one does with them: step by step, each with what it will do first.

import { get, may } from "./api.js";
import { addNode, backUp, care, drain, rebalance, removeNode, restore, upgrade } from "./cluster/steps.js";
import { primary } from "./dialog.js";
import { badge, header, make, section, table } from "./dom.js";
import { fold } from "./forms.js";
import { cluster, nodesTable, spare, survives } from "./overview.js";
import { counted, number, t } from "./words.js";

export const title = () => t("Cluster");
/** @type {[string, string]} */
export const needs = ["GET", "/plan"];

/** @param {any} status */
function shards(status) {
  const rows = status.shards.map((/** @type {any} */ shard) => {
    const state =
      shard.failed || shard.diverged
        ? badge(t("damaged"), "bad")
        : shard.leader === null
          ? badge(t("unavailable"), "bad")
          : badge(t("healthy"), "good");
    const lags = (shard.lag ?? []).map((/** @type {any} */ lag) => lag.entries ?? 0);
    return [
      shard.shard === 0 ? t("metadata") : String(shard.shard),
      state,
      shard.leader ?? "–",
      shard.voters.join(", "),
      number(Math.max(shard.last - shard.applied, ...lags)),
    ];
  });
  return table(t("Shards"), [t("Shard"), t("Status"), t("Leader"), t("Voters"), t("Lag")], rows);
}

/** @param {string[]} _rest @param {() => Promise<void>} redraw */
export async function draw(_rest, redraw) {
  const [{ status, nodes }, plan] = await Promise.all([cluster(), get("/plan")]);
  const left = spare(status);
  const steps = [
    may("POST", "/drain") && drain(status, nodes, redraw),
    may("DELETE", "/nodes/{node}") && removeNode(status, left, redraw),
    may("POST", "/rebalance") && rebalance(plan, redraw),
    may("PUT", "/level") && upgrade(status, redraw),
    backUp(),
    restore(),
    may("POST", "/scrub") && care(redraw),
  ];
  return [
    header(title(), { actions: [primary(addNode())] }),
    section(t("Nodes"), make("p", null, survives(status, nodes)), nodesTable(nodes)),
    section(t("Maintenance"), make("div", { className: "row" }, steps)),
    section(t("Shards"), fold(counted(status.shards.length, "{n} shard", "{n} shards"), shards(status))),
  ];
}
