/**
 * Finds the invisible characters that break a command, a script or a configuration file. Those in comments and values
 * may be intended.
 */
import { KNOWN_SETTINGS } from '../../core/model/config/known-settings';
import { isSecretName } from '../../core/model/mask';
import {
  hasInvisibleChar,
  INVISIBLE_CHARS,
  isInvisibleSpace,
  type StrayInvisibleChar,
  strayCharsIn,
  visibleTextOf,
} from '../read/invisible';

const TOKEN_PATTERN = new RegExp(
  String.raw`"(?:[^"\\]|\\[^])*"|'[^']*'|[\n;&|]|[ \t\r]+|[${INVISIBLE_CHARS}]+|(?:\\[^]|[^ \t\r\n;&|"'${INVISIBLE_CHARS}])+|[^]`,
  'g',
);

/** A value that is free text reaches up to a plain space, or to what can only be the next option. */
const VALUE_PATTERN = new RegExp(
  String.raw`(?:"(?:[^"\\\n]|\\.)*"|'[^'\n]*'|\\.|(?![${INVISIBLE_CHARS}]+--[a-z]|(?<=["'])[${INVISIBLE_CHARS}])[^ \t\r\n])+`,
  'y',
);

/**
 * The options whose value is free text. File names are among them, because a server would not find its data under a
 * corrected name.
 */
const FREE_TEXT_OPTION =
  /^(?:a|pass|password|sentinel-pass|dbfilename|append(?:file|dir)name|logfile|syslog-ident)$/;

/** How many words after this one a password or another free text stands; 0 if none does. */
function distanceToFreeText(word: string): number {
  const name = word.replace(/^-+/, '').toLowerCase();
  if (name === 'auth-pass' || name === 'rename-command') return 2;
  return FREE_TEXT_OPTION.test(name) || isSecretName(name) ? 1 : 0;
}

/** Whether quoted text is itself a script, or a line for a configuration file. */
function isQuotedScriptOrConfig(quoted: string, previousWord: string, isInEchoCommand: boolean): boolean {
  const [first = ''] = visibleTextOf(quoted).trim().split(/\s/, 1);
  return (
    /^-[a-z]*c$/.test(previousWord) ||
    (isInEchoCommand && (first === 'sentinel' || KNOWN_SETTINGS.has(first)))
  );
}

export function strayCharsInCommand(code: string): StrayInvisibleChar[] {
  if (!hasInvisibleChar(code)) return [];
  const strayChars: StrayInvisibleChar[] = [];
  const matchAt = (pattern: RegExp, from: number): string => {
    pattern.lastIndex = from;
    return pattern.exec(code)?.[0] ?? '';
  };
  let previousWord = '';
  let wordsUntilValue = 0;
  let isInEchoCommand = false;
  for (let offset = 0, token = ''; offset < code.length; offset += token.length) {
    token = matchAt(TOKEN_PATTERN, offset);
    const previousChar = code[offset - 1] ?? ' ';
    const isWordStart = /\s/.test(previousChar) || hasInvisibleChar(previousChar);
    if (/^[ \t\r]/.test(token)) continue;
    // An access rule gives a password after “>”.
    const isValue =
      (wordsUntilValue === 1 && /[ \t]/.test(previousChar)) || /^(?:\w+=|[><][^\s/>])/.test(token);
    if (token === '\n' || (/^[;&|]/.test(token) && !isValue)) {
      previousWord = '';
      wordsUntilValue = 0;
      isInEchoCommand = false;
    } else if (hasInvisibleChar(token[0] ?? '') && !isValue)
      strayChars.push(...strayCharsInRun(code, offset, token));
    else if (isValue || wordsUntilValue === 1) {
      token = matchAt(VALUE_PATTERN, offset) || token;
      wordsUntilValue = 0;
    } else if (token.startsWith('#') && isWordStart) token = matchAt(/[^\n]*/y, offset);
    else if (/^["']/.test(token)) {
      const quotedText = token.slice(1, -1);
      if (isQuotedScriptOrConfig(quotedText, previousWord, isInEchoCommand))
        for (const { start, end, newText: text } of strayCharsInCommand(quotedText))
          strayChars.push({ start: offset + 1 + start, end: offset + 1 + end, newText: text });
      wordsUntilValue = Math.max(0, wordsUntilValue - 1);
    } else {
      previousWord = token;
      wordsUntilValue = wordsUntilValue > 1 ? wordsUntilValue - 1 : distanceToFreeText(token);
      if (!/^(?:echo|printf)$/.test(token)) continue;
      isInEchoCommand = true;
      // Output that goes to no file is only a message.
      const message = matchAt(/ (?:"[^"]*"|'[^']*'|[^\n;&|>"'])*(?=[\n;&]|>&2|$)/y, offset + token.length);
      token += message;
    }
  }
  return strayChars;
}

/**
 * A run of invisible characters that is all that separates two words stands for one space. Next to non-ASCII text, such
 * characters are intended.
 */
function strayCharsInRun(code: string, offset: number, run: string): StrayInvisibleChar[] {
  const neighbors = [code[offset - 1] ?? ' ', code[offset + run.length] ?? ' '];
  if (neighbors.some((char) => char > '~')) return [];
  const separatesWords = neighbors.every((char) => /\S/.test(char)) && [...run].some(isInvisibleSpace);
  return strayCharsIn(run, offset).map((strayChar, i) => ({
    ...strayChar,
    newText: separatesWords && i === 0 ? ' ' : '',
  }));
}
