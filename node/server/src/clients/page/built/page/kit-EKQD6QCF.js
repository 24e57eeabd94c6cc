import{U as e}from"./chunk-AH3S3DFW.js";import"./chunk-IJWNHU4I.js";import"./chunk-HYIF45QB.js";e.usualService=new URL("..",import.meta.url).href;
