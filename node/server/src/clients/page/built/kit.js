import "./page/kit-FYULX7U6.js";
import "./page/chunk-2BPITISE.js";
import "./page/chunk-6MUGZCEL.js";
import "./page/chunk-HYIF45QB.js";
