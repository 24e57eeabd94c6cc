/**
 * To ignore one of these does harm: a message for some users would reach all, or a repeated one would arrive twice.
 * Other unknown names pass, because programs hand over objects of their own as options.
 */
const BINDING = /^(only_?to|expires_?in_?ms|burn|client_?msg_?id|later_?id|keep_?out|kinds)$/i;

/** @param {object} rest The options that a method did not take. */
export function refuseIgnored(rest) {
  const [name] = Object.entries(rest).find(([name, value]) => value && BINDING.test(name)) ?? [];
  if (!name) return;
  throw new TypeError(`${name}: there is no such option${name.includes("_") ? "; options are in camel case" : ""}`);
}

/** The service ignores fields of a frame that it does not know, such as `onlyTo`. @param {object} fields */
export function refuseCamelCase(fields) {
  for (const [name, value] of Object.entries(fields)) {
    const spelled = name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
    if (value && spelled !== name && BINDING.test(name))
      throw new TypeError(`${name}: fields of a message are in snake case, such as ${spelled}`);
  }
}
