// What scripts/bundle.js makes for the sources.

declare module "*.css" {
  const text: string;
  export default text;
}

/** For each group one line an emoji: `sign|shortcodes|words`. */
declare module "emoji-list" {
  const groups: string[];
  export default groups;
}
