// @ts-check
// Where imported history begins and ends.

/**
 * The ids of the first and the last message of each import. One that begins the conversation needs no line before it.
 * @param {{ items: readonly { type: string, id: string, imported?: boolean }[], hasLater: boolean }} messages
 */
export function importEdges({ items, hasLater }) {
  const all = items.filter(({ type }) => type === "message");
  /** @param {(index: number) => boolean} isEdge */
  const edges = (isEdge) => new Set(all.filter((one, index) => one.imported && isEdge(index)).map(({ id }) => id));
  return {
    first: edges((index) => index > 0 && !all[index - 1].imported),
    last: edges((index) => (all[index + 1] ? !all[index + 1].imported : !hasLater)),
  };
}
