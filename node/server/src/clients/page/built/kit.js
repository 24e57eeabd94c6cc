import "./page/kit-BSOCYNWD.js";
import "./page/chunk-W4GEU4ZM.js";
import "./page/chunk-7HUWQCSF.js";
import "./page/chunk-OO5KWIBK.js";
import "./page/chunk-WOT6VMZA.js";
