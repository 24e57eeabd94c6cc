// @ts-check
// Secrets that are shown only once: the key for the authenticator app, and the recovery codes.

import { make, tell } from "../dom.js";
import { t } from "../language.js";

/** Pages without HTTPS have no clipboard. @param {string} text @param {string} label @param {string} className */
function copyButton(text, label, className) {
  const onclick = () =>
    navigator.clipboard.writeText(text).then(
      () => tell(t("Copied.")),
      () => tell(t("Something went wrong. Try again.")),
    );
  return navigator.clipboard && make("button", { className, type: "button", onclick }, label);
}

/** @param {{ secret: string, uri: string, qr: string }} setup */
export function appKey({ secret, uri, qr }) {
  const inApp = uri.startsWith("otpauth://") && make("a", { href: uri }, t("Open in the app"));
  return make(
    "div",
    { className: "scan" },
    make("img", { src: qr, alt: t("QR code for the authenticator app") }),
    make("small", {}, t("Or type this key into the app:")),
    make("code", { dir: "ltr", translate: false }, secret.replace(/.{4}(?=.)/g, "$& ")),
    make("div", { className: "buttons" }, copyButton(secret, t("Copy the key"), "link"), inApp),
  );
}

/** @param {string[]} codes @param {string} user */
export function recoveryCodes(codes, user) {
  const text = `${codes.join("\n")}\n`;
  function download() {
    const file = new Blob([`${t("Recovery codes")}: ${user}, ${location.host}\n\n${text}`], { type: "text/plain" });
    const href = URL.createObjectURL(file);
    make("a", { href, download: "recovery-codes.txt" }).click();
    URL.revokeObjectURL(href);
  }
  const save = make("button", { className: "quiet", type: "button", onclick: download }, t("Download"));
  return [
    make(
      "p",
      {},
      t("If you lose your phone or passkey, each of these codes lets you in once. They are not shown again."),
    ),
    make(
      "div",
      { className: "recovery-codes", dir: "ltr", translate: false },
      codes.map((code) => make("code", {}, code)),
    ),
    make("div", { className: "buttons" }, copyButton(text, t("Copy the codes"), "quiet"), save),
  ];
}
