import{L as e}from"./chunk-MJUKKOW3.js";import"./chunk-6A3DMDE6.js";import"./chunk-DOMAAKO6.js";import"./chunk-WK6ZEXJO.js";e.usualService=new URL("..",import.meta.url).href;
