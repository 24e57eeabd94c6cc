// A journey: the phone core meets every fault of `campanile dev --faults`, and gets no remark.
import { assertNoRemarks } from "../../js/test/faults.js";
import { conversation, isOnline, openApp } from "./checks.js";
import { Phone } from "./phone.js";

process.setMaxListeners(0);
await assertNoRemarks(async (node) => {
  const service = { gateways: [{ url: node.faults.client }], token: () => node.users.alice.token, dir: node.directory };
  const phone = await Phone.withApp(service, "alice");
  await openApp(phone);
  await isOnline(phone);
  return {
    send: (text) => phone.do("send", { conversation, text }),
    texts: () => phone.texts("bob"),
    close: () => phone.end(),
  };
});
console.log("ok: no remark of campanile dev --faults");
process.exit();
