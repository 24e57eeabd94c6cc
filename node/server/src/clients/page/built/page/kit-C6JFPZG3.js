import{$ as e}from"./chunk-MEQZ7WTO.js";import"./chunk-QRQGIG7Z.js";import"./chunk-IMDCOXNH.js";e.usualService=new URL("..",import.meta.url).href;
