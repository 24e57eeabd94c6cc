import "./page/kit-KGSMWPRB.js";
import "./page/chunk-RTGMUO5D.js";
import "./page/chunk-3FPUVNQL.js";
import "./page/chunk-X4E7SAVP.js";
import "./page/chunk-7C3VJCZN.js";
