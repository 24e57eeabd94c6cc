import "./page/kit-QYTBVFVZ.js";
import "./page/chunk-IXFN4ZXE.js";
import "./page/chunk-QFQ3SVDI.js";
import "./page/chunk-OO5KWIBK.js";
import "./page/chunk-WOT6VMZA.js";
