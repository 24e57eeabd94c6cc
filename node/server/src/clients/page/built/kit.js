import "./page/kit-6JA4VYOR.js";
import "./page/chunk-65GVPAO4.js";
import "./page/chunk-5C6CTWNU.js";
import "./page/chunk-IMDCOXNH.js";
import "./page/chunk-WOT6VMZA.js";
