import "./page/kit-HWBUAXBE.js";
import "./page/chunk-J7FK2GR5.js";
import "./page/chunk-BZHKT4QM.js";
import "./page/chunk-WOL4YP2R.js";
import "./page/chunk-X2LMVFPE.js";
