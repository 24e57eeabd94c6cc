//! TypeScript checks a file of `client/chat` only if the file asks for it.

use tidy::{files, read, workspace};

use crate::report;

/// Files that were written without types. Add none.
const UNTYPED: &str = "
    page/early.js page/entry.js page/login.js src/account.js src/alerts.js src/app.js src/compose.js
    src/connection.js src/consent.js src/conversation.js src/dialogs/asks.js src/dialogs/details.js
    src/dialogs/dialogs.js src/dialogs/find-people.js src/dom.js src/files/about.js
    src/files/attachments.js src/files/intake.js src/files/pictures.js src/files/player.js src/files/recorder.js
    src/files/save.js src/files/tray.js src/files/viewer.js src/finder.js src/forms.js src/head.js src/language.js
    src/languages/ar.js src/languages/de.js src/languages/en.js src/languages/es.js src/languages/fr.js
    src/languages/zh.js src/list.js src/menu.js src/message.js src/scrolling.js src/suggestions.js
    src/time.js src/unusual.js src/words.js
";

#[test]
fn files_of_the_chat_have_their_types_checked() {
    // These are the folders of client/chat/tsconfig.json.
    let paths = ["page", "scripts", "src"].iter().flat_map(|name| files(&workspace().join("client/chat").join(name)));
    let unchecked: Vec<String> =
        paths.filter(|path| path.ends_with(".js") && !read(path).starts_with("// @ts-check\n")).collect();
    let listed: Vec<String> = UNTYPED.split_whitespace().map(|name| format!("client/chat/{name}")).collect();
    let new = unchecked.iter().filter(|path| !listed.contains(path));
    report("begin these files with the line `// @ts-check`", new.cloned().collect());
    report("take these off the list UNTYPED", listed.into_iter().filter(|path| !unchecked.contains(path)).collect());
}
