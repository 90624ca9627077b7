/** The invisible characters that break a command, a script or a configuration file. Those in comments and values may be meant. */
import { KNOWN_SETTINGS } from '../../core/model/config/known-settings';
import { isSecretName } from '../../core/model/mask';
import { asSeen, hasInvisible, INVISIBLE, isInvisibleSpace, type Slip, slipsIn } from '../read/invisible';

const PIECE = new RegExp(
  String.raw`"(?:[^"\\]|\\[^])*"|'[^']*'|[\n;&|]|[ \t\r]+|[${INVISIBLE}]+|(?:\\[^]|[^ \t\r\n;&|"'${INVISIBLE}])+|[^]`,
  'g',
);

/** A value that is free text reaches up to a plain space, or to what can only be the next option. */
const VALUE = new RegExp(
  String.raw`(?:"(?:[^"\\\n]|\\.)*"|'[^'\n]*'|\\.|(?![${INVISIBLE}]+--[a-z]|(?<=["'])[${INVISIBLE}])[^ \t\r\n])+`,
  'y',
);

/** With another name of a file, a server would not find its data. */
const FREE_TEXT =
  /^(?:a|pass|password|sentinel-pass|dbfilename|append(?:file|dir)name|logfile|syslog-ident)$/;

/** How many words after this one a password or another free text stands; 0 if none does. */
function wordsToValue(word: string): number {
  const name = word.replace(/^-+/, '').toLowerCase();
  if (name === 'auth-pass' || name === 'rename-command') return 2;
  return FREE_TEXT.test(name) || isSecretName(name) ? 1 : 0;
}

/** Whether quoted text is itself a script, or a line for a configuration file. */
function isCode(quoted: string, previous: string, isPrinted: boolean): boolean {
  const [first = ''] = asSeen(quoted).trim().split(/\s/, 1);
  return /^-[a-z]*c$/.test(previous) || (isPrinted && (first === 'sentinel' || KNOWN_SETTINGS.has(first)));
}

export function commandSlips(code: string): Slip[] {
  if (!hasInvisible(code)) return [];
  const slips: Slip[] = [];
  const take = (pattern: RegExp, from: number): string => {
    pattern.lastIndex = from;
    return pattern.exec(code)?.[0] ?? '';
  };
  let previous = '';
  let toValue = 0;
  let isPrinted = false;
  for (let at = 0, piece = ''; at < code.length; at += piece.length) {
    piece = take(PIECE, at);
    const before = code[at - 1] ?? ' ';
    const isWordStart = /\s/.test(before) || hasInvisible(before);
    if (/^[ \t\r]/.test(piece)) continue;
    // An access rule gives a password after “>”.
    const isValue = (toValue === 1 && /[ \t]/.test(before)) || /^(?:\w+=|[><][^\s/>])/.test(piece);
    if (piece === '\n' || (/^[;&|]/.test(piece) && !isValue)) {
      previous = '';
      toValue = 0;
      isPrinted = false;
    } else if (hasInvisible(piece[0] ?? '') && !isValue) slips.push(...runSlips(code, at, piece));
    else if (isValue || toValue === 1) {
      piece = take(VALUE, at) || piece;
      toValue = 0;
    } else if (piece.startsWith('#') && isWordStart) piece = take(/[^\n]*/y, at);
    else if (/^["']/.test(piece)) {
      const inner = piece.slice(1, -1);
      if (isCode(inner, previous, isPrinted))
        for (const { start, end, text } of commandSlips(inner))
          slips.push({ start: at + 1 + start, end: at + 1 + end, text });
      toValue = Math.max(0, toValue - 1);
    } else {
      previous = piece;
      toValue = toValue > 1 ? toValue - 1 : wordsToValue(piece);
      if (!/^(?:echo|printf)$/.test(piece)) continue;
      isPrinted = true;
      // What goes to no file is only a message.
      const message = take(/ (?:"[^"]*"|'[^']*'|[^\n;&|>"'])*(?=[\n;&]|>&2|$)/y, at + piece.length);
      piece += message;
    }
  }
  return slips;
}

/** One space is meant where a run of them is all that parts two words. Inside text of another script, they are meant. */
function runSlips(code: string, at: number, run: string): Slip[] {
  const around = [code[at - 1] ?? ' ', code[at + run.length] ?? ' '];
  if (around.some((char) => char > '~')) return [];
  const isBetween = around.every((char) => /\S/.test(char)) && [...run].some(isInvisibleSpace);
  return slipsIn(run, at).map((slip, i) => ({ ...slip, text: isBetween && i === 0 ? ' ' : '' }));
}
