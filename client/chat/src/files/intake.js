// How files come to the field: by the paper clip, dropped onto the conversation, or pasted.

import { make, set, tell } from "../dom.js";
import { t } from "../language.js";
import { bringsFiles } from "./about.js";

/** `take(files)` gets them. `isHere(event)` tells whether a drop or a paste is meant for the open conversation. */
export function makeIntake({ button, cover, isHere, take, signal }) {
  const input = make("input", { type: "file", multiple: true, tabIndex: -1, "aria-hidden": "true", hidden: true });
  button.after(input);
  button.addEventListener("click", () => input.click());
  input.addEventListener("change", () => {
    take([...input.files]);
    // The same file may be chosen once more.
    input.value = "";
  });

  /** A folder looks like a file that cannot be read. */
  function withoutFolders({ items, files }) {
    const isFolder = [...items]
      .filter((item) => item.kind === "file")
      .map((item) => item.webkitGetAsEntry?.()?.isDirectory);
    if (isFolder.includes(true)) tell(t("A folder cannot be sent. Choose the files in it."));
    return [...files].filter((_, place) => !isFolder[place]);
  }

  const brings = (event) => event.dataTransfer?.types.includes("Files") && isHere(event);
  const on = (name, act) => document.addEventListener(name, act, { signal });
  let leaving;
  on("dragover", (event) => {
    if (!brings(event)) return;
    event.preventDefault();
    event.dataTransfer.dropEffect = "copy";
    set(cover, "hidden", false);
    // It comes again and again while something is held here, and there is no sure sign of its end.
    clearTimeout(leaving);
    leaving = setTimeout(() => set(cover, "hidden", true), 600);
  });
  on("drop", (event) => {
    if (!brings(event)) return;
    event.preventDefault();
    set(cover, "hidden", true);
    take(withoutFolders(event.dataTransfer));
  });
  on("paste", (event) => {
    const { types, files } = event.clipboardData;
    if (!isHere(event) || !bringsFiles(types) || !files.length) return;
    event.preventDefault();
    take([...files]);
  });
}
