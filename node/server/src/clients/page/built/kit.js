import "./page/kit-CKIH2ZMV.js";
import "./page/chunk-2E2E36SG.js";
import "./page/chunk-COSA67A6.js";
import "./page/chunk-OO5KWIBK.js";
import "./page/chunk-WOT6VMZA.js";
