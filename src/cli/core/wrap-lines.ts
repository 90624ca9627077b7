import { displayWidth } from '../../core/document';

/** What fits a CI log, and most terminals. */
const MAX_COLUMNS = 100;

type TerminalStream = Pick<NodeJS.WriteStream, 'isTTY' | 'columns'>;

/** A pipe has no width. */
export const outputWidth = (stream: TerminalStream = process.stdout): number =>
  Math.min(MAX_COLUMNS, stream.columns || MAX_COLUMNS);

/** Joins pieces with spaces into lines that fit. A piece that is too long gets a line of its own. */
function fillLines(
  pieces: readonly string[],
  firstPrefix: string,
  indent: string,
  maxWidth = outputWidth(),
): string[] {
  const lines: string[] = [];
  for (const piece of pieces) {
    const last = lines.at(-1);
    if (last === undefined) lines.push(firstPrefix + piece);
    else if (displayWidth(`${last} ${piece}`) <= maxWidth) lines[lines.length - 1] = `${last} ${piece}`;
    else lines.push(indent + piece);
  }
  return lines;
}

const PROGRAM_NAME_SOURCE =
  '(?:docker(?:-compose)?|podman|kubectl|(?:redis|valkey)-cli|redis-topology-lab|sudo|sysctl|printf) ';

/**
 * Text that may be pasted, and so is not wrapped: a command that ends its line, a command in quotes or brackets, or any
 * short quotation.
 */
const UNBREAKABLE_PATTERN = new RegExp(
  `((?<=^ *|: )${PROGRAM_NAME_SOURCE}.*|“${PROGRAM_NAME_SOURCE}[^”]*”|"${PROGRAM_NAME_SOURCE}[^"]*"|\\(${PROGRAM_NAME_SOURCE}[^)]*\\)|“[^”]{1,50}”)`,
);

/** The words of a line, with each command as one. */
function unbreakablePiecesOf(line: string): string[] {
  const pieces = [''];
  line.split(UNBREAKABLE_PATTERN).forEach((part, i) => {
    const [first = '', ...otherWords] = i % 2 === 1 ? [part] : part.split(' ');
    pieces.push(`${pieces.pop()}${first}`);
    for (const word of otherWords) pieces.push(word);
  });
  return pieces;
}

function wrapForTerminal(
  content: string,
  prefix: string,
  stream: TerminalStream,
  indent = ' '.repeat(displayWidth(prefix)),
): string[] {
  return content
    .split('\n')
    .flatMap((line, i) =>
      fillLines(unbreakablePiecesOf(line), i === 0 ? prefix : '', indent, outputWidth(stream)),
    );
}

/**
 * Breaks sentences between words, but no command in a terminal.
 * @param prefix begins the first line; the others are indented by as much
 */
export const wrapText = (content: string, prefix = ''): string[] =>
  process.stdout.isTTY
    ? wrapForTerminal(content, prefix, process.stdout)
    : fillLines(content.split(' '), prefix, ' '.repeat(displayWidth(prefix)));

/** Like {@link wrapText} in a terminal. In a pipe, a sentence stays on one line, where `grep` finds it. */
export const wrapIfTerminal = (content: string, prefix = ''): string[] =>
  process.stdout.isTTY ? wrapText(content, prefix) : [prefix + content];

/** Wraps what goes to standard error, if that is a terminal. Indented lines are code or quotations, and stay. */
export function wrapStderrIfTerminal(note: string): string {
  if (!process.stderr.isTTY) return note;
  const wrapLine = (line: string): string[] =>
    /^\s/.test(line) ? [line] : wrapForTerminal(line, '', process.stderr, /^[^\w\s] /.test(line) ? '  ' : '');
  return note.split('\n').flatMap(wrapLine).join('\n');
}

/** With less, the last column of a table goes below the others. */
const MIN_COLUMN_WIDTH = 30;

/** Adds a column of sentences to the aligned lines of a table, and wraps it in a terminal. */
export function appendSentenceColumn(lines: readonly string[], sentences: readonly string[]): string[] {
  const columnStart = Math.max(...lines.map(displayWidth)) + 2;
  return lines.flatMap((line, i) => {
    const paddedRow = line + ' '.repeat(columnStart - displayWidth(line));
    const content = sentences[i] ?? '';
    const isCramped =
      outputWidth() - columnStart < MIN_COLUMN_WIDTH && displayWidth(paddedRow + content) > outputWidth();
    return process.stdout.isTTY && isCramped
      ? [line, ...wrapText(content, '  ')]
      : wrapIfTerminal(content, paddedRow);
  });
}

/** Indents a line of code, and breaks it only after commas and semicolons, where that does not change its meaning. */
export function wrapCode(line: string): string[] {
  const indent = `    ${/^ */.exec(line)?.[0]}`;
  return fillLines(line.trimStart().split(/(?<=[,;]) /), indent, `${indent}  `);
}
