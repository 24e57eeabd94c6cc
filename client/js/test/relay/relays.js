// Real relays, each at a port of its own: the sample configuration, and common mistakes. coturn.test.js runs this.
import assert from "node:assert/strict";
import { execSync, spawn } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { until } from "../node.js";
import { startWithSecret } from "./operator.js";

const HOST = "203.0.113.10";
const PRIVATE = "10.0.0.7";
const IPV6 = existsSync("/proc/net/if_inet6") ? ["2001:db8::10"] : [];

assert.deepEqual(networkInterfaces(), {}, "this must run in a new network namespace");
execSync("ip link set lo up");
for (const address of [HOST, PRIVATE, ...IPV6]) execSync(`ip address add ${address} dev lo`);

const WORKS = /^ok .* relays from 203.0.113.10, and refuses private peers/;
/** Each relay differs from the sample by one replacement. */
const relays = [
  { port: 3478, expected: WORKS },
  { port: 3480, query: "?transport=tcp", expected: WORKS },
  { port: 3482, from: /^static-auth-secret=/m, to: "$&other", expected: /^problem .* refuses the password/ },
  { port: 3484, from: /^(use|static)-auth-secret.*/gm, to: "no-auth", expected: /^problem .* relays for anybody/ },
  { port: 3486, from: /^denied-peer-ip=172.*/m, expected: /^problem .* private networks \(172.31.255.253\)/ },
  { port: 3488, from: `relay-ip=${HOST}`, to: `relay-ip=${PRIVATE}`, expected: /^problem .* allowed-peer-ip=10.0.0.7/ },
  ...IPV6.map(() => ({ port: 3490, from: /^denied-peer-ip=.*:.*/gm, expected: /^problem .* private networks \(.*f/ })),
  { port: 3492, isStopped: true, expected: /^problem .* does not answer/ },
];
const urls = relays.map(({ port, query = "" }) => `turn:${HOST}:${port}${query}`);
const node = await startWithSecret(
  (file) => `[calls]\nrelays = ${JSON.stringify(urls)}\nrelay_secret_file = "${file}"`,
);
try {
  const sample = [
    readFileSync(new URL("../../../../node/deploy/coturn/turnserver.conf", import.meta.url), "utf8"),
    `static-auth-secret=${node.secret}`,
    ...[HOST, ...IPV6].map((address) => `relay-ip=${address}`),
  ].join("\n");
  for (const { port, from = "", to = "" } of relays.filter((relay) => !relay.isStopped)) {
    const file = join(node.directory, `${port}.conf`);
    writeFileSync(file, `${sample.replace(from, to).replace(/^syslog$/m, "")}\n`);
    const options = ["-c", file, "-L", HOST, "-p", `${port}`, "--pidfile=", "--log-file=stdout", `--db=${file}.db`];
    spawn("turnserver", [...options, "--relay-threads=1"], { stdio: "ignore" }).unref();
    const listens = (kind) => execSync(`ss -ln --${kind}`).includes(`${HOST}:${port}`);
    await until(() => listens("tcp") && listens("udp"), "coturn listens");
  }
  const findings = await node.doctor();
  console.log(findings.join("\n"));
  for (const { port, expected } of relays)
    assert.match(
      findings.find((line) => line.includes(`:${port}`)),
      expected,
    );
} finally {
  await node.stop();
}
