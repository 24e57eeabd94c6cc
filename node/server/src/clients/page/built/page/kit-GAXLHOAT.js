import{I as e}from"./chunk-PUQWWXWU.js";import"./chunk-OJTCX6K3.js";import"./chunk-6WMYDW4J.js";import"./chunk-Y6NNU3ON.js";e.usualService=new URL("..",import.meta.url).href;
