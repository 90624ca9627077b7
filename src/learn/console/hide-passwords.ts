import { distance } from 'fastest-levenshtein';
import { isSecretName, MASK, maskArguments, maskSecrets } from '../../core/model/mask';
import { decode, isCommand, type TypedReply } from '../../core/model/parse/typed-command';
import { joinWords, splitLine } from './command-line';

/** A typed line as it may be shown and stored. */
export interface MaskedLine {
  readonly line: string;
  readonly words: readonly string[];
  /** The words that were replaced. */
  readonly hidden: readonly string[];
}

const isLike = (word: string, ...names: string[]): boolean =>
  names.some((name) => distance(word.toLowerCase(), name) <= 2);

/**
 * Hides what `mask.ts` calls secret. People also mistype the word before a password, and forget a quote.
 * @param known passwords that are hidden wherever they are a word
 */
export function maskLine(line: string, known: ReadonlySet<string>): MaskedLine {
  // A Chinese input method types wide spaces, at which a server does not split.
  const split = /^\S*(?: \S*){0,3}[^\S \t]/.test(line) ? undefined : splitLine(line)?.map(decode);
  const typed = split ?? line.split(/[\s"']+/).filter(Boolean);
  // A line from a tutorial may begin with the prompt.
  const start = typed[0]?.endsWith('>') ? 1 : 0;
  const name = typed[start] ?? '';
  const isLogin = isLike(name, 'auth') && /^(a|u[at])/i.test(name);
  const isSetting = isLike(name, 'config', 'sentinel') && !/^get$/i.test(typed[1] ?? '');
  const masked = isCommand(typed, 'CONFIG GET') ? typed : maskArguments(typed);
  let isAfterSecret = false;
  const words = typed.map((word, i) => {
    const isValue =
      isSetting && isLike(typed[i - 1] ?? '', 'requirepass', 'masterauth', 'primaryauth', 'auth-pass');
    const isSecret = known.has(word) || (isLogin && i > start) || isValue || (!split && isAfterSecret);
    const shown = isSecret && word !== '' ? MASK : (masked[i] ?? word);
    isAfterSecret ||= shown !== word;
    return shown;
  });
  const hidden = typed.filter((word, i) => word !== words[i]);
  return { line: hidden.length > 0 ? joinWords(words) : line.trim(), words, hidden };
}

/** Commands whose replies quote settings or other commands. All other replies are the user's data. */
const QUOTING = ['CONFIG', 'ACL', 'SENTINEL', 'SLOWLOG', 'COMMANDLOG', 'MODULE', 'EXEC'];

/** A reply without passwords and their hashes. */
export function maskReply(reply: TypedReply, command: MaskedLine, known: ReadonlySet<string>): TypedReply {
  const quotes = isCommand(command.words, ...QUOTING);
  const mask = (part: TypedReply, name = ''): TypedReply => {
    if (part.kind === 'error') return { ...part, value: maskError(part.value, command) };
    if (part.kind === 'array') {
      const nameOf = (before?: TypedReply): string => (before?.kind === 'string' ? decode(before.bytes) : '');
      const items = part.items.map((item, i) =>
        mask(item, name === 'passwords' ? name : nameOf(part.items[i - 1])),
      );
      return { ...part, items };
    }
    if (part.kind !== 'string' || part.bytes.length === 0) return part;
    const value = decode(part.bytes);
    const isSecret = known.has(value) || (quotes && (isSecretName(name) || name === 'passwords'));
    const shown = isSecret ? MASK : quotes ? maskSecrets(value) : value;
    return shown === value ? part : { kind: 'status', value: `"${shown}"` };
  };
  return mask(reply);
}

/** Servers quote the arguments that they reject, and shorten long ones. */
function maskError(message: string, { hidden }: MaskedLine): string {
  const starts = hidden.flatMap((word) => {
    const quote = message.search(/['`]/);
    const at = quote < 0 ? -1 : message.indexOf(word.slice(0, 4), quote);
    return at < 0 ? [] : [at];
  });
  return starts.length === 0 ? message : message.slice(0, Math.min(...starts)) + MASK;
}
