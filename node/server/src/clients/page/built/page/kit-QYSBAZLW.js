import{U as e}from"./chunk-XYFOFZQR.js";import"./chunk-KINOLQXF.js";import"./chunk-IMDCOXNH.js";e.usualService=new URL("..",import.meta.url).href;
