// A staff member signs in with a token, for a while.

import { begin, decodePart } from "./api.js";
import { make } from "./dom.js";
import { command, deed, field, fold } from "./forms.js";
import { directoryForm } from "./ldap.js";
import { providerButtons, returnFromProvider } from "./providers.js";
import { t } from "./words.js";

/** A link may bring the token: `#token=…`. It does not stay in the browser's history. */
export async function signInByLink() {
  await returnFromProvider();
  const token = /^#token=(.+)$/.exec(location.hash)?.[1];
  if (!token) return;
  history.replaceState(null, "", "#/");
  await begin(decodePart(token));
}

/** @param {() => Promise<void>} then */
export function signIn(then) {
  const token = field(t("Token"), {
    name: "token",
    type: "password",
    required: true,
    autocomplete: "current-password",
  });
  const form = deed({ verb: t("Log in"), run: ({ token }) => begin(token) }, [token], then);
  const card = make(
    "div",
    { className: "card" },
    make("h1", null, t("Campanile console")),
    providerButtons(),
    directoryForm(then),
    form,
    fold(
      t("No token yet?"),
      make("p", null, t("Ask whoever has the root account to create one:")),
      command("campanile staff add YOUR-NAME --role security"),
      make("p", null, t("The root token is in the file set by [admin] token_file.")),
    ),
  );
  return make("div", { id: "sign-in" }, card);
}
