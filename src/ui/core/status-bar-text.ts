import type { TopologySnapshot } from '../../core/model/snapshot';

/** In characters. The status bar cuts nothing off: a long item pushes others out. */
const MAX_TEXT_LENGTH = 60;

/** The lengths to which a topology's name is cut: always, because a small window hides the end of the item, and at need. */
const MAX_NAME_LENGTH = 24;
const MIN_NAME_LENGTH = 12;

const truncate = (words: string, length: number): string =>
  words.length > length ? `${words.slice(0, length - 1)}…` : words;

/**
 * Shortens a text about a topology so that it still says what is wrong. The topology's name gives way first: in the
 * names of its nodes, and then where it stands alone. The end of the text goes last.
 */
export function fitStatusText(fullText: string, { name, nodes }: TopologySnapshot): string {
  if (fullText.length <= MAX_TEXT_LENGTH && name.length <= MAX_NAME_LENGTH) return fullText;
  const withShortNodeNames = nodes
    .filter((node) => node.name.startsWith(`${name}-`) || node.name.startsWith(`${name}_`))
    .reduce((words, node) => words.replaceAll(node.name, node.name.slice(name.length + 1)), fullText);
  const withNameCutTo = (length: number): string =>
    withShortNodeNames.replaceAll(name, truncate(name, length));
  const usualText = withNameCutTo(MAX_NAME_LENGTH);
  if (usualText.length <= MAX_TEXT_LENGTH) return usualText;
  // A word that is cut could be read as another, such as a port, and a name says nothing without its state.
  return truncate(withNameCutTo(MIN_NAME_LENGTH), MAX_TEXT_LENGTH).replace(
    /(?<=.{40}) (?:\S+: )?[\w.:-]*…$/,
    ' …',
  );
}
