import{U as e}from"./chunk-75DWRMX3.js";import"./chunk-6ISMSZEE.js";import"./chunk-HYIF45QB.js";e.usualService=new URL("..",import.meta.url).href;
