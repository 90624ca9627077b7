import { maskServerOutput } from './known-passwords';
import { stripControlChars } from './model/quoting';
import { type Text, text } from './model/text';

/** A report as data, before it is translated and laid out in columns. */
export interface ReportDocument {
  /** A string is a name, and is never translated. */
  readonly heading: ReportCell;
  readonly introduction: readonly Text[];
  readonly sections: readonly ReportSection[];
}

export interface ReportSection {
  readonly title: Text;
  readonly parts: readonly ReportPart[];
}

export type ReportPart =
  /** Names and values in two columns. */
  | { readonly kind: 'rows'; readonly rows: readonly TableRow[] }
  | {
      readonly kind: 'table';
      readonly head: readonly Text[];
      readonly rows: readonly (readonly ReportCell[])[];
    }
  /** A Markdown table, whose cells can wrap. Strings are shown as code. */
  | {
      readonly kind: 'grid';
      readonly head: readonly Text[];
      readonly rows: readonly (readonly ReportCell[])[];
    }
  | { readonly kind: 'heading'; readonly title: Text }
  | { readonly kind: 'subheading'; readonly title: Text; readonly aside?: Text }
  | { readonly kind: 'list'; readonly items: readonly Text[] }
  /** Blocks of verbatim lines, side by side where the format allows. */
  | { readonly kind: 'columns'; readonly columns: readonly (readonly ReportCell[])[] }
  | { readonly kind: 'diagram'; readonly rows: readonly (readonly DiagramBox[])[] }
  /** Room for the reader's own words. */
  | { readonly kind: 'blank' }
  /** Commands that we wrote without secrets. Not masked: that would hide what follows a name such as `api-token`. */
  | { readonly kind: 'commands'; readonly lines: readonly string[] }
  /** Output of a server or lines of a file, verbatim. */
  | { readonly kind: 'lines'; readonly lines: readonly ReportCell[] }
  /** Parts that a reader sees only after a click on the summary. */
  | { readonly kind: 'folded'; readonly summary: Text; readonly parts: readonly ReportPart[] }
  | { readonly kind: 'note'; readonly note: Text };

/** A node in a diagram. */
export interface DiagramBox {
  readonly name: string;
  readonly address: string;
  readonly role: string;
  readonly what: Text;
  readonly below: readonly DiagramBox[];
}

export interface TableRow {
  readonly name: Text;
  readonly value: ReportCell;
}

export type ReportCell = string | Text;

/** Builds a two-column part, leaving out rows without a value. */
export function nameValueReportPart(
  ...pairs: readonly (readonly [name: Text, value: ReportCell | undefined])[]
): ReportPart {
  return {
    kind: 'rows',
    rows: pairs.flatMap(([name, value]) => (value === undefined || value === '' ? [] : [{ name, value }])),
  };
}

export function noteReportPart(message: Text): ReportPart {
  return { kind: 'note', note: message };
}

/** Hangul, kana, ideographs and full-width forms: the blocks that terminals and editors draw two columns wide. */
const WIDE_CHARACTER =
  /[\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6\u{20000}-\u{3fffd}]/u;

/** How many columns a string occupies in a fixed-width font: East Asian wide characters take two. */
export function displayWidth(value: string): number {
  let columns = 0;
  for (const character of value) columns += WIDE_CHARACTER.test(character) ? 2 : 1;
  return columns;
}

function padToWidth(value: string, columns: number): string {
  return value + ' '.repeat(Math.max(0, columns - displayWidth(value)));
}

/**
 * Renders a report as Markdown that also reads well as plain text: columns are aligned and indented, which makes them
 * code blocks. Secrets from servers, engines or files are masked, and their words never become markup.
 */
export function renderMarkdown(document: ReportDocument, translate: (message: Text) => string): string {
  const { heading } = document;
  const blocks = [`# ${escapeInline(typeof heading === 'string' ? heading : translate(heading))}`];
  if (document.introduction.length > 0)
    blocks.push(document.introduction.map((message) => escapeParagraph(translate(message))).join('\n\n'));
  for (const { title, parts } of document.sections) {
    blocks.push(`## ${escapeInline(toMaskedLine(translate(title)))}`);
    for (const part of parts) {
      const block = renderReportPart(part, translate);
      if (block !== '') blocks.push(block);
    }
  }
  return `${blocks.join('\n\n')}\n`;
}

/** A part as Markdown, in which lines and tables are indented by four spaces. */
export function renderReportPart(part: ReportPart, translate: (message: Text) => string): string {
  switch (part.kind) {
    case 'rows': {
      const cells = part.rows.map(({ name, value }) => [translate(name), toMaskedCellText(value, translate)]);
      return alignColumns(cells).map(indented).join('\n');
    }
    case 'table': {
      const cells = [
        part.head.map(translate),
        ...part.rows.map((row) => row.map((cell) => toMaskedCellText(cell, translate))),
      ];
      return part.rows.length === 0 ? '' : alignColumns(cells).map(indented).join('\n');
    }
    case 'lines':
      return part.lines.map((line) => indented(toMaskedCellText(line, translate))).join('\n');
    case 'note':
      return escapeParagraph(translate(part.note));
    case 'heading':
      return `### ${escapeInline(toMaskedLine(translate(part.title)))}`;
    case 'subheading':
      return `#### ${escapeInline(toMaskedLine(translate(part.title)))}${part.aside ? `\n\n${escapeParagraph(translate(part.aside))}` : ''}`;
    case 'list':
      return part.items.map((item) => `- ${escapeParagraph(translate(item))}`).join('\n');
    case 'columns':
      return part.columns.map((lines) => renderReportPart({ kind: 'lines', lines }, translate)).join('\n\n');
    case 'diagram':
      return renderReportPart(
        { kind: 'lines', lines: part.rows.flat().flatMap((box) => treeLines(box, translate)) },
        translate,
      );
    case 'blank':
      return '> …';
    case 'folded': {
      const summary = toMaskedLine(translate(part.summary)).replace(
        /[&<]/g,
        (sign) => `&#${sign.charCodeAt(0)};`,
      );
      const blocks = part.parts
        .map((inner) => renderReportPart(inner, translate))
        .filter((block) => block !== '');
      return blocks.length === 0
        ? ''
        : [`<details><summary>${summary}</summary>`, ...blocks, '</details>'].join('\n\n');
    }
    case 'commands':
      return part.lines.map(joinLines).map(indented).join('\n');
    case 'grid': {
      const row = (cells: readonly ReportCell[]): string =>
        `| ${cells.map((cell) => gridCell(cell, translate)).join(' | ')} |`;
      const separatorRow = `|${'---|'.repeat(part.head.length)}`;
      return part.rows.length === 0 ? '' : [row(part.head), separatorRow, ...part.rows.map(row)].join('\n');
    }
  }
}

/** In characters that every Markdown viewer shows. */
const treeLines = ({ name, what, below }: DiagramBox, translate: (message: Text) => string): string[] => [
  `${name}  ${translate(what)}`,
  ...below.flatMap((box, i) => {
    const [branch, indent] = i === below.length - 1 ? ['└── ', '    '] : ['├── ', '│   '];
    return treeLines(box, translate).map((line, n) => (n === 0 ? branch : indent) + line);
  }),
];

function gridCell(cell: ReportCell, translate: (message: Text) => string): string {
  const content = toMaskedCellText(cell, translate);
  // Renderers disagree about what ends a code span in a table.
  return typeof cell === 'string' && /^[^`|]+$/.test(content) ? `\`${content}\`` : escapeInline(content);
}

/** Escapes what could start markup within a line. An underscore inside a word cannot. */
const escapeInline = (value: string): string =>
  joinLines(value).replace(/[\\`*[<|~$]|&(?=#?\w+;)|(?<![a-z\d])_|:(?=\/\/)|(?<=www)\./gi, '\\$&');

/** Also escapes what would start a heading, a quotation or a list. */
const escapeParagraph = (value: string): string =>
  escapeInline(toMaskedLine(value).trim()).replace(/^[#>+-]|(?<=^\d+)[.)](?= |$)/, '\\$&');

/** Lays out rows of cells as lines, each column as wide as its widest cell, with two spaces between. */
export function alignColumns(cells: readonly (readonly string[])[]): string[] {
  const widths: number[] = [];
  for (const row of cells)
    row.forEach((cell, i) => {
      widths[i] = Math.max(widths[i] ?? 0, displayWidth(cell));
    });
  return cells.map((row) =>
    row
      .map((cell, i) => padToWidth(cell, widths[i] ?? 0))
      .join('  ')
      .trimEnd(),
  );
}

/** On one line, and without secrets. */
export function toMaskedCellText(cell: ReportCell, translate: (message: Text) => string): string {
  return toMaskedLine(typeof cell === 'string' ? cell : translate(cell));
}

/** Joins lines, so that text from a server or an engine cannot start a line of its own and be taken for Markdown. */
const joinLines = (value: string): string => stripControlChars(value.replace(/\s*[\r\n]+\s*/g, ' '));

const toMaskedLine = (value: string): string => joinLines(maskServerOutput(value));

const indented = (line: string): string => `    ${line}`;

/** Formats a time reported by the engine (RFC 3339) to the second, in UTC; undefined for "never" (the year 1). */
export function formatEngineTime(timestamp: string): string | undefined {
  const date = new Date(timestamp);
  if (Number.isNaN(date.getTime()) || date.getUTCFullYear() < 1970) return undefined;
  return formatTimestamp(date.getTime());
}

/** Formats ms since 1970 as "2026-11-22 15:04:05 UTC". */
export function formatTimestamp(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
}

/** Formats seconds since 1970, as INFO reports times; undefined for 0. */
export function formatUnixTime(seconds: string | undefined): string | undefined {
  const value = Number(seconds ?? 0);
  return value > 0 ? formatTimestamp(value * 1000) : undefined;
}

export const formatTimeOffset = (ms: number): Text =>
  text('{0} s', `+${(Math.max(0, ms) / 1000).toFixed(2)}`);
