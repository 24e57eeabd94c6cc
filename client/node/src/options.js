/**
 * An option that is ignored does harm: a message for some users would reach all, and a repeated one would arrive twice.
 * @param {object} rest The options that a method did not take.
 */
export function refuseUnknown(rest) {
  const [name] = Object.entries(rest).find(([, value]) => value !== undefined) ?? [];
  if (!name) return;
  throw new TypeError(`${name}: there is no such option${name.includes("_") ? "; options are in camel case" : ""}`);
}

/** The service ignores fields of a frame that it does not know, such as `onlyTo`. @param {object} fields */
export function refuseCamelCase(fields) {
  for (const name of Object.keys(fields)) {
    const spelled = name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
    if (spelled !== name) throw new TypeError(`${name}: fields of a message are in snake case, such as ${spelled}`);
  }
}
