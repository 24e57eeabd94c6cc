// @ts-check
// <campanile-chat> for React. Before version 19, React sets neither properties nor listeners of custom elements.

"use client";

import { createElement, forwardRef, useEffect, useImperativeHandle, useRef, useState } from "react";
// @ts-expect-error Its types are a package of their own.
import { createPortal } from "react-dom";
import "./index.js";

export const Chat = forwardRef(function Chat(/** @type {any} */ props, ref) {
  const { onOpen, onUnread, onClosed, onToggle, onProblem, ...options } = props;
  const { getToken, client, words, renderCustom, children, ...attributes } = options;
  const element = useRef(/** @type {any} */ (null));
  useImperativeHandle(ref, () => element.current, []);
  useEffect(() => {
    Object.assign(element.current, { getToken, client, words });
  }, [getToken, client, words]);
  useEffect(() => {
    const end = new AbortController();
    const listeners = { open: onOpen, unread: onUnread, closed: onClosed, toggle: onToggle, problem: onProblem };
    for (const [name, listener] of Object.entries(listeners)) {
      const hear = (/** @type {CustomEvent} */ { detail }) => listener?.(detail);
      element.current.addEventListener(`campanile-${name}`, hear, { signal: end.signal });
    }
    return () => end.abort();
  }, [onOpen, onUnread, onClosed, onToggle, onProblem]);
  const portals = usePortals(element, renderCustom);
  return createElement("campanile-chat", { ...inHtml(attributes), ref: element }, children, portals);
});

/** React 18 would write `false` as a text. @param {any} props */
const inHtml = ({
  className,
  tokenUrl,
  linkUrl,
  pageUrl,
  featuresOn,
  featuresOff,
  pictureOrigins,
  launcher,
  visitor,
  expanded,
  askMail,
  ...rest
}) => ({
  class: className,
  "token-url": tokenUrl,
  "link-url": linkUrl,
  "page-url": pageUrl,
  "features-on": featuresOn,
  "features-off": featuresOff,
  "picture-origins": pictureOrigins,
  launcher: launcher || undefined,
  visitor: visitor || undefined,
  expanded: expanded || undefined,
  "ask-mail": askMail || undefined,
  ...rest,
});

let portalCount = 0;

/** Custom messages stay in the app's tree, with its state and contexts. @param {{ current: any }} element @param {(message: unknown) => unknown} [render] */
function usePortals(element, render) {
  const [shown, setShown] = useState(/** @type {{ message: unknown, node: Element, key: number }[]} */ ([]));
  useEffect(() => {
    /** @param {unknown} message @param {AbortSignal} signal */
    function place(message, signal) {
      if (!render?.(message)) return undefined;
      const one = { message, node: document.createElement("div"), key: ++portalCount };
      setShown((all) => [...all, one]);
      signal.addEventListener("abort", () => setShown((all) => all.filter((other) => other !== one)));
      return one.node;
    }
    element.current.renderCustom = render && place;
  }, [element, render]);
  return shown.map(({ message, node, key }) => createPortal(render?.(message), node, key));
}
