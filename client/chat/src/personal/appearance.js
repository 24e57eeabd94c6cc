// @ts-check
// The choice of theme and language.

import { select } from "../dialogs/access.js";
import { make, tell } from "../dom.js";
import { bestLanguage, direction, language, setLanguage, t } from "../language.js";
import { refusal } from "../words.js";
import { appearance, applyTheme } from "./theme.js";

/** Each in its own words, so that its readers find it from any other. */
const NAMES = { de: "Deutsch", en: "English", es: "Español", fr: "Français", ar: "العربية", zh: "中文" };

/** @param {HTMLElement} element the chat, which draws itself anew in another language. A reload would end a login that does not last. */
export function appearanceFields(element) {
  const themes = select({ "": t("Automatic"), light: t("Light"), dark: t("Dark") }, appearance.get("theme"));
  themes.onchange = () => {
    appearance.set("theme", themes.value);
    applyTheme(themes.value);
  };
  const languages = select({ "": t("Automatic"), ...NAMES }, appearance.get("language"));
  for (const option of languages.options) option.lang = option.value || language;
  languages.id = "language";
  languages.onchange = async () => {
    const before = language;
    const chosen = languages.value;
    const wanted = bestLanguage([chosen, ...navigator.languages]);
    await setLanguage(wanted);
    if (chosen !== languages.value) return;
    if (language !== wanted) {
      await setLanguage(before);
      languages.value = appearance.get("language") ?? "";
      return tell(refusal({ name: "reload_needed" }));
    }
    appearance.set("language", chosen);
    wasChosen = language !== before;
    Object.assign(document.documentElement, { lang: language, dir: direction() });
    element.lang = language;
  };
  const fields = [make("label", {}, t("Language"), languages), make("label", {}, t("Theme"), themes)];
  return make("div", { className: "side-by-side" }, fields);
}

let wasChosen = false;

/** In the chat that was drawn anew, the user is back at the choice. @param {HTMLElement} dialog @param {() => Promise<void>} showOwn */
export async function returnToLanguage(dialog, showOwn) {
  if (!wasChosen) return;
  wasChosen = false;
  await showOwn();
  /** @type {HTMLElement | null} */ (dialog.querySelector("#language"))?.focus();
}
