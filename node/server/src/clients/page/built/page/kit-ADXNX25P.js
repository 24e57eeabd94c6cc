import{U as e}from"./chunk-FAJFTCPU.js";import"./chunk-NUMGWVRX.js";import"./chunk-IMDCOXNH.js";e.usualService=new URL("..",import.meta.url).href;
