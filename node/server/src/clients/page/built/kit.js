import "./page/kit-VAMWLPL5.js";
import "./page/chunk-EEK7GBBI.js";
import "./page/chunk-ZMWTRHXG.js";
import "./page/chunk-IMDCOXNH.js";
import "./page/chunk-WOT6VMZA.js";
