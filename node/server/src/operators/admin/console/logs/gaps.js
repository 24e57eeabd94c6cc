// What an answer from the audit logs lacks.

import { make } from "../dom.js";
import { t, time } from "../words.js";

/** A warning for each period. @param {any[]} gaps */
export function gapWarnings(gaps) {
  const texts = gaps.map((gap) => {
    const period = [gap.since_ms, gap.until_ms].map((ms) => (ms ? time(ms) : "…")).join(" – ");
    if (gap.former_cluster && gap.node) {
      const values = { node: gap.node, cluster: gap.former_cluster, period };
      return t("Records of node {node} of the former cluster {cluster} may be missing: {period}", values);
    }
    return gap.former_cluster
      ? t("Records from before a restore may be missing: {period}", { period })
      : t("Records of node {node} may be missing: {period}", { node: gap.node ?? "?", period });
  });
  return [...new Set(texts)].map((text) => make("p", { className: "problem" }, text));
}
