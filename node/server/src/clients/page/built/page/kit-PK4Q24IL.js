import{U as e}from"./chunk-Q47G2G5H.js";import"./chunk-BECAZPLG.js";import"./chunk-IMDCOXNH.js";e.usualService=new URL("..",import.meta.url).href;
