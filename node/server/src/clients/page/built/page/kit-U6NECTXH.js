import{U as e}from"./chunk-R4HMYGG2.js";import"./chunk-CY64EI3U.js";import"./chunk-HYIF45QB.js";import"./chunk-ZZNOV4Y7.js";e.usualService=new URL("..",import.meta.url).href;
