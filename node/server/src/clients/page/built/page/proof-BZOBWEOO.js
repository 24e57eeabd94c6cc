import{a,b}from"./chunk-ZU7QCGG2.js";import"./chunk-WOT6VMZA.js";export{b as prove,a as solve};
