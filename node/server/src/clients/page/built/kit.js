import "./page/kit-4KVY2LQZ.js";
import "./page/chunk-CUJYXWMO.js";
import "./page/chunk-CPFCOO7B.js";
import "./page/chunk-OO5KWIBK.js";
import "./page/chunk-WOT6VMZA.js";
