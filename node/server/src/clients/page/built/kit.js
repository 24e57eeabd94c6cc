import "./page/kit-ZBNPUW5X.js";
import "./page/chunk-PR5OQXU4.js";
import "./page/chunk-OP75X65L.js";
import "./page/chunk-MU2GVOI2.js";
import "./page/chunk-KXSGAA43.js";
