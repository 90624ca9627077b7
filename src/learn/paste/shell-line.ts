/** Reads a line that was written for a shell. Nothing here runs it. */

import { SLOT_COUNT } from '../../core/model/slot-ranges';
import { TRAILING_PARENTHETICAL_PATTERN } from './split-comment';

/** One of the commands that `;`, `&&` or `|` separate. */
export interface PastedShellCommand {
  readonly words: readonly PastedShellWord[];
  /** It reads from a pipe or a file. */
  readonly hasRedirectedInput: boolean;
  /** It writes to a pipe or a file. */
  readonly hasRedirectedOutput: boolean;
}

export interface PastedShellWord {
  readonly value: string;
  /** `variable`: only a shell knows its value. `range`: it has braces that a shell expands, such as `{0..9}`. */
  readonly kind: 'plain' | 'variable' | 'range';
}

/** `windows`: PowerShell or cmd, and the text does not say which. */
export type PastedShellDialect = 'posix' | 'powershell' | 'cmd' | 'windows';

interface ShellSyntax {
  /** One piece of a word. Its groups are the text in double quotes, in single quotes, and an escaped character. */
  readonly wordPieceSource: string;
  readonly variablePattern: RegExp;
  readonly unescapeDoubleQuoted: (quoted: string) => string;
  /** The characters that separate commands. cmd takes `;` for an ordinary character. */
  readonly separators: string;
}

const POWERSHELL: ShellSyntax = {
  wordPieceSource: String.raw`"((?:[^"\x60]|\x60.|"")*)"|'((?:[^']|'')*)'|\x60(.)|\$\([^()]*\)|[^\s"'\x60;|&<>]`,
  variablePattern: /(?<!`)\$[\w{(]/,
  unescapeDoubleQuoted: (quoted) =>
    quoted.replace(/`(.)|""/g, (_, char = '"') => ({ n: '\n', r: '\r', t: '\t' })[char as 'n'] ?? char),
  separators: ';|&',
};

const SYNTAX_BY_SHELL: Readonly<Record<PastedShellDialect, ShellSyntax>> = {
  posix: {
    wordPieceSource: String.raw`"((?:[^"\\]|\\.)*)"|'([^']*)'|\\(.)|\$'(?:[^'\\]|\\.)*'|\$\((?:[^()]|\([^()]*\))*\)|\x60[^\x60]*\x60|[^\s"'\\;|&<>]`,
    variablePattern: /(?<!\\)(?:\$[\w{(]|`)/,
    unescapeDoubleQuoted: (quoted) => quoted.replace(/\\(["\\$`])/g, '$1'),
    separators: ';|&',
  },
  powershell: POWERSHELL,
  cmd: {
    wordPieceSource: String.raw`"((?:\\"|""|[^"])*)"|(?!)()|\^(.)|[^\s"^|&<>]`,
    variablePattern: /%%?\w+%|%%\w/,
    unescapeDoubleQuoted: (quoted) => quoted.replace(/\\"|""/g, '"'),
    separators: '|&',
  },
  windows: { ...POWERSHELL, variablePattern: /(?<!`)\$[\w{(]|%\w+%/ },
};

/** The shell for which a line without a prompt was written, by how it names its program. */
export const guessShellDialect = (line: string): PastedShellDialect =>
  /^& /.test(line)
    ? 'powershell'
    : /^(?:start )?["']?(?:[a-z]:\\|\S*\\\w|\S+\.exe\b)/i.test(line)
      ? 'windows'
      : 'posix';

/** Whether PowerShell and cmd would pass different words to the program. */
export const isAmbiguousOnWindows = (line: string, shell: PastedShellDialect): boolean =>
  shell === 'windows' && /['`^;]|\\"/.test(line);

/** Undefined if a quote is not closed. */
export function splitShellLine(
  line: string,
  shell: PastedShellDialect,
): { commands: PastedShellCommand[]; comment: string } | undefined {
  const syntax = SYNTAX_BY_SHELL[shell];
  const tokenPattern = new RegExp(
    String.raw`\s*(?:(#.*|\\#\p{sc=Han}.*|//(?:\s|\p{sc=Han}).*)|(&&|\|\||[${syntax.separators}])|(<\p{L}[\p{L}\w-]*>\S*)|(\d?>>?&?|<+)|((?:${syntax.wordPieceSource})+))`,
    'uy',
  );
  const source = line
    .trim()
    // Of the hosts that a text offers, as in `[a|b]`, the first will do.
    .replace(/(?<=-h )[[<]([\w.-]+)\|[\w.|-]+[\]>]|(?<= )[[<]([\w.-]+)\|[\w.|-]+[\]>](?=:\d)/g, '$1$2')
    .replace(/\$\(seq (\d+) (\d+)\)|`seq (\d+) (\d+)`/g, '{$1$3..$2$4}');
  const newCommand = (hasInput: boolean) => ({
    words: [] as PastedShellWord[],
    hasRedirectedInput: hasInput,
    hasRedirectedOutput: false,
  });
  let currentCommand = newCommand(false);
  const commands = [currentCommand];
  let isFileName = false;
  const remarkAt = source.search(TRAILING_PARENTHETICAL_PATTERN);
  while (tokenPattern.lastIndex < source.length) {
    const match = tokenPattern.exec(source);
    if (!match) return undefined;
    // To bash, these parentheses would be an error.
    const isRemark = shell === 'posix' && match.index === remarkAt;
    if (isRemark) return { commands, comment: source.slice(match.index) };
    const [, comment, separator, placeholder, redirection, word = ''] = match;
    if (comment) return { commands, comment };
    if (separator) {
      currentCommand.hasRedirectedOutput ||= separator === '|';
      currentCommand = newCommand(separator === '|');
      commands.push(currentCommand);
    } else if (redirection)
      currentCommand[redirection.startsWith('<') ? 'hasRedirectedInput' : 'hasRedirectedOutput'] = true;
    else if (!isFileName)
      currentCommand.words.push(placeholder ? { value: placeholder, kind: 'plain' } : readWord(word, syntax));
    isFileName = redirection !== undefined;
  }
  return { commands, comment: '' };
}

function readWord(
  word: string,
  { wordPieceSource, variablePattern, unescapeDoubleQuoted }: ShellSyntax,
): PastedShellWord {
  /** The part that the shell expands: all that is neither escaped nor in single quotes. */
  let expandable = '';
  let unquoted = '';
  let hasUndecodableEscape = false;
  const value = word.replace(
    new RegExp(wordPieceSource, 'gu'),
    (bare: string, double?: string, single?: string, escaped?: string) => {
      if (single !== undefined || escaped !== undefined)
        return single?.replaceAll("''", "'") ?? escaped ?? '';
      if (bare.startsWith("$'")) {
        const decoded = decodeAnsiCString(bare.slice(2, -1));
        hasUndecodableEscape ||= decoded === undefined;
        return decoded ?? bare;
      }
      expandable += bare;
      if (double === undefined) unquoted += bare;
      return double === undefined ? bare : unescapeDoubleQuoted(double);
    },
  );
  return {
    value,
    kind:
      hasUndecodableEscape || variablePattern.test(expandable)
        ? 'variable'
        : /\{\d+\.\.\d+\}/.test(unquoted)
          ? 'range'
          : 'plain',
  };
}

const ANSI_ESCAPES: Readonly<Record<string, string>> = {
  n: '\n',
  r: '\r',
  t: '\t',
  '\\': '\\',
  "'": "'",
  '"': '"',
};

/** The value of `$'…'`. Undefined if it has another escape, which may stand for a byte that is not text. */
function decodeAnsiCString(quoted: string): string | undefined {
  let isDecodable = true;
  const value = quoted.replace(/\\(?:x([0-7][\da-fA-F])|(.))/gs, (_, hex: string | undefined, char = '') => {
    const decoded = hex && hex !== '00' ? String.fromCharCode(Number.parseInt(hex, 16)) : ANSI_ESCAPES[char];
    isDecodable &&= decoded !== undefined;
    return decoded ?? '';
  });
  return isDecodable ? value : undefined;
}

/** How many words the ranges in a text stand for, at most. */
export function countWordsInBraceRanges(text: string): number {
  let count = 0;
  for (const [, first, last] of text.matchAll(/(?:\{|seq )(\d+)(?:\.\.| )(\d+)/g))
    count += Math.min(Math.max(Number(last) - Number(first) + 1, 0) || 0, SLOT_COUNT);
  return count;
}

/** Expands the one range in a word such as `key{1..3}`; undefined for a longer or more elaborate one. */
export function expandBraces(word: string): string[] | undefined {
  const [, before, first, last, after] = /^([^{]*)\{(0|[1-9]\d*)\.\.([1-9]\d*)\}([^{]*)$/.exec(word) ?? [];
  const length = Number(last) - Number(first) + 1;
  return length > 0 && length <= SLOT_COUNT
    ? Array.from({ length }, (_, i) => `${before}${Number(first) + i}${after}`)
    : undefined;
}

/** Options of `docker exec`, `docker compose exec` and `kubectl exec` that take a value. */
const EXEC_OPTIONS_WITH_VALUE = /^(?:-[euwnc]|--(?:env|env-file|user|workdir|index|namespace|container))$/;

/** The container in which `docker exec` and its relatives run a program, and that program with its arguments. */
export function parseContainerExec(
  words: readonly PastedShellWord[],
): { container: PastedShellWord; program: readonly PastedShellWord[] } | undefined {
  const values = words.map(({ value }) => value);
  const execIndex = values.indexOf('exec');
  if (execIndex < 0 || !/^(?:docker|podman|nerdctl|kubectl)/.test(values[0] ?? '')) return undefined;
  const skipOptions = (from: number): number => {
    let index = from;
    while (values[index]?.startsWith('-')) index += EXEC_OPTIONS_WITH_VALUE.test(values[index] ?? '') ? 2 : 1;
    return index;
  };
  const containerIndex = skipOptions(execIndex + 1);
  const container = words[containerIndex];
  return container && { container, program: words.slice(skipOptions(containerIndex + 1)) };
}

export const isRedisCli = (program: string): boolean =>
  /(?:^|[/\\])(?:redis|valkey)-cli(?:\.exe)?$/i.test(program);

/** The parsed arguments of a call of redis-cli. */
export interface PastedCliCall {
  readonly host: string | undefined;
  readonly port: string | undefined;
  readonly database: string;
  /** Empty if it opens a prompt. */
  readonly command: readonly PastedShellWord[];
  /** An option with which redis-cli does something other than send the command once, such as `--scan`. */
  readonly specialModeOption: string | undefined;
}

const CLI_OPTIONS_WITH_VALUE = /^(?:-[hpnuatdD]|--(?:user|pass|cacert|cacertdir|cert|key|sni))$/;

const CLI_FLAGS = /^(?:-[ce2346]|--(?:raw|no-raw|csv|json|tls|insecure|no-auth-warning|askpass))$/;

/** @param words the arguments of redis-cli. Its login is ignored, since the console has its own. */
export function parseRedisCliCall(words: readonly PastedShellWord[]): PastedCliCall {
  const options = new Map<string, string>();
  let specialModeOption: string | undefined;
  let index = 0;
  for (; !specialModeOption && words[index]?.value.startsWith('-'); index++) {
    const option = words[index]?.value ?? '';
    // Tutorials write `-p6380`, although redis-cli refuses it.
    if (/^-p\d+$/.test(option)) options.set('-p', option.slice(2));
    else if (CLI_OPTIONS_WITH_VALUE.test(option)) options.set(option, words[++index]?.value ?? '');
    else if (!CLI_FLAGS.test(option)) specialModeOption = option;
  }
  const [, host, port, database] =
    /^\w+:\/\/(?:.*@)?([^:/]+)(?::([^/]+))?(?:\/(\d+))?/.exec(options.get('-u') ?? '') ?? [];
  return {
    host: options.get('-h') ?? host,
    port: options.get('-p') ?? port,
    database: options.get('-n') ?? database ?? '0',
    command: words.slice(index),
    specialModeOption,
  };
}
