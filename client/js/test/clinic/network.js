// Two hosts: this network namespace, in which no UDP arrives, and another one with coturn. Neither has a way out.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { networkInterfaces } from "node:os";
import { until } from "../node.js";
import { PATIENCE_MS } from "../page/browser.js";

export const RELAY = "203.0.113.10";
/** The browsers' addresses begin with this. */
export const HOME = "10.73.0.";

/** @param {string} script @param {number} [pid] A process of the other host. */
const shell = (script, pid = process.pid) =>
  execFileSync("nsenter", ["--net", "--target", `${pid}`, "sh", "-ec", script], { encoding: "utf8" });

/** Gives the browsers another address, as when a laptop changes its network. @param {number} host */
export const moveTo = (host) =>
  shell(`ip address flush dev eth0; ip address add ${HOME}${host}/24 dev eth0; ip route add default via ${HOME}1`);

export async function makeNetwork() {
  assert.deepEqual(networkInterfaces(), {}, "this must run in a new network namespace");
  const other = spawn("unshare", ["--net", "sh", "-c", "echo; exec cat"]);
  await once(other.stdout, "data");
  shell(`ip link add eth0 type veth peer name eth1 netns ${other.pid}
    ip link set eth0 addrgenmode none; ip link set lo up; ip link set eth0 up
    iptables --wait -A INPUT -p udp -j DROP`);
  shell(
    `ip link set lo up; ip link set eth1 up
    ip address add ${HOME}1/24 dev eth1; ip address add ${RELAY}/32 dev eth1
    iptables --wait -A INPUT -i eth1 -p udp -j DROP`,
    other.pid,
  );
  moveTo(2);
  return {
    /** @param {string[]} options */
    async startRelay(options) {
      spawn("nsenter", ["--net", "--target", `${other.pid}`, "turnserver", ...options], { stdio: "ignore" });
      await until(() => shell("ss -ltn", other.pid).includes(`${RELAY}:3478`), "coturn listens", PATIENCE_MS);
    },
  };
}
