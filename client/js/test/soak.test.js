import assert from "node:assert/strict";
import { journeyTest } from "./node.js";

for (const upgrades of ["passed", "refused"]) {
  journeyTest(
    `nothing is lost, doubled or reordered while a node dies and tabs close, with WebSockets ${upgrades}`,
    async () => {
      const { soak } = await import("./soak.js");
      const result = await soak({ sends: 300, kills: 1, closes: 2, upgrades });
      assert.deepEqual(result, { sent: 300, lost: 0, twice: 0, disordered: 0 });
    },
  );
}
