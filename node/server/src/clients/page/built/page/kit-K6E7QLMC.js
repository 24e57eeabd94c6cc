import{F as e}from"./chunk-HFT6ELF3.js";import"./chunk-TUUZPY4V.js";import"./chunk-24TPKR6P.js";import"./chunk-4SCEH22X.js";e.usualService=new URL("..",import.meta.url).href;
