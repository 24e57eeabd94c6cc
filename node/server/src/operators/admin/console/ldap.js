// Staff sign in with the name and the password of their LDAP directory.

import { ask, begin, get } from "./api.js";
import { make } from "./dom.js";
import { deed, field } from "./forms.js";
import { t } from "./words.js";

/** @param {Record<string, string>} values */
async function signIn({ user, password }) {
  const { token } = await ask("POST", "/login/ldap", { user, password });
  await begin(token);
}

/** The form appears when the node has named a directory. @param {() => Promise<void>} then */
export function directoryForm(then) {
  const shown = make("div", { id: "directory" });
  const draw = (/** @type {{ directory: string | null }} */ { directory }) => {
    if (!directory) return;
    const fields = [
      field(t("Username"), { name: "user", required: true, autocomplete: "username", autocapitalize: "none" }),
      field(t("Password"), {
        name: "password",
        type: "password",
        required: true,
        autocomplete: "current-password",
      }),
    ];
    shown.append(deed({ verb: t("Log in with {name}", { name: directory }), run: signIn }, fields, then));
  };
  // Signing in with a token works without it.
  get("/login/ldap").then(draw, () => {});
  return shown;
}
