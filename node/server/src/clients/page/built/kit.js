import "./page/kit-Y67U2J5V.js";
import "./page/chunk-WKO3RMXN.js";
import "./page/chunk-YCCWOUMG.js";
import "./page/chunk-RTROQ4VB.js";
import "./page/chunk-WOT6VMZA.js";
