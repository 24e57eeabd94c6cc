import "./page/kit-LI7PB5W3.js";
import "./page/chunk-75DWRMX3.js";
import "./page/chunk-6ISMSZEE.js";
import "./page/chunk-HYIF45QB.js";
