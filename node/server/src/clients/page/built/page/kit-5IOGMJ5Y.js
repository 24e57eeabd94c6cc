import{R as e}from"./chunk-46KOCG46.js";import"./chunk-IDBVGIAR.js";e.usualService=new URL("..",import.meta.url).href;
