import { maskOutput } from './known-passwords';
import { terminalText } from './model/quoting';
import { type Text, text } from './model/text';

/** A report as data, before it is translated and laid out in columns. */
export interface Document {
  /** A string is a name, and is never translated. */
  readonly heading: Cell;
  readonly lead: readonly Text[];
  readonly sections: readonly Section[];
}

export interface Section {
  readonly title: Text;
  readonly parts: readonly SectionPart[];
}

export type SectionPart =
  /** Names and values in two columns. */
  | { readonly kind: 'rows'; readonly rows: readonly TableRow[] }
  | { readonly kind: 'table'; readonly head: readonly Text[]; readonly rows: readonly (readonly Cell[])[] }
  /** A Markdown table, whose cells can wrap. Strings are shown as code. */
  | { readonly kind: 'grid'; readonly head: readonly Text[]; readonly rows: readonly (readonly Cell[])[] }
  | { readonly kind: 'heading'; readonly title: Text }
  | { readonly kind: 'subheading'; readonly title: Text; readonly aside?: Text }
  | { readonly kind: 'list'; readonly items: readonly Text[] }
  /** Blocks of verbatim lines, side by side where the format allows. */
  | { readonly kind: 'columns'; readonly columns: readonly (readonly Cell[])[] }
  | { readonly kind: 'diagram'; readonly rows: readonly (readonly Box[])[] }
  /** Room for the reader's own words. */
  | { readonly kind: 'blank' }
  /** Commands that we wrote without secrets. Not masked: that would hide what follows a name such as `api-token`. */
  | { readonly kind: 'commands'; readonly lines: readonly string[] }
  /** Output of a server or lines of a file, verbatim. */
  | { readonly kind: 'lines'; readonly lines: readonly Cell[] }
  /** Parts that a reader sees only after a click on the summary. */
  | { readonly kind: 'folded'; readonly summary: Text; readonly parts: readonly SectionPart[] }
  | { readonly kind: 'note'; readonly note: Text };

/** A node in a diagram. */
export interface Box {
  readonly name: string;
  readonly address: string;
  readonly role: string;
  readonly what: Text;
  readonly below: readonly Box[];
}

export interface TableRow {
  readonly name: Text;
  readonly value: Cell;
}

export type Cell = string | Text;

/** Builds a two-column part, leaving out rows without a value. */
export function rows(...given: readonly (readonly [name: Text, value: Cell | undefined])[]): SectionPart {
  return {
    kind: 'rows',
    rows: given.flatMap(([name, value]) => (value === undefined || value === '' ? [] : [{ name, value }])),
  };
}

export function note(what: Text): SectionPart {
  return { kind: 'note', note: what };
}

/** Hangul, kana, ideographs and full-width forms: the blocks that terminals and editors draw two columns wide. */
const WIDE =
  /[\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6\u{20000}-\u{3fffd}]/u;

/** How many columns a string occupies in a fixed-width font: East Asian wide characters take two. */
export function width(words: string): number {
  let columns = 0;
  for (const character of words) columns += WIDE.test(character) ? 2 : 1;
  return columns;
}

function padded(words: string, columns: number): string {
  return words + ' '.repeat(Math.max(0, columns - width(words)));
}

/**
 * Renders a report as Markdown that also reads well as plain text: columns are aligned and indented, which makes them
 * code blocks. Secrets from servers, engines or files are masked, and their words never become markup.
 */
export function markdownText(document: Document, say: (words: Text) => string): string {
  const { heading } = document;
  const blocks = [`# ${inline(typeof heading === 'string' ? heading : say(heading))}`];
  if (document.lead.length > 0) blocks.push(document.lead.map((words) => paragraph(say(words))).join('\n\n'));
  for (const { title, parts } of document.sections) {
    blocks.push(`## ${inline(oneLine(say(title)))}`);
    for (const part of parts) {
      const block = partText(part, say);
      if (block !== '') blocks.push(block);
    }
  }
  return `${blocks.join('\n\n')}\n`;
}

/** A part as Markdown, in which lines and tables are indented by four spaces. */
export function partText(part: SectionPart, say: (words: Text) => string): string {
  switch (part.kind) {
    case 'rows': {
      const cells = part.rows.map(({ name, value }) => [say(name), cellText(value, say)]);
      return aligned(cells).map(indented).join('\n');
    }
    case 'table': {
      const cells = [part.head.map(say), ...part.rows.map((row) => row.map((cell) => cellText(cell, say)))];
      return part.rows.length === 0 ? '' : aligned(cells).map(indented).join('\n');
    }
    case 'lines':
      return part.lines.map((line) => indented(cellText(line, say))).join('\n');
    case 'note':
      return paragraph(say(part.note));
    case 'heading':
      return `### ${inline(oneLine(say(part.title)))}`;
    case 'subheading':
      return `#### ${inline(oneLine(say(part.title)))}${part.aside ? `\n\n${paragraph(say(part.aside))}` : ''}`;
    case 'list':
      return part.items.map((item) => `- ${paragraph(say(item))}`).join('\n');
    case 'columns':
      return part.columns.map((lines) => partText({ kind: 'lines', lines }, say)).join('\n\n');
    case 'diagram':
      return partText({ kind: 'lines', lines: part.rows.flat().flatMap((box) => treeLines(box, say)) }, say);
    case 'blank':
      return '> …';
    case 'folded': {
      const summary = oneLine(say(part.summary)).replace(/[&<]/g, (sign) => `&#${sign.charCodeAt(0)};`);
      const blocks = part.parts.map((inner) => partText(inner, say)).filter((block) => block !== '');
      return blocks.length === 0
        ? ''
        : [`<details><summary>${summary}</summary>`, ...blocks, '</details>'].join('\n\n');
    }
    case 'commands':
      return part.lines.map(joinLines).map(indented).join('\n');
    case 'grid': {
      const row = (cells: readonly Cell[]): string =>
        `| ${cells.map((cell) => gridCell(cell, say)).join(' | ')} |`;
      const rule = `|${'---|'.repeat(part.head.length)}`;
      return part.rows.length === 0 ? '' : [row(part.head), rule, ...part.rows.map(row)].join('\n');
    }
  }
}

/** In characters that every Markdown viewer shows. */
const treeLines = ({ name, what, below }: Box, say: (words: Text) => string): string[] => [
  `${name}  ${say(what)}`,
  ...below.flatMap((box, i) => {
    const [branch, indent] = i === below.length - 1 ? ['└── ', '    '] : ['├── ', '│   '];
    return treeLines(box, say).map((line, n) => (n === 0 ? branch : indent) + line);
  }),
];

function gridCell(cell: Cell, say: (words: Text) => string): string {
  const words = cellText(cell, say);
  // Renderers disagree about what ends a code span in a table.
  return typeof cell === 'string' && /^[^`|]+$/.test(words) ? `\`${words}\`` : inline(words);
}

/** Escapes what could start markup within a line. An underscore inside a word cannot. */
const inline = (words: string): string =>
  joinLines(words).replace(/[\\`*[<|~$]|&(?=#?\w+;)|(?<![a-z\d])_|:(?=\/\/)|(?<=www)\./gi, '\\$&');

/** Also escapes what would start a heading, a quotation or a list. */
const paragraph = (words: string): string =>
  inline(oneLine(words).trim()).replace(/^[#>+-]|(?<=^\d+)[.)](?= |$)/, '\\$&');

/** Lays out rows of cells as lines, each column as wide as its widest cell, with two spaces between. */
export function aligned(cells: readonly (readonly string[])[]): string[] {
  const widths: number[] = [];
  for (const row of cells)
    row.forEach((cell, i) => {
      widths[i] = Math.max(widths[i] ?? 0, width(cell));
    });
  return cells.map((row) =>
    row
      .map((cell, i) => padded(cell, widths[i] ?? 0))
      .join('  ')
      .trimEnd(),
  );
}

/** On one line, and without secrets. */
export function cellText(cell: Cell, say: (words: Text) => string): string {
  return oneLine(typeof cell === 'string' ? cell : say(cell));
}

/** Joins lines, so that text from a server or an engine cannot start a line of its own and be taken for Markdown. */
const joinLines = (words: string): string => terminalText(words.replace(/\s*[\r\n]+\s*/g, ' '));

const oneLine = (words: string): string => joinLines(maskOutput(words));

const indented = (line: string): string => `    ${line}`;

/** Formats a time reported by the engine (RFC 3339) to the second, in UTC; undefined for "never" (the year 1). */
export function when(stated: string): string | undefined {
  const at = new Date(stated);
  if (Number.isNaN(at.getTime()) || at.getUTCFullYear() < 1970) return undefined;
  return stamp(at.getTime());
}

/** Formats ms since 1970 as "2026-11-22 15:04:05 UTC". */
export function stamp(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
}

/** Formats seconds since 1970, as INFO reports times; undefined for 0. */
export function unixTime(seconds: string | undefined): string | undefined {
  const s = Number(seconds ?? 0);
  return s > 0 ? stamp(s * 1000) : undefined;
}

export const after = (ms: number): Text => text('{0} s', `+${(Math.max(0, ms) / 1000).toFixed(2)}`);
