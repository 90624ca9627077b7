import { width } from '../../core/document';

/** What fits a CI log, and most terminals. */
const MAX_COLUMNS = 100;

type Stream = Pick<NodeJS.WriteStream, 'isTTY' | 'columns'>;

/** A pipe has no width. */
export const columns = (stream: Stream = process.stdout): number =>
  Math.min(MAX_COLUMNS, stream.columns || MAX_COLUMNS);

/** Joins pieces with spaces into lines that fit. A piece that is too long gets a line of its own. */
function fill(pieces: readonly string[], first: string, indent: string, room = columns()): string[] {
  const lines: string[] = [];
  for (const piece of pieces) {
    const last = lines.at(-1);
    if (last === undefined) lines.push(first + piece);
    else if (width(`${last} ${piece}`) <= room) lines[lines.length - 1] = `${last} ${piece}`;
    else lines.push(indent + piece);
  }
  return lines;
}

const PROGRAM =
  '(?:docker(?:-compose)?|podman|kubectl|(?:redis|valkey)-cli|redis-topology-lab|sudo|sysctl|printf) ';

/** What may be pasted: a command that ends its line, a command in quotes or brackets, or any short quotation. */
const UNBREAKABLE = new RegExp(
  `((?<=^ *|: )${PROGRAM}.*|“${PROGRAM}[^”]*”|"${PROGRAM}[^"]*"|\\(${PROGRAM}[^)]*\\)|“[^”]{1,50}”)`,
);

/** The words of a line, with each command as one. */
function piecesOf(line: string): string[] {
  const pieces = [''];
  line.split(UNBREAKABLE).forEach((part, i) => {
    const [first = '', ...more] = i % 2 === 1 ? [part] : part.split(' ');
    pieces.push(`${pieces.pop()}${first}`);
    for (const word of more) pieces.push(word);
  });
  return pieces;
}

function terminalLines(
  words: string,
  prefix: string,
  stream: Stream,
  indent = ' '.repeat(width(prefix)),
): string[] {
  return words
    .split('\n')
    .flatMap((line, i) => fill(piecesOf(line), i === 0 ? prefix : '', indent, columns(stream)));
}

/**
 * Breaks sentences between words, but no command in a terminal.
 * @param prefix begins the first line; the others are indented by as much
 */
export const wrapText = (words: string, prefix = ''): string[] =>
  process.stdout.isTTY
    ? terminalLines(words, prefix, process.stdout)
    : fill(words.split(' '), prefix, ' '.repeat(width(prefix)));

/** Like {@link wrapText} in a terminal. In a pipe, a sentence stays on one line, where `grep` finds it. */
export const sentenceLines = (words: string, prefix = ''): string[] =>
  process.stdout.isTTY ? wrapText(words, prefix) : [prefix + words];

/** Wraps what goes to standard error, if that is a terminal. Indented lines are code or quotations, and stay. */
export function wrapNote(note: string): string {
  if (!process.stderr.isTTY) return note;
  const wrapped = (line: string): string[] =>
    /^\s/.test(line) ? [line] : terminalLines(line, '', process.stderr, /^[^\w\s] /.test(line) ? '  ' : '');
  return note.split('\n').flatMap(wrapped).join('\n');
}

/** With less, the last column of a table goes below the others. */
const MIN_COLUMN_WIDTH = 30;

/** Adds a column of sentences to the aligned lines of a table, and wraps it in a terminal. */
export function withSentences(lines: readonly string[], sentences: readonly string[]): string[] {
  const start = Math.max(...lines.map(width)) + 2;
  return lines.flatMap((line, i) => {
    const lead = line + ' '.repeat(start - width(line));
    const words = sentences[i] ?? '';
    const isCramped = columns() - start < MIN_COLUMN_WIDTH && width(lead + words) > columns();
    return process.stdout.isTTY && isCramped ? [line, ...wrapText(words, '  ')] : sentenceLines(words, lead);
  });
}

/** Indents a line of code, and breaks it only after commas and semicolons, where that does not change its meaning. */
export function wrapCode(line: string): string[] {
  const indent = `    ${/^ */.exec(line)?.[0]}`;
  return fill(line.trimStart().split(/(?<=[,;]) /), indent, `${indent}  `);
}
