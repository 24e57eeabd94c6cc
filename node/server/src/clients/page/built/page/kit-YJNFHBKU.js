import{U as e}from"./chunk-UDPCWY4Q.js";import"./chunk-JLQN3GXP.js";import"./chunk-HYIF45QB.js";e.usualService=new URL("..",import.meta.url).href;
