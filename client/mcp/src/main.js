#!/usr/bin/env node
import { logIn, logOut } from "./login.js";
import { readOptions } from "./options.js";

try {
  const options = readOptions(process.argv.slice(2));
  if (typeof options === "string") console.log(options);
  else if (options.command) {
    // The client logs each refusal, also the expected one that asks for a second factor.
    console.error = () => {};
    console.log(await (options.command === "login" ? logIn(options) : logOut(options)));
  } else (await import("./server.js")).serve(options);
} catch (error) {
  const { message, cause } = /** @type {Error} */ (error);
  process.stderr.write(`campanile-mcp: ${cause ?? message}\n`);
  process.exitCode = 1;
}
