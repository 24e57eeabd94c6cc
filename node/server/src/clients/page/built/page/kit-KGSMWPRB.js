import{I as e}from"./chunk-RTGMUO5D.js";import"./chunk-3FPUVNQL.js";import"./chunk-7C3VJCZN.js";import"./chunk-X4E7SAVP.js";e.usualService=new URL("..",import.meta.url).href;
