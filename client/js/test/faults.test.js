import { test } from "node:test";
import { assertNoRemarks, connect } from "./faults.js";

test("the client meets every fault of the development node and gets no remark", () =>
  assertNoRemarks((node) => {
    const chat = connect(node, "alice", node.faults.client);
    return {
      send: (text) => chat.send({ user: "bob" }, text),
      texts: () => chat.getMessages({ user: "bob" }).items.map(({ text }) => text),
      close: () => chat.close(),
    };
  }));
