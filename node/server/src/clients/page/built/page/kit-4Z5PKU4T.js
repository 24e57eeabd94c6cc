import{S as e}from"./chunk-BD246UGW.js";import"./chunk-P5BRNVX4.js";e.usualService=new URL("..",import.meta.url).href;
