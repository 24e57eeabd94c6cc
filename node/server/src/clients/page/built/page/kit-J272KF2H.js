import{M as e}from"./chunk-DAZ3SX3A.js";import"./chunk-ER54BFMQ.js";import"./chunk-RTROQ4VB.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
