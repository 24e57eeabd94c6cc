import "./page/kit-RCR65XNR.js";
import "./page/chunk-BPZRVOG4.js";
import "./page/chunk-EWUNRUUJ.js";
import "./page/chunk-HYIF45QB.js";
