// @ts-check
// <campanile-chat> for React. Before version 19, React sets neither properties nor listeners of custom elements.

import { createElement, forwardRef, useEffect, useImperativeHandle, useRef } from "react";
import "./index.js";

export const Chat = forwardRef(function Chat(/** @type {any} */ props, ref) {
  const { getToken, client, tokenUrl, className, onOpen, onUnread, onClosed, ...attributes } = props;
  const element = useRef(/** @type {any} */ (null));
  useImperativeHandle(ref, () => element.current, []);
  useEffect(() => {
    Object.assign(element.current, { getToken, client });
  }, [getToken, client]);
  useEffect(() => {
    const end = new AbortController();
    for (const [name, listener] of Object.entries({ open: onOpen, unread: onUnread, closed: onClosed })) {
      const hear = (/** @type {CustomEvent} */ { detail }) => listener?.(detail);
      element.current.addEventListener(`campanile-${name}`, hear, { signal: end.signal });
    }
    return () => end.abort();
  }, [onOpen, onUnread, onClosed]);
  return createElement("campanile-chat", { ...attributes, "token-url": tokenUrl, class: className, ref: element });
});
