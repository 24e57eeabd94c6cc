import "./page/kit-K5FAIFA5.js";
import "./page/chunk-NCTCNL3I.js";
import "./page/chunk-RNSYBUBB.js";
import "./page/chunk-7TZ3MPJZ.js";
import "./page/chunk-WOT6VMZA.js";
