import "./page/kit-4GCGMSC6.js";
import "./page/chunk-4HWSE7HU.js";
import "./page/chunk-7OS637AG.js";
import "./page/chunk-OO5KWIBK.js";
import "./page/chunk-WOT6VMZA.js";
