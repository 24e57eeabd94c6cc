import{M as e}from"./chunk-DH6D7MEP.js";import"./chunk-MGKSB3IQ.js";import"./chunk-RTROQ4VB.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
