import "./page/kit-QWV6SMIL.js";
import "./page/chunk-AWQ4QXLE.js";
import "./page/chunk-GQO7BISZ.js";
import "./page/chunk-OO5KWIBK.js";
import "./page/chunk-WOT6VMZA.js";
