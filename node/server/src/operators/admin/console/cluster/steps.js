// Guided steps for nodes. Each says what it will do before it does it.

import { ask, may, who } from "../api.js";
import { make } from "../dom.js";
import { command, deed, field, fold } from "../forms.js";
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
        make("p", null, t("Run this on the new machine within an hour. It is shown this once:")),
        command(`echo ${token} | campanile node join --dir /var/lib/campanile --host ADDRESS --token-file -`),
      ),
    );
  };
  const token =
    may("POST", "/join-tokens") && !who().account
      ? deed({ verb: t("Make a join token"), run, command: () => "campanile cluster join-token" }, [])
      : make("p", null, t("The root account makes the token: {command}", { command: "campanile cluster join-token" }));
  return fold(
    t("Add a node"),
    steps(
      t("Install Campanile on the new machine."),
      t("A token lets one node join, for an hour."),
      t("The new node copies every shard. Only then it serves people and decides. Users notice nothing."),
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
    "Node {node}, whose console this is, gives away what it leads. Its {n} people connect to other nodes within 10 seconds. Then it can be restarted.",
    { node: status.node, n: status.sessions },
  );
  const form = status.draining
    ? deed(
        { verb: t("Let it serve again"), run: () => ask("DELETE", "/drain"), command: () => "campanile node resume" },
        [],
        redraw,
      )
    : deed(
        {
          verb: t("Drain node {node}", { node: status.node }),
          run: () => ask("POST", "/drain", { spread_ms: 10_000 }),
          command: () => "campanile node drain",
          done: t("It gives everything away."),
        },
        [],
        redraw,
      );
  return fold(
    t("Take a node out for a while"),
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
          "Its shards and files are copied to the other nodes first, while people chat. It never comes back under its number.",
        )
      : t("Not now: no further node may be missing.");
  const sure = field(t("Write its number to be sure"), { name: "sure", required: true, inputMode: "numeric" });
  const run = async (/** @type {Record<string, string>} */ { node, sure }) => {
    if (sure.trim() !== node) throw new Error(t("That is another number."));
    return ask("DELETE", `/nodes/${node}`);
  };
  const form = deed(
    {
      verb: t("Remove it for good"),
      danger: true,
      run,
      command: ({ node }) => `campanile node remove ${node}`,
      done: t("It leaves as soon as the others have everything."),
    },
    [field(t("Node"), { name: "node", options }), sure],
    redraw,
  );
  const lost = t("If it is lost for good, this command shows first what is lost with it:");
  const told = [make("p", null, lost), command("campanile node remove NUMBER")];
  return fold(t("Remove a node"), make("p", null, about), ...(left > 0 ? [form, ...told] : []));
}

/** @param {{ moves: any[] }} plan @param {Redraw} redraw */
export function rebalance(plan, redraw) {
  const title = t("Spread shards evenly");
  if (!plan.moves.length) return fold(title, make("p", null, t("They are spread evenly.")));
  const about = counted(
    plan.moves.length,
    "{n} shard moves, while people chat.",
    "{n} shards move, while people chat.",
  );
  const shown = make("pre", null, make("code", null, plan.moves.map((move) => JSON.stringify(move)).join("\n")));
  return fold(
    title,
    make("p", null, about),
    shown,
    deed(
      { verb: t("Spread them"), run: () => ask("POST", "/rebalance", {}), command: () => "campanile shard rebalance" },
      [],
      redraw,
    ),
  );
}

/** @param {any} status @param {Redraw} redraw */
export function upgrade(status, redraw) {
  const { level, supported } = status;
  const how = steps(
    t("Make a backup."),
    t("Install the new release on one node after the other: drain it, install, start, wait until it is well."),
    t("Once all run it, switch its features on. From then on the old release cannot return."),
  );
  const form =
    supported > level
      ? deed(
          {
            verb: t("Switch on feature level {level}", { level: supported }),
            run: () => ask("PUT", "/level", { level: supported }),
            command: () => "campanile cluster upgrade",
          },
          [],
          redraw,
        )
      : make("p", null, t("Everything that all nodes can do is switched on (feature level {level}).", { level }));
  return fold(t("Upgrade"), how, form);
}

export function backUp() {
  const about = t(
    "A backup is made where a node's keys are, from a terminal. It is sealed, and has messages, files, user keys and settings. Run this every night:",
  );
  return fold(
    t("Back up"),
    make("p", null, about),
    command("campanile backup run --config campanile.toml --key backup.key --to backups"),
    make("p", null, t("This restores it for a moment beside the running cluster, and compares every message:")),
    command("campanile backup drill backups --key backup.key"),
  );
}

export function restore() {
  const about = t(
    "A restored cluster is a new one, of any size. Users who were erased since stay erased. With --dry-run it only says what it would do:",
  );
  return fold(
    t("Restore"),
    make("p", null, about),
    command("campanile backup restore backups --key backup.key --to restored --nodes 3 --dry-run"),
  );
}

/** @param {Redraw} redraw */
export function care(redraw) {
  const about = t(
    "This node reads every stored record and repairs from the others what is damaged. People notice nothing.",
  );
  return fold(
    t("Look for damaged data"),
    make("p", null, about),
    deed(
      {
        verb: t("Look"),
        run: () => ask("POST", "/scrub"),
        command: () => "campanile cluster scrub",
        done: t("It has begun."),
      },
      [],
      redraw,
    ),
  );
}
