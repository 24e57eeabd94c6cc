// A team's name and logo, its meetings, and what newcomers get.

import { ask, get, part } from "../api.js";
import { make, section } from "../dom.js";
import { deed, field, fillWhenOpened, fold, quoted } from "../forms.js";
import { groupOffers, groupPicker } from "../picker.js";
import { t } from "../words.js";

/** A data: URL of 24 KiB. */
const LOGO_CHARS = 32_768;

/** Draws a picture into a square, as large as the node accepts it. @param {File} file */
async function fitted(file) {
  const picture = await createImageBitmap(file).catch(() => {
    throw new Error(t("The logo has to be a PNG, JPEG or WebP."));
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

/** @param {string} app @param {any} team */
export function teamSettings(app, team) {
  const save = (/** @type {object} */ settings) => {
    const changes = Object.entries(settings).map(([name, value]) => ({ team: { [name]: value } }));
    return ask("PATCH", `/apps/${part(app)}`, { changes });
  };
  const common = { verb: t("Save"), done: t("Saved") };
  const logo = field(t("Logo"), { name: "logo", type: "file", accept: "image/png,image/jpeg,image/webp" });
  const looks = deed(
    {
      ...common,
      run: async ({ title, remove }, form) => {
        const file = logo.querySelector("input")?.files?.[0];
        await save({ title: title.trim(), ...(remove && { logo: "" }), ...(file && { logo: await fitted(file) }) });
        // The name is a setting and stays. What was to happen to the logo must not happen again.
        form.querySelector("[name=title]")?.setAttribute("value", title.trim());
      },
      empties: true,
      command: ({ title, logo: file }) =>
        `campanile app set ${app} --title ${quoted(title)}${file && ` --logo ${quoted(file)}`}`,
    },
    [
      make("p", null, t("Everybody who opens the chat page sees them, also before the login.")),
      field(t("Name of the chat"), { name: "title", value: team.title }),
      logo,
      team.logo_version && field(t("Remove the logo"), { name: "remove", type: "checkbox" }),
    ],
  );
  const meetings = deed(
    {
      ...common,
      run: ({ url }) => save({ meeting_url: url.trim() }),
      command: ({ url }) => `campanile app set ${app} --meeting-url ${quoted(url)}`,
    },
    [
      field(
        t("Address of a meeting"),
        { name: "url", value: team.meeting_url, placeholder: "https://meet.example.org/{room}" },
        t("Groups get a button that posts it with a random room. The link admits anybody who has it."),
      ),
    ],
  );
  const groups = groupPicker(app, t("Groups that people join at their first login"));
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
        t("Mail domains whose people may sign up"),
        { name: "domains", value: team.sign_up_domains.join(", "), placeholder: "example.org" },
        t("Everybody with a mailbox there can make an account. It needs a mail server."),
      ),
      groups.element,
    ],
  );
  const firstGroups = fold(t("Sign-up and first groups"), newcomers);
  // The saved groups need not be among the first that a search finds.
  fillWhenOpened(firstGroups, async () => {
    const read = (/** @type {string} */ id) =>
      get(`/apps/${part(app)}/groups/${id}`).catch((error) => {
        if (error.problem?.name !== "not_a_member") throw error;
        return [];
      });
    groups.tick(groupOffers((await Promise.all(team.welcome_groups.map(read))).flat()));
    newcomers.dispatchEvent(new Event("input"));
    await groups.load();
  });
  return section(t("The team"), fold(t("Name and logo"), looks), fold(t("Meetings"), meetings), firstGroups);
}
