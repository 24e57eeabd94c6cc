import "./page/kit-G3COQPZ5.js";
import "./page/chunk-JHN4MOHZ.js";
import "./page/chunk-MERGN33P.js";
import "./page/chunk-OO5KWIBK.js";
import "./page/chunk-WOT6VMZA.js";
