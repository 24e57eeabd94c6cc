import{U as e}from"./chunk-OUBFNYLJ.js";import"./chunk-4577Z64H.js";import"./chunk-HYIF45QB.js";e.usualService=new URL("..",import.meta.url).href;
