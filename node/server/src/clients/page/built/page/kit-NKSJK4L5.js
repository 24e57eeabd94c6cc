import{O as e}from"./chunk-VKTAZ543.js";import"./chunk-5HXTJDKT.js";e.usualService=new URL("..",import.meta.url).href;
