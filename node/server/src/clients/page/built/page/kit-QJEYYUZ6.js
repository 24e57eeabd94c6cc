import{U as e}from"./chunk-MSVZDZZH.js";import"./chunk-IQD2W47A.js";import"./chunk-HYIF45QB.js";e.usualService=new URL("..",import.meta.url).href;
