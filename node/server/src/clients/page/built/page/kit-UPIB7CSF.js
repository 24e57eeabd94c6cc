import{M as e}from"./chunk-2TGYW2KN.js";import"./chunk-ZJ6UJBPD.js";import"./chunk-OO5KWIBK.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
