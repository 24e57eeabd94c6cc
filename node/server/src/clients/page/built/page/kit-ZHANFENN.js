import{U as e}from"./chunk-BXYH4ISD.js";import"./chunk-TTJWUA6F.js";import"./chunk-HYIF45QB.js";e.usualService=new URL("..",import.meta.url).href;
