import "./page/kit-Q24YVEIY.js";
import "./page/chunk-MJUKKOW3.js";
import "./page/chunk-6A3DMDE6.js";
import "./page/chunk-WK6ZEXJO.js";
import "./page/chunk-DOMAAKO6.js";
