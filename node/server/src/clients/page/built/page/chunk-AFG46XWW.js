function s(t){let[,c,e,n=""]=t.match(/^ws(s?):\/\/(?:[^/?#]*@)?([^/?#]*)(?:([^?#]*)\/v1\/connect)?/)??[];return`http${c}://${e}${n}`}export{s as a};
