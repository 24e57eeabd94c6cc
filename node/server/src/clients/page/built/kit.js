import "./page/kit-J272KF2H.js";
import "./page/chunk-DAZ3SX3A.js";
import "./page/chunk-ER54BFMQ.js";
import "./page/chunk-RTROQ4VB.js";
import "./page/chunk-WOT6VMZA.js";
