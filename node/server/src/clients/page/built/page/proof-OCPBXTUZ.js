import{a,b}from"./chunk-ZU7QCGG2.js";export{b as prove,a as solve};
