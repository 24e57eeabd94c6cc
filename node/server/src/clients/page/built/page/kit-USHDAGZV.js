import{H as e}from"./chunk-BM32MR5A.js";import"./chunk-QVNRG5AG.js";import"./chunk-2R5WTLV4.js";import"./chunk-TZABJJC4.js";e.usualService=new URL("..",import.meta.url).href;
