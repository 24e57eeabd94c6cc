import{F as e}from"./chunk-PR5OQXU4.js";import"./chunk-OP75X65L.js";import"./chunk-KXSGAA43.js";import"./chunk-MU2GVOI2.js";e.usualService=new URL("..",import.meta.url).href;
