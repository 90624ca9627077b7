import { distance } from 'fastest-levenshtein';
import { isSecretName, maskArguments, maskSecrets, SECRET_MASK } from '../../core/model/mask';
import { joinCommandLine, splitCommandLine } from './command-line';
import { decodeUtf8, matchesCommandName, type RespReply } from './typed-command';

/** A typed line as it may be shown and stored. */
export interface MaskedCommandLine {
  readonly line: string;
  readonly args: readonly string[];
  /** The arguments that were masked. */
  readonly secrets: readonly string[];
}

const isNearlyOneOf = (word: string, ...names: string[]): boolean =>
  names.some((name) => distance(word.toLowerCase(), name) <= 2);

/**
 * Hides what `mask.ts` calls secret. People also mistype the word before a password, and forget a quote.
 * @param knownPasswords passwords that are hidden wherever they are a whole argument
 */
export function maskPasswordsInLine(line: string, knownPasswords: ReadonlySet<string>): MaskedCommandLine {
  // A Chinese input method types wide spaces, at which a server does not split.
  const parsedArgs = /^\S*(?: \S*){0,3}[^\S \t]/.test(line)
    ? undefined
    : splitCommandLine(line)?.map(decodeUtf8);
  const typedArgs = parsedArgs ?? line.split(/[\s"']+/).filter(Boolean);
  // A line from a tutorial may begin with the prompt.
  const commandIndex = typedArgs[0]?.endsWith('>') ? 1 : 0;
  const name = typedArgs[commandIndex] ?? '';
  const isLogin = isNearlyOneOf(name, 'auth') && /^(a|u[at])/i.test(name);
  const isConfigSet = isNearlyOneOf(name, 'config', 'sentinel') && !/^get$/i.test(typedArgs[1] ?? '');
  const maskedArgs = matchesCommandName(typedArgs, 'CONFIG GET') ? typedArgs : maskArguments(typedArgs);
  let isAfterSecret = false;
  const args = typedArgs.map((word, i) => {
    const isPasswordValue =
      isConfigSet &&
      isNearlyOneOf(typedArgs[i - 1] ?? '', 'requirepass', 'masterauth', 'primaryauth', 'auth-pass');
    const isSecret =
      knownPasswords.has(word) ||
      (isLogin && i > commandIndex) ||
      isPasswordValue ||
      (!parsedArgs && isAfterSecret);
    const displayed = isSecret && word !== '' ? SECRET_MASK : (maskedArgs[i] ?? word);
    isAfterSecret ||= displayed !== word;
    return displayed;
  });
  const secrets = typedArgs.filter((word, i) => word !== args[i]);
  return { line: secrets.length > 0 ? joinCommandLine(args) : line.trim(), args, secrets };
}

/** Commands whose replies quote settings or other commands. All other replies are the user's data. */
const COMMANDS_THAT_ECHO_SECRETS = ['CONFIG', 'ACL', 'SENTINEL', 'SLOWLOG', 'COMMANDLOG', 'MODULE', 'EXEC'];

/** A reply without passwords and their hashes. */
export function maskPasswordsInReply(
  reply: RespReply,
  command: MaskedCommandLine,
  knownPasswords: ReadonlySet<string>,
): RespReply {
  const mayEchoSecrets = matchesCommandName(command.args, ...COMMANDS_THAT_ECHO_SECRETS);
  const mask = (part: RespReply, fieldName = ''): RespReply => {
    if (part.kind === 'error') return { ...part, value: maskPasswordsInError(part.value, command) };
    if (part.kind === 'array') {
      const nameOf = (previous?: RespReply): string =>
        previous?.kind === 'string' ? decodeUtf8(previous.bytes) : '';
      const items = part.items.map((item, i) =>
        mask(item, fieldName === 'passwords' ? fieldName : nameOf(part.items[i - 1])),
      );
      return { ...part, items };
    }
    if (part.kind !== 'string' || part.bytes.length === 0) return part;
    const value = decodeUtf8(part.bytes);
    const isSecret =
      knownPasswords.has(value) || (mayEchoSecrets && (isSecretName(fieldName) || fieldName === 'passwords'));
    const displayed = isSecret ? SECRET_MASK : mayEchoSecrets ? maskSecrets(value) : value;
    return displayed === value ? part : { kind: 'status', value: `"${displayed}"` };
  };
  return mask(reply);
}

/** Servers quote the arguments that they reject, and shorten long ones. */
function maskPasswordsInError(message: string, { secrets }: MaskedCommandLine): string {
  const secretOffsets = secrets.flatMap((word) => {
    const quoteOffset = message.search(/['`]/);
    const offset = quoteOffset < 0 ? -1 : message.indexOf(word.slice(0, 4), quoteOffset);
    return offset < 0 ? [] : [offset];
  });
  return secretOffsets.length === 0 ? message : message.slice(0, Math.min(...secretOffsets)) + SECRET_MASK;
}
