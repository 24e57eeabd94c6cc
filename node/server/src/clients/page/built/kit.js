import "./page/kit-K6E7QLMC.js";
import "./page/chunk-HFT6ELF3.js";
import "./page/chunk-TUUZPY4V.js";
import "./page/chunk-4SCEH22X.js";
import "./page/chunk-24TPKR6P.js";
