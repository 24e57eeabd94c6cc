import{U as e}from"./chunk-66LUJWZG.js";import"./chunk-P2PG2IAT.js";import"./chunk-IMDCOXNH.js";e.usualService=new URL("..",import.meta.url).href;
