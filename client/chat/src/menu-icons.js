// @ts-check
// The drawings that the first paint does not need.

export const MENU_PATHS = {
  search: "M10.5 4a6.5 6.5 0 1 0 .01 0M15.5 15.5L20 20",
  bookmark: "M7 4h10v16l-5-4-5 4z",
  phone:
    "M5.5 4h3l1.7 4.3L8 10.2a11.5 11.5 0 0 0 5.8 5.8l1.9-2.2L20 15.5v3c0 .9-.7 1.5-1.6 1.5C10.7 19.5 4.5 13.3 4 5.6 4 4.7 4.6 4 5.5 4z",
  mail: "M3.5 6h17v12h-17zM3.5 7l8.5 6.5L20.5 7",
  folder: "M3.5 6h6l2 2.5h9V19h-17z",
  archive: "M3.5 5h17v4h-17zM5 9v10h14V9M10 13h4",
  hidden: "M3 12c4.5-8 13.5-8 18 0-4.5 8-13.5 8-18 0zM12 9.5a2.5 2.5 0 1 0 .01 0M5 4l14 16",
  delete: "M5 7h14M10 7V4h4v3M7 7l1 13h8l1-13",
  person: "M12 4a4 4 0 1 0 .01 0M4.5 20a7.5 5.5 0 0 1 15 0",
  link: "M10 8H7a4 4 0 0 0 0 8h3M14 8h3a4 4 0 0 1 0 8h-3M8.5 12h7",
  at: "M12 8.3a3.7 3.7 0 1 0 .01 0M15.7 8.5V13a2.4 2.4 0 0 0 4.8 0v-1a8.5 8.5 0 1 0-3.4 6.8",
  hash: "M10 4L8 20M16 4l-2 16M5 9h15M4 15h15",
  unread: "M12 6H4v13h15v-6M18.5 4a2.5 2.5 0 1 0 .01 0",
  answer: "M9 6L4 11l5 5M4 11h10a6 6 0 0 1 6 6v2",
  edit: "M4 20l1-4L16 5l3 3L8 19z",
  copy: "M9 9h11v11H9zM15 9V4H4v11h5",
  poll: "M6 19v-7M12 19V5M18 19v-10",
  play: "M8 5l11 7-11 7z",
  pause: "M8.5 6v12M15.5 6v12",
  "go-on": "M12 19V6M6 11l6-6 6 6",
  download: "M12 4v11M7 11l5 5 5-5M5 20h14",
  next: "M9 5l7 7-7 7",
  forward: "M15 6l5 5-5 5M20 11H10a6 6 0 0 0-6 6v2",
};
