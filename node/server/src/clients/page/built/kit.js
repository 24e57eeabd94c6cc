import "./page/kit-JGTTGJYP.js";
import "./page/chunk-CMVYG2OR.js";
import "./page/chunk-6YROVOZC.js";
import "./page/chunk-OO5KWIBK.js";
import "./page/chunk-WOT6VMZA.js";
