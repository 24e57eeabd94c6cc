// @ts-check
// The question after the password: a one-time code, a passkey or a recovery code.

import { passkeyProof } from "@campanile/client";
import { make } from "../dom.js";
import { form, idField } from "../forms.js";
import { t } from "../language.js";
import { inFull } from "../time.js";

/** @import { FactorOffer, FactorProof } from "@campanile/client" */
/** @typedef {"code" | "passkey" | "recovery"} Way */

const ONE_TIME_CODE = /^\d{6}$/;

/** Without blanks, and with the digits of Arabic, Persian and Chinese keyboards as ASCII. @param {string} text */
export const plainCode = (text) =>
  text
    .normalize("NFKC")
    .replace(/[\u0660-\u0669\u06f0-\u06f9]/g, (digit) => `${digit.charCodeAt(0) % 16}`)
    .replace(/\s/g, "");

/** @param {FactorProof} proof */
export const isRecoveryCode = (proof) => "code" in proof && !ONE_TIME_CODE.test(proof.code);

/** Password managers and phones fill it in by its `autocomplete`. @param {object} [more] @returns {HTMLInputElement} */
export const codeField = (more) =>
  make("input", {
    ...idField,
    name: "code",
    className: "code",
    dir: "ltr",
    required: true,
    maxLength: 64,
    inputMode: "numeric",
    autocomplete: "one-time-code",
    ...more,
  });

/** Throws a sentence for what the browser says about a passkey. @param {any} error @returns {never} */
export function passkeyRefused(error) {
  if (error.name === "InvalidStateError") throw { sentence: t("This device has a passkey for your account already.") };
  throw { sentence: t("The passkey did not work. It was cancelled, or this browser cannot use passkeys here.") };
}

/** @param {any} error with a `factor` @param {Way} way */
function factorRefusal(error, way) {
  if (error.name === "factor_locked") {
    const time = inFull(Date.now() + (error.retryAfter ?? error.retry_after_ms ?? 0));
    return t("Too many codes were wrong. Use a recovery code, or wait until {time}.", { time });
  }
  return way === "passkey" ? t("This passkey was not accepted.") : t("This code is wrong, or it was used already.");
}

/** @type {Record<string, string>} */
const INSTEAD = {
  code: "Use the authenticator app instead",
  passkey: "Use a passkey instead",
  recovery: "Use a recovery code instead",
};

/**
 * Asks until `submit` succeeds. Put the node into the page, then call `focus`.
 * @param {FactorOffer} first @param {(proof: FactorProof) => Promise<unknown>} submit
 */
export function factorStep(first, submit) {
  let offer = first;
  const node = make("div", { className: "factor-step" });
  const ways = /** @type {Way[]} */ (Object.keys(INSTEAD)).filter((way) => offer[way]);
  const focus = () => node.querySelector("input, button").focus();

  /** @param {FactorProof} proof @param {Way} way */
  async function attempt(proof, way) {
    try {
      await submit(proof);
    } catch (/** @type {any} */ error) {
      focus();
      node.querySelector("input")?.select();
      if (!error.factor) throw error;
      // A passkey's challenge works once.
      offer = error.factor;
      throw { sentence: factorRefusal(error, way) };
    }
  }

  function passkeyForm() {
    const act = async () => {
      const request = /** @type {NonNullable<FactorOffer["passkey"]>} */ (offer.passkey);
      await attempt(await passkeyProof(request).catch(passkeyRefused), "passkey");
    };
    return form(act, t("Use the passkey"), make("p", {}, t("Confirm that it is you with your passkey.")));
  }

  /** @param {Way} way */
  function codeForm(way) {
    const isApp = way === "code";
    const field = codeField(isApp ? {} : { inputMode: "text", autocomplete: "off" });
    const hint = t(
      isApp
        ? "Enter the 6 digits that your authenticator app shows."
        : "Enter one of the codes that you saved. If you have none, ask the people who run this chat.",
    );
    const element = form(
      () => attempt({ code: plainCode(field.value) }, way),
      t("Confirm"),
      make("p", {}, hint),
      make("label", {}, t(isApp ? "Code" : "Recovery code"), field),
    );
    if (isApp) field.oninput = () => ONE_TIME_CODE.test(plainCode(field.value)) && element.requestSubmit();
    return element;
  }

  /** @param {Way} way */
  function draw(way) {
    const turn = (/** @type {Way} */ next) => {
      draw(next);
      focus();
      if (next === "passkey") node.querySelector("form").requestSubmit();
    };
    const others = ways
      .filter((other) => other !== way)
      .map((other) =>
        make("button", { className: "link", type: "button", onclick: () => turn(other) }, t(INSTEAD[other])),
      );
    node.replaceChildren(
      way === "passkey" ? passkeyForm() : codeForm(way),
      make("div", { className: "other-ways" }, others),
    );
  }

  draw(ways[0] ?? "recovery");
  return { node, focus };
}
