import{U as e}from"./chunk-FQRY7QZZ.js";import"./chunk-BDHTBCC2.js";import"./chunk-HYIF45QB.js";import"./chunk-ZZNOV4Y7.js";e.usualService=new URL("..",import.meta.url).href;
