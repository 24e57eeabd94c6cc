import{I as e}from"./chunk-LGKEUBVT.js";import"./chunk-YVWJ74EV.js";import"./chunk-NHAFBFPC.js";import"./chunk-CNUFO2KJ.js";e.usualService=new URL("..",import.meta.url).href;
