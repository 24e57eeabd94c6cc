import "./page/kit-4Z5PKU4T.js";
import "./page/chunk-BD246UGW.js";
import "./page/chunk-P5BRNVX4.js";
