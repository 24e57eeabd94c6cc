import{U as e}from"./chunk-RDCQPXMK.js";import"./chunk-HPNOVWOK.js";import"./chunk-IMDCOXNH.js";e.usualService=new URL("..",import.meta.url).href;
