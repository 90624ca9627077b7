/**
 * The invisible characters in the layout of a YAML file: in its indentation, its keys and its punctuation. Compose rejects
 * such a file. No parser can find them, because they are what keeps it from telling keys from values.
 */
import { asSeen, hasInvisible, INVISIBLE, type Slip, slipsIn } from './invisible';

const GAP = `[ \\t${INVISIBLE}]`;
const LEAD = new RegExp(`^${GAP}*(?:-${GAP}+)*`);
const KEY = new RegExp(`^([\\w./<${INVISIBLE}-]+ *|"[^"]*"|'[^']*'):(?:$|[ \\t]|[${INVISIBLE}]+)`);
const LEADING_GAP = new RegExp(`^${GAP}*`);
const QUOTED = String.raw`"(?:[^"\\]|\\.)*"|'(?:[^']|'')*'`;
const CLOSED = new RegExp(`^(?:${QUOTED}|[|>][-+\\d]*|[&*][\\w-]+)`);
const IN_FLOW = new RegExp(`${QUOTED}|${GAP}#.*|([${INVISIBLE}]+)`, 'g');

/** In a list, any other word before a colon may be the beginning of a text. */
const KEY_IN_LIST = /^(?:type|source|target|published|subnet|gateway|path)$/;

/** Their keys are the user's own, so Compose takes any character in them. */
const FREE_FORM = /^(?:environment|labels|annotations|args)$/;

/** Compose looks up the names in these. */
const REFERENCES = /^(?:depends_on|networks)$/;

export function layoutSlips(content: string): Slip[] {
  if (!hasInvisible(content)) return [];
  const slips: Slip[] = [];
  const parents: { readonly column: number; readonly key: string }[] = [];
  /** Lines that are indented further than this continue a value. */
  let valueColumn = Number.POSITIVE_INFINITY;
  for (const { 0: line, index } of content.matchAll(/[^\r\n]+/g)) {
    let visibleEnd = index + line.length;
    while (visibleEnd > index && asSeen(content.charAt(visibleEnd - 1)).trim() === '') visibleEnd--;
    const add = (from: number, length: number): void => {
      for (const slip of slipsIn(line.slice(from, from + length), index + from))
        slips.push(slip.start < visibleEnd ? slip : { ...slip, text: '' });
    };
    const indent = LEADING_GAP.exec(line)?.[0] ?? '';
    if (line.search(/[^ ]|$/) > valueColumn) continue;
    if (asSeen(indent).length > valueColumn || /^(?:#|$)/.test(line.slice(indent.length))) {
      add(0, indent.length);
      continue;
    }
    const lead = LEAD.exec(line)?.[0] ?? '';
    const isItem = lead !== indent;
    const [written = '', name = ''] = KEY.exec(line.slice(lead.length)) ?? [];
    const key = asSeen(name).trim();
    const head = isItem && hasInvisible(written) && !KEY_IN_LIST.test(key) ? '' : written;
    const column = isItem && !head ? asSeen(indent).length : asSeen(lead).length;
    while ((parents.at(-1)?.column ?? -1) >= column) parents.pop();
    // A text may begin on the line below its key.
    if (
      !isItem &&
      !head &&
      line.search(/[^ ]/) > (parents.at(-1)?.column ?? -1) &&
      !/^["'[\]{}]/.test(line.slice(lead.length))
    ) {
      valueColumn = parents.at(-1)?.column ?? valueColumn;
      continue;
    }
    // After a dash and a plain space, the value has begun.
    add(0, isItem && !head && lead.includes('- ') ? lead.lastIndexOf('- ') : lead.length);
    const kept = FREE_FORM.test(parents.at(-1)?.key ?? '') || /^["']/.test(name) ? name.length : 0;
    if (head) add(lead.length + kept, head.length - kept);
    if (head) parents.push({ column, key });
    const rest = line.slice(lead.length + head.length);
    const gap = LEADING_GAP.exec(rest)?.[0].length ?? 0;
    const value = rest.slice(gap);
    const at = line.length - value.length;
    if (/^(?:$|[#[{"'|>&*])/.test(value)) add(at - gap, gap);
    const closed = CLOSED.exec(value)?.[0].length;
    if (closed) add(at + closed, LEADING_GAP.exec(value.slice(closed))?.[0].length ?? 0);
    for (const { 1: run, index: i } of /^[[{]/.test(value) ? value.matchAll(IN_FLOW) : []) {
      const before = value.charAt(i - 1);
      const isAtPunctuation = /[\]}"']/.test(before) || (before === ':' && value.startsWith('{'));
      if (run && (isAtPunctuation || REFERENCES.test(key))) add(at + i, run.length);
    }
    const opensCollection = /^(?:[&!]\S*\s*)*(?:#|$)/.test(asSeen(value));
    valueColumn = opensCollection ? Number.POSITIVE_INFINITY : column;
  }
  // A file may begin with a byte order mark.
  return slips.filter(({ start }) => start > 0 || content[0] !== '\ufeff');
}

/** Converts an offset in the text without its slips to that in the file. */
export function offsetsBefore(slips: readonly Slip[]): (offset: number) => number {
  const gaps = slips.filter(({ text }) => text === '').map(({ start }, i) => start - i);
  return (offset) => {
    let low = 0;
    for (let high = gaps.length; low < high;) {
      const middle = (low + high) >> 1;
      if ((gaps[middle] ?? 0) <= offset) low = middle + 1;
      else high = middle;
    }
    return offset + low;
  };
}
