import{F as e}from"./chunk-HDEO6MQT.js";import"./chunk-3QEWWVPC.js";import"./chunk-NRX57EQJ.js";import"./chunk-4RO42ZU2.js";e.usualService=new URL("..",import.meta.url).href;
