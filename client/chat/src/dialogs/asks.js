// What the page asks after a login: out of the way, one thing at a time. Who does not answer chats on as before.

import { agree, consentForm, needsAnswer, policyLink } from "../consent.js";
import { make } from "../dom.js";
import { answerLine, run } from "../forms.js";
import { t } from "../language.js";
import { unusualActs } from "../unusual.js";
import { myDataLink, show } from "./dialogs.js";

/** `box` is below the list of conversations. */
export async function ask(client, account, { box, dialog, showFactors }) {
  if (account.usedRecoveryCode) return showIn(box, aboutNewPhone(box, showFactors));
  const answers = [unusualActs(client), client.request({ type: "get_consent" })];
  const [unusual, consent] = await Promise.all(answers.map((answer) => answer.catch(() => undefined)));
  if (account.service && unusual?.questions.length) showIn(box, aboutLogins(client, account));
  else if (consent && needsAnswer(consent)) showIn(box, aboutConsent(client, consent, { box, dialog }));
}

function showIn(box, contents) {
  box.replaceChildren(...contents);
  box.hidden = false;
}

function aboutNewPhone(box, showFactors) {
  const answer = (className, label, act) => {
    const onclick = () => {
      box.hidden = true;
      act?.();
    };
    return make("button", { className, type: "button", onclick }, label);
  };
  const setUp = answer("main", t("Set up a new phone"), () => showFactors(true));
  return [
    make("h2", {}, t("You used a recovery code")),
    make("p", {}, t("If your phone is lost, set up a new one now. The codes of the old one then stop working.")),
    make("div", { className: "buttons" }, setUp, answer("quiet", t("Not now"))),
  ];
}

/** The answers, and what follows from them, are on the page for one's own data. */
function aboutLogins(client, account) {
  return [
    make("h2", {}, t("Was it you?")),
    make("p", {}, t("Something unusual happened in your account.")),
    make(
      "div",
      { className: "buttons" },
      make(
        "a",
        { className: "main", ...myDataLink(client, account), target: "_blank", rel: "noopener" },
        t("Look at it"),
      ),
    ),
  ];
}

function aboutConsent(client, consent, { box, dialog }) {
  const line = answerLine();
  const end = () => {
    box.hidden = true;
  };
  const refuse = make("button", { className: "quiet", type: "button" }, t("No, thanks"));
  refuse.onclick = () => run(refuse, line, () => agree(client, consent.policy, []).then(end));
  const saved = () => {
    dialog.close();
    end();
  };
  const choose = make("button", { className: "quiet", type: "button" }, t("Choose"));
  choose.onclick = () =>
    show(
      dialog,
      t("What may be collected"),
      make("p", {}, t("Only your account and your logins are always recorded. Everything else is up to you.")),
      make("p", {}, policyLink(consent.policy)),
      consentForm(client, consent, t("Save"), saved),
    );
  return [
    make("h2", {}, t("Your privacy")),
    make("p", {}, t("May this app collect a little more than it needs? If you say no, nothing else changes.")),
    make("div", { className: "buttons" }, refuse, choose, policyLink(consent.policy)),
    ...line.nodes,
  ];
}
