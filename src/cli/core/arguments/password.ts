import { createReadStream } from 'node:fs';
import { createInterface } from 'node:readline/promises';
import { type Readable, Writable } from 'node:stream';
import { getSystemErrorMap } from 'node:util';
import type { Command } from 'commander';
import { Cancelled, Failure } from '../../../core/model/failure';
import type { Login } from '../../../core/model/secrets';
import { text } from '../../../core/model/text';
import { assertSupportedEncoding, decodeText } from '../../../core/model/util/decode-text';

/** Where a password comes from. It is never an argument, which other users and the shell's history would see. */
export interface PasswordOptions {
  readonly passwordEnv?: string;
  /** `-` for standard input. */
  readonly passwordFile?: string;
  readonly askPassword?: true;
  readonly user?: string;
}

export const PASSWORD_OPTIONS_TEXT = '--password-env, --password-file or --ask-password';

/** The options with which another command gets the same password. */
export function passwordArguments({ passwordEnv, passwordFile, askPassword }: PasswordOptions): string[] {
  if (askPassword) return ['--ask-password'];
  if (passwordEnv !== undefined) return ['--password-env', passwordEnv];
  return passwordFile === undefined ? [] : ['--password-file', passwordFile];
}

/** The login that the options ask for, if any. @throws Failure, Cancelled */
export async function readLogin(options: PasswordOptions): Promise<Login | undefined> {
  const { user } = options;
  const password = await readPassword(options);
  if (password === '') throw new Failure(text('The password is empty'));
  if (password !== undefined)
    return user === undefined || user === 'default' ? { password } : { user, password };
  if (user !== undefined) throw new Failure(text('--user needs {0}', PASSWORD_OPTIONS_TEXT));
  return undefined;
}

/** Errors do not repeat the option's value, in case it is the password itself. */
async function readPassword({
  passwordEnv,
  passwordFile,
  askPassword,
}: PasswordOptions): Promise<string | undefined> {
  if (askPassword) return promptForPassword();
  if (passwordEnv !== undefined) {
    const password = process.env[passwordEnv];
    if (password !== undefined) return password;
    throw new Failure(text('The environment variable given with --password-env is not set'), {
      next: text('Give the variable’s name without a dollar sign, and export the variable.'),
    });
  }
  if (passwordFile === undefined) return undefined;
  const bytes = await readPasswordFile(passwordFile === '-' ? process.stdin : createReadStream(passwordFile));
  const content = decodeText(bytes);
  assertSupportedEncoding(content, '--password-file');
  const [line = '', ...otherLines] = content.split('\n');
  const password = line.replace(/\r+$/, '');
  if (otherLines.some((other) => other.trim() !== ''))
    throw new Failure(text('The password file has more than one line'));
  return password;
}

const MAX_FILE_BYTES = 2 ** 20;

/** Stops early in a large file or an endless stream. @throws Failure */
async function readPasswordFile(stream: Readable): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  try {
    for await (const chunk of stream) {
      chunks.push(chunk);
      size += chunk.length;
      if (size > MAX_FILE_BYTES) break;
    }
  } catch (error) {
    const { code, errno = 0 } = error as NodeJS.ErrnoException;
    throw new Failure(text('The file given with --password-file cannot be read'), {
      why: getSystemErrorMap().get(errno)?.join(': ') ?? code,
    });
  }
  if (size <= MAX_FILE_BYTES) return Buffer.concat(chunks);
  throw new Failure(text('The file given with --password-file cannot be read'), {
    next: text('The file is larger than 1 MB. Check that it is the right one.'),
  });
}

async function promptForPassword(): Promise<string> {
  if (!process.stdin.isTTY)
    throw new Failure(text('--ask-password needs a terminal'), {
      next: text('Use --password-env or --password-file.'),
    });
  const mutedOutput = new Writable({ write: (_chunk, _encoding, done) => done() });
  const terminal = createInterface({ input: process.stdin, output: mutedOutput, terminal: true });
  process.stderr.write('Password: ');
  try {
    return await new Promise((resolve, reject) => {
      terminal.once('line', resolve);
      terminal.once('close', () => reject(new Cancelled()));
    });
  } finally {
    terminal.close();
    process.stderr.write('\n');
  }
}

/**
 * `--password secret` looks as if it set the password. It cannot be refused, because `up --password shop` is a valid
 * way to create shop.
 * @throws CommanderError if the value can be nothing else; Commander's own message would repeat it
 */
export function warnIfPasswordFlagHasValue(program: Command, args: readonly string[]): void {
  const argsBeforeSeparator = args.includes('--') ? args.slice(0, args.indexOf('--')) : args;
  const advice = `To give one, use ${PASSWORD_OPTIONS_TEXT}.`;
  if (argsBeforeSeparator.some((word) => word.startsWith('--password=')))
    program.error(`error: --password takes no password. ${advice}`);
  const nextArg = argsBeforeSeparator.includes('--password')
    ? argsBeforeSeparator[argsBeforeSeparator.indexOf('--password') + 1]
    : undefined;
  if (nextArg === undefined || nextArg.startsWith('-')) return;
  const explanation = argsBeforeSeparator.includes('up')
    ? ': the next word is read as the topology’s name, and the password is generated'
    : '';
  process.stderr.write(`▲ --password takes no password${explanation}. ${advice}\n`);
}
