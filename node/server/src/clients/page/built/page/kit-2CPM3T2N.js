import{O as e}from"./chunk-5QJPXRCQ.js";import"./chunk-5ES5WSCU.js";e.usualService=new URL("..",import.meta.url).href;
