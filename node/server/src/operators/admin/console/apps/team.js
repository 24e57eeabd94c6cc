// A team's name and logo, its notifications and meetings, and what newcomers get.

import { ask, get, part } from "../api.js";
import { dialogButton, labelled } from "../dialog.js";
import { make, section, setting } from "../dom.js";
import { deed, field, fillWhenOpened, quoted } from "../forms.js";
import { groupOffers, groupPicker } from "../picker.js";
import { counted, listed, t } from "../words.js";

/** A data: URL of 24 KiB. */
const LOGO_CHARS = 32_768;
/** The carrier of notifications to browsers. */
const WEB = "web";

/** Draws a picture into a square, as large as the node accepts it. @param {File} file */
async function fitted(file) {
  const picture = await createImageBitmap(file).catch(() => {
    throw new Error(t("The logo must be a PNG, JPEG or WebP image."));
  });
  let url = "";
  for (const side of [512, 256, 192, 144, 96, 64]) {
    const canvas = make("canvas", { width: side, height: side });
    const scale = side / Math.max(picture.width, picture.height);
    const [width, height] = [picture.width * scale, picture.height * scale];
    const context = canvas.getContext("2d");
    // Dark letters on no ground would vanish in the dark theme.
    if (context) Object.assign(context, { fillStyle: "white" }).fillRect(0, 0, side, side);
    context?.drawImage(picture, (side - width) / 2, (side - height) / 2, width, height);
    url = canvas.toDataURL("image/png");
    if (url.length <= LOGO_CHARS) break;
  }
  return url;
}

/** After a restore, Web Push is off on purpose, and counts as set up. @param {any} push */
export const hasWebPush = (push) => [...push.carriers, ...(push.off?.carriers ?? [])].includes(WEB);

/** @param {string} contact */
const contactUrl = (contact) => (/^(mailto:|https:)/.test(contact) ? contact : `mailto:${contact}`);

/** @param {string} app @param {string} contact */
export const enableWebPush = (app, contact) =>
  ask("PUT", `/apps/${part(app)}/push`, { carrier: WEB, contact: contactUrl(contact) });

/** @param {string} app @param {any} push @param {() => Promise<void>} redraw */
function notifications(app, push, redraw) {
  const isSetUp = hasWebPush(push);
  const about = t(
    "Notifies people while the chat is closed, through the browser vendors' push services. The nodes must be able to reach them.",
  );
  return deed(
    {
      verb: isSetUp ? t("Save") : t("Enable push notifications"),
      run: async ({ contact, texts }) => {
        await ask("POST", `/apps/${part(app)}/push/texts`, { on: Boolean(texts) });
        if (!isSetUp) await enableWebPush(app, contact.trim());
      },
      command: ({ contact, texts }) =>
        `${isSetUp ? "" : `campanile push web ${app} --contact ${quoted(contactUrl(contact.trim() || "ADDRESS"))} && `}campanile push texts ${app} ${texts ? "on" : "off"}`,
      done: isSetUp ? t("Saved") : t("Push notifications are enabled. Each person turns them on in the chat."),
    },
    [
      make("p", null, about),
      !isSetUp &&
        field(
          t("Contact email"),
          { name: "contact", required: true, inputMode: "email", pattern: "\\s*(\\S+@\\S+|https://\\S+)\\s*" },
          t("The push services use it to report problems."),
        ),
      field(
        t("Show message previews"),
        { name: "texts", type: "checkbox", checked: push.texts },
        t(
          "Previews are encrypted in transit, but anyone who sees the screen can read them. Without them, notifications only announce a new message.",
        ),
      ),
    ],
    redraw,
  );
}

/** @param {string} app @param {() => Promise<void>} redraw */
const disablePush = (app, redraw) =>
  deed(
    {
      verb: t("Disable push notifications"),
      plain: true,
      run: () => ask("DELETE", `/apps/${part(app)}/push/${WEB}`),
      command: () => `campanile push remove ${app} ${WEB}`,
      done: t("Saved"),
    },
    [make("p", null, t("If you enable them again, people may have to turn them on again in the chat."))],
    redraw,
  );

/** The groups for newcomers, except those that are gone. @param {string} app @param {any} team @returns {Promise<any[]>} */
export async function welcomeGroups(app, team) {
  const read = (/** @type {string} */ id) =>
    get(`/apps/${part(app)}/groups/${id}`).catch((error) => {
      if (error.problem?.name !== "not_a_member") throw error;
      return [];
    });
  return (await Promise.all(team.welcome_groups.map(read))).flat().filter(({ dissolved }) => !dissolved);
}

/** @param {string} app @param {any} team @param {any} push @param {() => Promise<void>} redraw */
export function teamSettings(app, team, push, redraw) {
  const save = (/** @type {object} */ settings) => {
    const changes = Object.entries(settings).map(([name, value]) => ({ team: { [name]: value } }));
    return ask("PATCH", `/apps/${part(app)}`, { changes });
  };
  const common = { verb: t("Save"), done: t("Saved") };
  const logo = field(t("Logo"), { name: "logo", type: "file", accept: "image/png,image/jpeg,image/webp" });
  const looks = deed(
    {
      ...common,
      run: async ({ title, remove }) => {
        const file = logo.querySelector("input")?.files?.[0];
        await save({ title: title.trim(), ...(remove && { logo: "" }), ...(file && { logo: await fitted(file) }) });
      },
      command: ({ title, logo: file }) =>
        `campanile app set ${app} --title ${quoted(title)}${file && ` --logo ${quoted(file)}`}`,
    },
    [
      make("p", null, t("Anyone who opens the chat page sees these, even before logging in.")),
      field(t("Team name"), { name: "title", value: team.title }),
      logo,
      team.logo_version && field(t("Remove logo"), { name: "remove", type: "checkbox" }),
    ],
    redraw,
  );
  const meetings = deed(
    {
      ...common,
      run: ({ url }) => save({ meeting_url: url.trim() }),
      command: ({ url }) => `campanile app set ${app} --meeting-url ${quoted(url)}`,
    },
    [
      field(
        t("Meeting URL"),
        { name: "url", value: team.meeting_url, placeholder: "https://meet.example.org/{room}" },
        t("Groups get a button that posts this link with a random room name. Anyone with the link can join."),
      ),
    ],
    redraw,
  );
  const groups = groupPicker(app, t("Default groups for new people (except guests)"));
  const newcomers = deed(
    {
      ...common,
      run: ({ domains }) =>
        save({ sign_up_domains: domains.split(/[\s,;]+/).filter(Boolean), welcome_groups: groups.ids() }),
      command: ({ domains }) =>
        `campanile app set ${app} --sign-up-domains ${quoted(domains)} ${(groups.ids().length ? groups.ids() : [""]).map((id) => `--welcome-group ${quoted(id)}`).join(" ")}`,
    },
    [
      field(
        t("Email domains that can sign up"),
        { name: "domains", value: team.sign_up_domains.join(", "), placeholder: "example.org" },
        t("Anyone with an email at these domains can create an account without an invitation. Requires a mail server."),
      ),
      groups.element,
    ],
    redraw,
  );
  const firstGroups = dialogButton(t("Sign-up and default groups"), newcomers);
  // The saved groups need not be among the first that a search finds.
  fillWhenOpened(firstGroups, async () => {
    groups.tick(groupOffers(await welcomeGroups(app, team)));
    await groups.load();
  });
  /** @param {string} value @param {HTMLElement} action */
  const line = (value, action) => setting(action.firstChild?.textContent ?? "", value, labelled(t("Change"), action));
  const signUp = [
    listed(team.sign_up_domains) || t("By invitation only"),
    counted(team.welcome_groups.length, "{n} default group", "{n} default groups"),
  ];
  const isOn = push.carriers.includes(WEB);
  return section(
    t("Team"),
    line(team.title || t("Not set"), dialogButton(t("Name and logo"), looks)),
    line(signUp.join(" · "), firstGroups),
    line(
      isOn ? t("On") : t("Off"),
      dialogButton(t("Push notifications"), notifications(app, push, redraw), isOn && disablePush(app, redraw)),
    ),
    line(team.meeting_url || t("Not set"), dialogButton(t("Video meetings"), meetings)),
  );
}
