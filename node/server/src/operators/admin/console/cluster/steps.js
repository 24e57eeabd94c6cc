// Guided steps for nodes. Each says what it will do before it does it.

import { ask, may, who } from "../api.js";
import { dialogButton } from "../dialog.js";
import { make } from "../dom.js";
import { command, deed, field } from "../forms.js";
import { counted, t } from "../words.js";

/** @typedef {() => Promise<void>} Redraw */

/** @param {...(string | Node | false)} items */
const steps = (...items) =>
  make("ol", { className: "steps" }, ...items.filter(Boolean).map((item) => make("li", null, item)));

export function addNode() {
  const shown = make("div", { "aria-live": "polite" });
  const run = async () => {
    const { token } = await ask("POST", "/join-tokens", { uses: 1, lifetime_ms: 3_600_000 });
    shown.replaceChildren(
      make(
        "div",
        { className: "secret" },
        make("p", null, t("Run this on the new machine within an hour. It is shown only once:")),
        command(`echo ${token} | campanile node join --dir /var/lib/campanile --host ADDRESS --token-file -`),
      ),
    );
  };
  const token =
    may("POST", "/join-tokens") && !who().account
      ? deed({ verb: t("Create join token"), run, command: () => "campanile cluster join-token" }, [])
      : make(
          "p",
          null,
          t("Only the root account can create the token: {command}", { command: "campanile cluster join-token" }),
        );
  return dialogButton(
    t("Add node"),
    steps(
      t("Install Campanile on the new machine."),
      t("Create a join token. It admits one node, and expires after an hour."),
      t("The new node copies every shard before it serves clients and votes. There is no downtime."),
    ),
    token,
    shown,
  );
}

/** @param {any} status @param {{ peer: any }[]} nodes @param {Redraw} redraw */
export function drain(status, nodes, redraw) {
  const others = nodes.filter(({ peer }) => peer.node !== status.node && peer.admin);
  const links = others.flatMap(({ peer }) => [
    " ",
    make("a", { href: `https://${peer.admin}/#/cluster` }, t("node {node}", { node: peer.node })),
  ]);
  const about = t(
    "This console runs on node {node}. Draining hands its shards to other leaders, and moves its connections ({n}) to other nodes within 10 seconds. You can then restart it.",
    { node: status.node, n: status.sessions },
  );
  const form = status.draining
    ? deed(
        { verb: t("Resume node"), run: () => ask("DELETE", "/drain"), command: () => "campanile node resume" },
        [],
        redraw,
      )
    : deed(
        {
          verb: t("Drain node {node}", { node: status.node }),
          run: () => ask("POST", "/drain", { spread_ms: 10_000 }),
          command: () => "campanile node drain",
          done: t("Draining started"),
        },
        [],
        redraw,
      );
  return dialogButton(
    t("Drain node for maintenance"),
    make("p", null, about),
    form,
    others.length > 0 && make("p", null, t("For another node, open its own console:"), ...links),
  );
}

/** @param {any} status @param {number} left @param {Redraw} redraw */
export function removeNode(status, left, redraw) {
  const options = status.peers.map((/** @type {any} */ peer) => [
    String(peer.node),
    t("node {node}", { node: peer.node }),
  ]);
  const about =
    left > 0
      ? t(
          "Its shards and files are first copied to the other nodes, without downtime. Its number cannot be used again.",
        )
      : t("No node can be removed now, because the cluster has none to spare.");
  const sure = field(t("Type the node's number to confirm"), { name: "sure", required: true, inputMode: "numeric" });
  const run = async (/** @type {Record<string, string>} */ { node, sure }) => {
    if (sure.trim() !== node) throw new Error(t("The number does not match."));
    return ask("DELETE", `/nodes/${node}`);
  };
  const form = deed(
    {
      verb: t("Remove permanently"),
      danger: true,
      run,
      command: ({ node }) => `campanile node remove ${node}`,
      done: t("The node will leave once its data is copied."),
    },
    [field(t("Node"), { name: "node", options }), sure],
    redraw,
  );
  const lost = t("If the node is permanently lost, this command first shows what data is lost with it:");
  const told = [make("p", null, lost), command("campanile node remove NUMBER")];
  return dialogButton(t("Remove node"), make("p", null, about), ...(left > 0 ? [form, ...told] : []));
}

/** @param {{ moves: any[] }} plan @param {Redraw} redraw */
export function rebalance(plan, redraw) {
  const title = t("Rebalance shards");
  if (!plan.moves.length) return dialogButton(title, make("p", null, t("The shards are balanced.")));
  const about = counted(
    plan.moves.length,
    "{n} shard will move, without downtime.",
    "{n} shards will move, without downtime.",
  );
  const shown = make("pre", null, make("code", null, plan.moves.map((move) => JSON.stringify(move)).join("\n")));
  return dialogButton(
    title,
    make("p", null, about),
    shown,
    deed(
      { verb: t("Rebalance"), run: () => ask("POST", "/rebalance", {}), command: () => "campanile shard rebalance" },
      [],
      redraw,
    ),
  );
}

/** @param {any} status @param {Redraw} redraw */
export function upgrade(status, redraw) {
  const { level, supported } = status;
  const how = steps(
    t("Create a backup."),
    t("Upgrade one node at a time: drain it, install the new version, start it, and wait until it is healthy."),
    t("When all nodes run it, enable its features. After that, you cannot roll back."),
  );
  const form =
    supported > level
      ? deed(
          {
            verb: t("Enable feature level {level}", { level: supported }),
            run: () => ask("PUT", "/level", { level: supported }),
            command: () => "campanile cluster upgrade",
          },
          [],
          redraw,
        )
      : make("p", null, t("All available features are enabled (feature level {level}).", { level }));
  return dialogButton(t("Upgrade"), how, form);
}

export function backUp() {
  const about = t(
    "Run backups from a terminal on a machine that has a node's keys. They are encrypted, and contain messages, files, user keys and settings. Run this every night:",
  );
  return dialogButton(
    t("Back up"),
    make("p", null, about),
    command("campanile backup run --config campanile.toml --key backup.key --to backups"),
    make(
      "p",
      null,
      t("To test a backup, restore it temporarily beside the running cluster and compare every message:"),
    ),
    command("campanile backup drill backups --key backup.key"),
  );
}

export function restore() {
  const about = t(
    "A restore creates a new cluster of any size. Users erased since the backup stay erased. --dry-run shows what it would do:",
  );
  return dialogButton(
    t("Restore"),
    make("p", null, about),
    command("campanile backup restore backups --key backup.key --to restored --nodes 3 --dry-run"),
  );
}

/** @param {Redraw} redraw */
export function care(redraw) {
  const about = t(
    "This node reads every stored record, and repairs damaged ones from the other nodes. There is no downtime.",
  );
  return dialogButton(
    t("Check data integrity"),
    make("p", null, about),
    deed(
      {
        verb: t("Start check"),
        run: () => ask("POST", "/scrub"),
        command: () => "campanile cluster scrub",
        done: t("Check started"),
      },
      [],
      redraw,
    ),
  );
}
