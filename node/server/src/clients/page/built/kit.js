import "./page/kit-LR3RFHHK.js";
import "./page/chunk-NKL4FCAF.js";
import "./page/chunk-JISFR62F.js";
