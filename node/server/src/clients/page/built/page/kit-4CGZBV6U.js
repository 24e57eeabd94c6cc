import{U as e}from"./chunk-47QP6JYR.js";import"./chunk-NUXCLORU.js";import"./chunk-HYIF45QB.js";e.usualService=new URL("..",import.meta.url).href;
