import "./page/kit-USHDAGZV.js";
import "./page/chunk-BM32MR5A.js";
import "./page/chunk-QVNRG5AG.js";
import "./page/chunk-TZABJJC4.js";
import "./page/chunk-2R5WTLV4.js";
