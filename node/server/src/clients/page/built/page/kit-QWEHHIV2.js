import{U as e}from"./chunk-EUODETEE.js";import"./chunk-2KXMXZDS.js";import"./chunk-IMDCOXNH.js";e.usualService=new URL("..",import.meta.url).href;
