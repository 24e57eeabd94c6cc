import "./page/kit-U6NECTXH.js";
import "./page/chunk-R4HMYGG2.js";
import "./page/chunk-CY64EI3U.js";
import "./page/chunk-HYIF45QB.js";
import "./page/chunk-ZZNOV4Y7.js";
