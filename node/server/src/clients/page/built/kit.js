import "./page/kit-MRC25QPA.js";
import "./page/chunk-66LUJWZG.js";
import "./page/chunk-P2PG2IAT.js";
import "./page/chunk-IMDCOXNH.js";
