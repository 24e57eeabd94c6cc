import "./page/kit-Y3RDAPI4.js";
import "./page/chunk-FQRY7QZZ.js";
import "./page/chunk-BDHTBCC2.js";
import "./page/chunk-HYIF45QB.js";
import "./page/chunk-ZZNOV4Y7.js";
