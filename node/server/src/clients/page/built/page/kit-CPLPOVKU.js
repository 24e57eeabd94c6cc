import{L as e}from"./chunk-HFK7V72Q.js";import"./chunk-5EMQXEAA.js";import"./chunk-DSG4R5RJ.js";import"./chunk-42TXZRMG.js";e.usualService=new URL("..",import.meta.url).href;
