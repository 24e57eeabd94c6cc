import{U as e}from"./chunk-TKAFIP2J.js";import"./chunk-BMY6ITKN.js";import"./chunk-HYIF45QB.js";e.usualService=new URL("..",import.meta.url).href;
