/**
 * The invisible characters in the layout of a YAML file: in its indentation, its keys and its punctuation. Compose rejects
 * such a file. No parser can find them, because they are what keeps it from telling keys from values.
 */
import {
  hasInvisibleChar,
  INVISIBLE_CHARS,
  type StrayInvisibleChar,
  strayCharsIn,
  visibleTextOf,
} from './invisible';

const BLANK_CLASS = `[ \\t${INVISIBLE_CHARS}]`;
const INDENT_AND_DASHES_PATTERN = new RegExp(`^${BLANK_CLASS}*(?:-${BLANK_CLASS}+)*`);
const KEY_PATTERN = new RegExp(
  `^([\\w./<${INVISIBLE_CHARS}-]+ *|"[^"]*"|'[^']*'):(?:$|[ \\t]|[${INVISIBLE_CHARS}]+)`,
);
const LEADING_BLANKS_PATTERN = new RegExp(`^${BLANK_CLASS}*`);
const QUOTED_STRING = String.raw`"(?:[^"\\]|\\.)*"|'(?:[^']|'')*'`;
const SELF_DELIMITED_TOKEN_PATTERN = new RegExp(`^(?:${QUOTED_STRING}|[|>][-+\\d]*|[&*][\\w-]+)`);
const FLOW_TOKEN_PATTERN = new RegExp(`${QUOTED_STRING}|${BLANK_CLASS}#.*|([${INVISIBLE_CHARS}]+)`, 'g');

/** In a list, any other word before a colon may be the beginning of a text. */
const KEY_IN_LIST = /^(?:type|source|target|published|subnet|gateway|path)$/;

/** The keys below these are the user's own, so Compose takes any character in them. */
const FREE_FORM_KEY_PATTERN = /^(?:environment|labels|annotations|args)$/;

/** Compose looks up the names that these keys list. */
const REFERENCE_KEY_PATTERN = /^(?:depends_on|networks)$/;

export function strayCharsInYamlLayout(content: string): StrayInvisibleChar[] {
  if (!hasInvisibleChar(content)) return [];
  const strayChars: StrayInvisibleChar[] = [];
  const parents: { readonly column: number; readonly key: string }[] = [];
  /** Lines that are indented further than this continue a value. */
  let scalarParentIndent = Number.POSITIVE_INFINITY;
  for (const { 0: line, index } of content.matchAll(/[^\r\n]+/g)) {
    let visibleEnd = index + line.length;
    while (visibleEnd > index && visibleTextOf(content.charAt(visibleEnd - 1)).trim() === '') visibleEnd--;
    const addStrayChars = (from: number, length: number): void => {
      for (const strayChar of strayCharsIn(line.slice(from, from + length), index + from))
        strayChars.push(strayChar.start < visibleEnd ? strayChar : { ...strayChar, newText: '' });
    };
    const indent = LEADING_BLANKS_PATTERN.exec(line)?.[0] ?? '';
    if (line.search(/[^ ]|$/) > scalarParentIndent) continue;
    if (visibleTextOf(indent).length > scalarParentIndent || /^(?:#|$)/.test(line.slice(indent.length))) {
      addStrayChars(0, indent.length);
      continue;
    }
    const linePrefix = INDENT_AND_DASHES_PATTERN.exec(line)?.[0] ?? '';
    const isItem = linePrefix !== indent;
    const [rawKey = '', name = ''] = KEY_PATTERN.exec(line.slice(linePrefix.length)) ?? [];
    const key = visibleTextOf(name).trim();
    const keyText = isItem && hasInvisibleChar(rawKey) && !KEY_IN_LIST.test(key) ? '' : rawKey;
    const column = isItem && !keyText ? visibleTextOf(indent).length : visibleTextOf(linePrefix).length;
    while ((parents.at(-1)?.column ?? -1) >= column) parents.pop();
    // A text may begin on the line below its key.
    if (
      !isItem &&
      !keyText &&
      line.search(/[^ ]/) > (parents.at(-1)?.column ?? -1) &&
      !/^["'[\]{}]/.test(line.slice(linePrefix.length))
    ) {
      scalarParentIndent = parents.at(-1)?.column ?? scalarParentIndent;
      continue;
    }
    // After a dash and a plain space, the value has begun.
    addStrayChars(
      0,
      isItem && !keyText && linePrefix.includes('- ') ? linePrefix.lastIndexOf('- ') : linePrefix.length,
    );
    const skippedLength =
      FREE_FORM_KEY_PATTERN.test(parents.at(-1)?.key ?? '') || /^["']/.test(name) ? name.length : 0;
    if (keyText) addStrayChars(linePrefix.length + skippedLength, keyText.length - skippedLength);
    if (keyText) parents.push({ column, key });
    const rest = line.slice(linePrefix.length + keyText.length);
    const gapLength = LEADING_BLANKS_PATTERN.exec(rest)?.[0].length ?? 0;
    const value = rest.slice(gapLength);
    const valueStart = line.length - value.length;
    if (/^(?:$|[#[{"'|>&*])/.test(value)) addStrayChars(valueStart - gapLength, gapLength);
    const closedLength = SELF_DELIMITED_TOKEN_PATTERN.exec(value)?.[0].length;
    if (closedLength)
      addStrayChars(
        valueStart + closedLength,
        LEADING_BLANKS_PATTERN.exec(value.slice(closedLength))?.[0].length ?? 0,
      );
    for (const { 1: run, index: runIndex } of /^[[{]/.test(value) ? value.matchAll(FLOW_TOKEN_PATTERN) : []) {
      const previousChar = value.charAt(runIndex - 1);
      const isAtPunctuation = /[\]}"']/.test(previousChar) || (previousChar === ':' && value.startsWith('{'));
      if (run && (isAtPunctuation || REFERENCE_KEY_PATTERN.test(key)))
        addStrayChars(valueStart + runIndex, run.length);
    }
    const opensCollection = /^(?:[&!]\S*\s*)*(?:#|$)/.test(visibleTextOf(value));
    scalarParentIndent = opensCollection ? Number.POSITIVE_INFINITY : column;
  }
  // A file may begin with a byte order mark.
  return strayChars.filter(({ start }) => start > 0 || content[0] !== '\ufeff');
}

/** Converts an offset in the text without its stray characters to that in the file. */
export function createFileOffsetMapper(
  strayChars: readonly StrayInvisibleChar[],
): (offset: number) => number {
  const removedCharOffsets = strayChars
    .filter(({ newText: text }) => text === '')
    .map(({ start }, i) => start - i);
  return (offset) => {
    let low = 0;
    for (let high = removedCharOffsets.length; low < high;) {
      const middle = (low + high) >> 1;
      if ((removedCharOffsets[middle] ?? 0) <= offset) low = middle + 1;
      else high = middle;
    }
    return offset + low;
  };
}
