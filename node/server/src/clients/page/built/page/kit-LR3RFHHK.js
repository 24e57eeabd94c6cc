import{O as e}from"./chunk-NKL4FCAF.js";import"./chunk-JISFR62F.js";e.usualService=new URL("..",import.meta.url).href;
