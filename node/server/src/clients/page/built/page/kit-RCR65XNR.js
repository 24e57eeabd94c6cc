import{U as e}from"./chunk-BPZRVOG4.js";import"./chunk-EWUNRUUJ.js";import"./chunk-HYIF45QB.js";e.usualService=new URL("..",import.meta.url).href;
