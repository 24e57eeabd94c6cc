import{L as e}from"./chunk-IPBZW77U.js";import"./chunk-A7U6GQOC.js";import"./chunk-7ZD4HDGF.js";import"./chunk-CCYVE5JP.js";e.usualService=new URL("..",import.meta.url).href;
