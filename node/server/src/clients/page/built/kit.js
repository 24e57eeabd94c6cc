import "./page/kit-26FVDNYJ.js";
import "./page/chunk-WJTECPZW.js";
import "./page/chunk-667KZ6F2.js";
import "./page/chunk-HYIF45QB.js";
