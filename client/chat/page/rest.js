// @ts-check
// The code that few visits need. It comes from the node that served the page, and the chat goes on at another one if that node dies.

export const loadRest = () =>
  Promise.all([
    import("#client/files.js"),
    import("#client/upload/upload.js"),
    import("#client/core/thread-views.js"),
    import("#client/logouts.js"),
    import("#client/moving.js"),
    import("#client/link-previews.js"),
    import("#client/proof.js"),
    import("#client/polling/fallback.js"),
    import("#client/device.js"),
    import("#client/calls/media.js"),
    import("../src/emoji/picker.js"),
    import("emoji-list"),
    import("../src/reading/colours.js"),
    import("../src/files/viewer.js"),
    import("../src/calls/window.js"),
    import("../src/login/index.js"),
  ]);
