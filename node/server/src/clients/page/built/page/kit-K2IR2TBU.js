import{$ as e}from"./chunk-UEA3L6TQ.js";import"./chunk-KMH2D2C3.js";import"./chunk-IMDCOXNH.js";e.usualService=new URL("..",import.meta.url).href;
