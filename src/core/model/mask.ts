/**
 * The only place that decides what is secret and how it is hidden: for everything shown, copied, logged or sent to the
 * dashboard, and for what a spec may contain. mask.test.ts sends every form of a secret through every way out: add new
 * forms and new ways there. A log line can have megabytes, so all of this takes linear time.
 */

export const SECRET_MASK = '•••';

/**
 * Names whose value is always secret, whether directive, sentinel setting, variable or option. User names
 * (`masteruser`) and paths (`tls-key-file`, `REDIS_PASSWORD_FILE`) are not secret.
 */
const SECRET_NAMES = new Set([
  'requirepass',
  'masterauth',
  'primaryauth',
  'tls-key-file-pass',
  'tls-client-key-file-pass',
  'auth-pass',
  'sentinel-pass',
  'rediscli_auth',
  'valkeycli_auth',
]);

/**
 * Other names that denote a password: `REDIS_PASSWORD`, `REDIS_REQUIREPASS`, `--sentinel-password`, `OSS_GLOBAL_PASSWORD`
 * of a module, `userPassword`.
 */
const SECRET_NAME_SUFFIX =
  /(?:[-_.](?:pass|passwd|passphrase|secret|token|requirepass|masterauth|primaryauth)|_auth|[\w.-]password)$/i;

/** Words that announce a secret only as an option (`-a x`, `--pass x`) or in an assignment (`password=x`). */
const SECRET_OPTIONS = new Set([
  'a',
  'auth',
  'authenticate',
  'pass',
  'passwd',
  'password',
  'secret',
  'token',
]);

/** Words that follow such a name in prose, and placeholders: "requirepass is set", "AUTH <password>". */
const NON_SECRET_WORD =
  /^(?:is|are|was|for|to|and|or|of|in|on|with|must|failed|called|command|pair|<\w+>|…)[.,;:)]*$/i;

/** This Bitnami variable ends like the name of a secret, but its value is yes or no. */
const ALLOW_EMPTY_PASSWORD = 'allow_empty_password';

export const isSecretName = (name: string): boolean =>
  SECRET_NAMES.has(name.toLowerCase()) ||
  (SECRET_NAME_SUFFIX.test(name) && name.toLowerCase() !== ALLOW_EMPTY_PASSWORD);

/** A directive's value, masked if it is secret. An empty value stays visible: it shows that no password is set. */
export function maskDirectiveValue(directive: string, value: string): string {
  return isSecretName(directive) && unquote(value.trim()) !== '' ? SECRET_MASK : value;
}

/**
 * Masks the secrets in configuration lines, command lines, commands, URLs, and whatever servers and engines say about
 * them.
 */
export function maskSecrets(text: string): string {
  // Each line stands alone, unless a backslash continues it.
  return text
    .split(/(?<!\\)\n/)
    .map((line) => {
      const masked = maskWords(
        [...line.matchAll(WORD)].map(([word]) => word),
        maskWord,
      );
      let wordIndex = 0;
      return line.replace(WORD, () => masked[wordIndex++] ?? '');
    })
    .join('\n');
}

/**
 * Renders a command line without its secrets. An argument counts as one word whatever it contains, unless it is a
 * script, as after `sh -c`.
 */
export function maskCommand(args: readonly string[]): string {
  return maskArguments(args).join(' ');
}

/** Like {@link maskCommand}, but returns each argument separately. */
export function maskArguments(args: readonly string[]): string[] {
  return maskWords(args, (arg) => maskAssignment(arg) ?? (/\s/.test(arg) ? maskSecrets(arg) : maskWord(arg)));
}

/**
 * Masks the secrets of a command line wherever a message repeats them. Only what was given is searched for, so that
 * advice and examples in the message stay readable.
 */
export function maskArgumentsEchoedIn(message: string, args: readonly string[]): string {
  // A message may repeat only the value of an option or one item of a list, and may quote it for a shell.
  const parts = args
    .flatMap((arg) => [arg, arg.replace(/^--[\w-]+=/, ''), ...arg.split(',')])
    .flatMap((part) => [part, part.replaceAll("'", "'\\''")]);
  let masked = message;
  for (const part of [...new Set(parts)].sort((a, b) => b.length - a.length)) {
    const maskedPart = maskArgument(part);
    if (maskedPart === part) continue;
    // A part that was already masked as running text may still show the end of a password with spaces.
    for (const form of [part, maskSecrets(part)]) masked = masked.replaceAll(form, () => maskedPart);
    // A URL that was taken for a path has lost a slash, or everything up to its last one.
    const start = maskedPart.indexOf(`${SECRET_MASK}@`);
    if (start >= 0)
      masked = masked.replaceAll(part.slice(start, part.lastIndexOf('@') + 1), `${SECRET_MASK}@`);
  }
  return masked;
}

/** Masks one argument. Also knows a login before an address without a scheme, which is too vague for running text. */
export function maskArgument(arg: string): string {
  // A password in a URL may contain spaces.
  const url = /^(\s*(?:redis|valkey)[\w+-]*:\/\/(?:[^:@/]*:)?).+(@[^@]*)$/is.exec(arg);
  const masked = maskCommand([url ? `${url[1]}${SECRET_MASK}${url[2]}` : arg]);
  if (masked !== arg || arg.includes('://') || arg.includes('@sha256:')) return masked;
  const login =
    /^([^:@/\\]*:)(?![\\/]).+(@[\w.:,[\]-]+(?:\/\d*)?)$|^[^/\\]+(@[\w.:[\]-]+:\d+(?:\/\d*)?)$/s.exec(arg);
  return login ? `${login[1] ?? ''}${SECRET_MASK}${login[2] ?? login[3]}` : arg;
}

/**
 * Whether a configuration line contains a password. The new name in `rename-command` is masked for display, but it is
 * no password.
 */
export const containsPassword = (line: string): boolean =>
  !/^\s*rename-command\s/i.test(line) && maskSecrets(line) !== line;

/** A word as shells and configuration files split it: up to the next unquoted space. */
const WORD = /(?:[^\s"'=]*=)?(?:"[^"\\]*(?:\\.[^"\\]*)*"|'[^'\\]*(?:\\.[^'\\]*)*')\S*|\S+/g;

/** What follows an opening quote, up to the closing one or as far as it can be read. */
const AFTER_DOUBLE_QUOTE = /^[^"\\]*(?:\\.[^"\\]*)*/;

const AFTER_SINGLE_QUOTE = /^[^'\\]*(?:\\.[^'\\]*)*/;

/** Masks the secrets in those quoted parts of a word that consist of several words themselves. */
function maskQuoted(word: string): string {
  // If a quote is not closed, neither are the escaped ones after it. Trying each would take quadratic time.
  const unclosedUntil = new Map<string, number>();
  let masked = '';
  let copiedUntil = 0;
  for (const { 0: quote, index } of word.matchAll(/["']/g)) {
    if (index < Math.max(copiedUntil, unclosedUntil.get(quote) ?? 0)) continue;
    const [text = ''] =
      (quote === '"' ? AFTER_DOUBLE_QUOTE : AFTER_SINGLE_QUOTE).exec(word.slice(index + 1)) ?? [];
    const end = index + 1 + text.length;
    if (word[end] === quote) {
      masked += word.slice(copiedUntil, index + 1) + (/\s/.test(text) ? maskSecrets(text) : text) + quote;
      copiedUntil = end + 1;
    } else unclosedUntil.set(quote, end);
  }
  return masked + word.slice(copiedUntil);
}

const unquote = (word: string): string => /^(["'])(.*)\1[.,:;)]*$/s.exec(word)?.[2] ?? word;

/** Masks words that are secret because of their position; `maskWithin` masks secrets within the remaining words. */
function maskWords(words: readonly string[], maskWithin: (word: string) => string): string[] {
  const names = words.map(parseTrailingName);
  const userIndex = names.findIndex(({ name }) => name === 'user' || name === 'setuser');
  const commandIndex = names.findIndex(({ name }) => COMMAND_WITH_AUTH.test(name));
  /** Which of the words that follow are secret. */
  let areNextWordsSecret: readonly boolean[] = [];
  return words.map((word, i) => {
    const unquotedWord = unquote(word);
    // `requirepass = x`, and lines continued with a backslash.
    if (/^[=:\\]$/.test(unquotedWord)) return word;
    const [mayBeSecret, ...areLaterWordsSecret] = areNextWordsSecret;
    const isSecret = mayBeSecret && !NON_SECRET_WORD.test(unquotedWord);
    areNextWordsSecret = isSecret || !mayBeSecret ? areLaterWordsSecret : [];
    if (isSecret) return unquotedWord === '' ? word : SECRET_MASK;
    // After `user NAME` come passwords and hashes to add or remove: `>x`, `#x`, `<x`, `!x`.
    if (userIndex >= 0 && i > userIndex + 1 && /^[><#!](?![=><]*$|…)/.test(unquotedWord))
      return `${unquotedWord[0]}${SECRET_MASK}`;
    areNextWordsSecret =
      findSecretPositionsAfter(names, i, i === 0 || (commandIndex >= 0 && commandIndex < i)) ??
      areNextWordsSecret;
    return maskWithin(word);
  });
}

/** The name a word ends with, in lower case; empty if there is none. */
interface TrailingName {
  readonly name: string;
  readonly isOption: boolean;
  readonly inCapitals: boolean;
}

/** `requirepass`, `--pass`, `"requirepass":`, `REDIS_ARGS=--requirepass`, and `"-a",` in a list */
function parseTrailingName(word: string): TrailingName {
  const [, dashes = '', rawName = '', suffix = ''] =
    /(?:^|[="'`({[,])(-*)(\w[\w.-]*)(["']?[=:,]?)$/.exec(word) ?? [];
  // In prose, a comma after a name introduces no value.
  const name = suffix.endsWith(',') && dashes === '' ? '' : rawName.toLowerCase();
  // In JSON, a quoted name with a colon introduces a value, as an option does.
  return { name, isOption: dashes !== '' || suffix === '":', inCapitals: rawName !== rawName.toLowerCase() };
}

/**
 * Which of the words after this one are secret; undefined if this word says nothing about them.
 * @param mayBeCommand whether the word is at a place where AUTH can be a command
 */
function findSecretPositionsAfter(
  names: readonly TrailingName[],
  index: number,
  mayBeCommand: boolean,
): readonly boolean[] | undefined {
  const { name = '', isOption = false, inCapitals = false } = names[index] ?? {};
  // `sentinel auth-pass NAME x` in a file, but `SENTINEL SET NAME auth-pass x` as a command, where NAME can be any
  // word.
  const inSentinelFile = names[index - 1]?.name === 'sentinel' && names[index - 2]?.name !== 'set';
  switch (name) {
    case 'auth-pass':
      return inSentinelFile ? [false, true] : [true];
    case 'rename-command':
      return inSentinelFile ? [false, false, true] : [false, true];
    case 'auth':
    case 'auth2':
      // The AUTH command, with or without a user. In lower case it counts only where a command can be; elsewhere "auth"
      // is an ordinary word.
      if (!isOption && (inCapitals || mayBeCommand)) return [true, true];
  }
  return isSecretName(name) || (isOption && SECRET_OPTIONS.has(name)) ? [true] : undefined;
}

const COMMAND_WITH_AUTH = /^(?:hello|migrate|.*-cli)$/;

/** Masks secrets within a word: assigned values, passwords in URLs, and secrets in quoted text. */
function maskWord(word: string): string {
  // A list without spaces, such as `["redis-cli","-a","x"]`.
  if (/["'],["']-/.test(word)) return maskWords(word.split(/(?<=["'],)(?=["'])/), maskWord).join('');
  if (/^\[[^"']*,-/.test(word)) return maskWords(word.split(/(?<=,)/), maskWord).join('');
  if (!/[=:"']/.test(word)) return word;
  return maskAssignment(word) ?? maskUrls(maskQuoted(word));
}

function maskUrls(word: string): string {
  if (!word.includes('@')) return word;
  return (
    word
      // In Redis URLs a lone word before the `@` is the password; in others it is the user.
      .replace(
        /((?:redis|valkey)[\w+-]{0,30}:\/\/(?:[^\s:@/,]*:)?)(?:(?!:\/\/)\S)+(?=@)/gi,
        `$1${SECRET_MASK}`,
      )
      // scheme://user:password@host. Digits followed by a slash are a port, and what comes after is a path.
      .replace(/(\b[a-z][\w+.-]{0,30}:\/\/[^\s:@/,]*:)(?!\d+\/)(?:(?!:\/\/)\S)+(?=@)/gi, `$1${SECRET_MASK}`)
  );
}

/** Masks `--requirepass=x`, `REDIS_PASSWORD=x`, `?password=x`, `{"password":"x"}`; undefined if the word assigns no secret. */
function maskAssignment(word: string): string | undefined {
  // An argument with spaces may be a script, whose later words are examined one by one.
  const [firstWord = ''] = word.split(/\s/, 1);
  for (const { 0: whole, 1: dashes, 2: name = '', 3: sign, index } of firstWord.matchAll(ASSIGNMENT)) {
    const end = index + whole.length;
    const isOption = sign !== ':' && SECRET_OPTIONS.has(name.toLowerCase()) && (dashes || name.length > 1);
    if ((isOption || isSecretName(name)) && unquote(word.slice(end)) !== '')
      return word.slice(0, end) + SECRET_MASK;
  }
  return undefined;
}

const ASSIGNMENT = /(?<![\w.-])(-*)(\w[\w.-]*)(=|:|":)/g;
