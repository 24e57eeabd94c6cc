import "./page/kit-TJ3WI7O3.js";
import "./page/chunk-TKAFIP2J.js";
import "./page/chunk-BMY6ITKN.js";
import "./page/chunk-HYIF45QB.js";
