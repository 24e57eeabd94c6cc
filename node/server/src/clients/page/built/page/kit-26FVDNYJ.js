import{U as e}from"./chunk-WJTECPZW.js";import"./chunk-667KZ6F2.js";import"./chunk-HYIF45QB.js";e.usualService=new URL("..",import.meta.url).href;
