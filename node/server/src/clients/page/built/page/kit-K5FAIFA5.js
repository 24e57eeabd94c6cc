import{M as e}from"./chunk-NCTCNL3I.js";import"./chunk-RNSYBUBB.js";import"./chunk-7TZ3MPJZ.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
