import{O as e}from"./chunk-IPKEAC7O.js";import"./chunk-4BKNQU6Q.js";e.usualService=new URL("..",import.meta.url).href;
