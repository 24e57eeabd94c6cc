import{N as e}from"./chunk-AWQ4QXLE.js";import"./chunk-GQO7BISZ.js";import"./chunk-OO5KWIBK.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
