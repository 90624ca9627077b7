/** The programs whose effects are known, each with the options that are supported. */
import { containerBaseName, type FileState, resolveContainerPath } from '../container';
import { appendContent, contentChars, contentLength, type FileContent, toFileContent } from '../content';
import { type TracedText, untraced, type Word } from '../traced';
import { unsupportedSyntaxError, wouldFailError } from '../unknown';
import { isKnownWord, isSingleValue, unknownText, unknownValue } from '../unknown-text';
import { type ProgramOptions, parseProgramOptions } from './options';
import { envsubst } from './printing';
import { type CommandCall, type CommandHandler, outcomeWithOutput } from './run';
import { sed } from './sed';
import { commandOutcomeOf } from './state';

function requireOptions(
  { name, args, span }: CommandCall,
  flagLetters: string,
  valueLetters = '',
): ProgramOptions {
  const options = parseProgramOptions(args, flagLetters, valueLetters);
  if (!options) throw unsupportedSyntaxError(name, span);
  return options;
}

const inputOf = ({ context }: CommandCall): FileContent => context.input ?? toFileContent(unknownText());

/** A line with a value that only the running container knows. */
export const unknownValueLine = (): TracedText => unknownValue().concat(untraced('\n'));

const cat: CommandHandler = (call) => {
  const { state, context, run, span } = call;
  const { operands } = requireOptions(call, '');
  if (operands.length === 0) return { ok: run.print(state, context.output, inputOf(call)) };
  const paths = operands.map((word) => run.resolvePath(state, word));
  if (paths.some((path) => path === context.output)) throw unsupportedSyntaxError('cat', span);
  const isUnseen = paths.some((path) => run.fileState(state, path).kind === 'unseen');
  // As in `$(cat /run/secrets/password)`.
  if (isUnseen && operands.length === 1 && context.output?.startsWith('value:'))
    return outcomeWithOutput(call, unknownValueLine(), undefined);
  let content: FileContent = [];
  for (const word of operands) {
    content = appendContent(content, run.readFile(state, word));
    run.budget.spend(content.length + (content.at(-1)?.text.length ?? 0));
  }
  return commandOutcomeOf(run.print(state, context.output, content), isUnseen ? undefined : true);
};

const tee: CommandHandler = (call) => {
  const { context, run } = call;
  const { flags, operands } = requireOptions(call, 'a');
  const [word] = operands;
  if (!word || operands.length > 1) throw unsupportedSyntaxError('tee', call.span);
  const path = run.resolvePath(call.state, word);
  const kind = run.kindOf(call.state, path);
  if (kind === 'folder') throw wouldFailError(call.span);
  const existingContent = flags === '' || kind === 'absent' ? [] : run.readFile(call.state, word);
  const opened = run.writeFile(call, path, { kind: 'text', content: existingContent });
  return { ok: run.print(run.print(opened, path, inputOf(call)), context.output, inputOf(call)) };
};

/** `cp` and `mv`, for one file. */
const copy: CommandHandler = (call) => {
  const { name, state, run, span } = call;
  const { flags, operands } = requireOptions(call, name === 'cp' ? 'fnp' : 'f');
  const [from, to] = operands;
  if (!from || !to || operands.length > 2) throw unsupportedSyntaxError(name, span);
  const source = run.resolvePath(state, from);
  const target = copyTargetOf(source, to, call);
  const content = run.readFile(state, from);
  const isSeen = run.fileState(state, source).kind === 'text';
  const targetKind = flags.includes('n') ? run.fileState(state, target).kind : run.kindOf(state, target);
  if (source === target || targetKind === 'folder') throw wouldFailError(span);
  // Versions of cp disagree on whether that is a failure.
  if (flags.includes('n') && targetKind !== 'absent')
    return commandOutcomeOf(
      targetKind === 'text' ? state : run.writeFile(call, target, { kind: 'unseen' }),
      undefined,
    );
  const file: FileState = isSeen ? { kind: 'text', content } : { kind: 'unseen' };
  const copied = run.writeFile(call, target, file, name === 'mv' ? 'replace' : undefined);
  const after =
    name === 'mv' ? run.writeFile({ ...call, state: copied }, source, { kind: 'absent' }, 'replace') : copied;
  if (!isSeen && name === 'mv') throw unsupportedSyntaxError(name, span);
  return commandOutcomeOf(after, isSeen || undefined);
};

function copyTargetOf(source: string, to: Word, { name, state, run, span }: CommandCall): string {
  const path = run.resolvePath(state, to);
  const isNamedAsFolder = to.value.endsWith('/') || path === state.folder;
  const isNamedAsFile = !isNamedAsFolder && /\.(?:conf|acl|tmp|sh)$/.test(path) && !state.files.has(path);
  const kind = isNamedAsFile ? 'text' : run.kindOf(state, path);
  if (kind === 'folder' || (isNamedAsFolder && kind === 'unseen'))
    return resolveContainerPath(path, containerBaseName(source));
  if (isNamedAsFolder || (kind === 'unseen' && !state.files.has(path)))
    throw unsupportedSyntaxError(name, span);
  return path;
}

const rm: CommandHandler = (call) => {
  const { flags, operands } = requireOptions(call, 'f');
  let { state } = call;
  for (const word of operands) {
    const path = call.run.resolvePath(state, word);
    if (call.run.kindOf(state, path) === 'folder') throw wouldFailError(call.span);
    state = call.run.writeFile({ ...call, state }, path, { kind: 'absent' }, 'replace');
  }
  return commandOutcomeOf(state, flags !== '' || undefined);
};

const touch: CommandHandler = (call) => {
  let { state } = call;
  for (const word of requireOptions(call, '').operands) {
    const path = call.run.resolvePath(state, word);
    if (call.run.kindOf(state, path) === 'absent')
      state = call.run.writeFile({ ...call, state }, path, { kind: 'text', content: [] });
  }
  return commandOutcomeOf(state, undefined);
};

const mkdir: CommandHandler = (call) => {
  const { run } = call;
  const { flags, operands } = requireOptions(call, 'p', 'm');
  let { state } = call;
  for (const word of operands) {
    const parts = run.resolvePath(state, word).split('/');
    run.budget.spend(parts.length * word.value.length);
    for (let length = flags.includes('p') ? 2 : parts.length; length <= parts.length; length++) {
      const path = parts.slice(0, length).join('/');
      const kind = run.kindOf(state, path);
      if (kind === 'text') throw wouldFailError(call.span);
      if (kind === 'absent') state = run.writeFile({ ...call, state }, path, { kind: 'folder' });
      else if (length === parts.length) state = run.withFile(state, path, { kind: 'folder' });
    }
  }
  return commandOutcomeOf(state, undefined);
};

/** A program that changes no file, prints nothing, and may fail. */
const silentProgram =
  (flagLetters: string): CommandHandler =>
  (call) => {
    requireOptions(call, flagLetters);
    return commandOutcomeOf(call.state, undefined);
  };

/** A program that changes no file with any option, and tells something about the container or its network. */
const printsOneValue: CommandHandler = (call) => outcomeWithOutput(call, unknownValueLine(), undefined);

/** Like {@link printsOneValue}, but its output may be anything. */
const printsAnything: CommandHandler = (call) => outcomeWithOutput(call, unknownText(), undefined);

const restrictArgs =
  (isSupported: (args: readonly string[]) => boolean, handler: CommandHandler): CommandHandler =>
  (call) => {
    if (!isSupported(call.args.map(({ value }) => value))) throw unsupportedSyntaxError(call.name, call.span);
    return handler(call);
  };

/**
 * A program that changes no file, and prints a part of its input. A part of one value is one value.
 * @param operandCount how many operands it has if it reads its standard input
 */
const filterProgram =
  (flagLetters: string, valueLetters: string, operandCount: number): CommandHandler =>
  (call) => {
    const options = parseProgramOptions(call.args, flagLetters, valueLetters);
    const input = inputOf(call);
    call.run.budget.spend(input.length === 1 ? contentLength(input) : 1);
    const isValue =
      input.length === 1 && isSingleValue(contentChars(input).filter(({ char }) => char !== '\n'));
    if (call.name === 'grep' && options?.flags.includes('q')) return commandOutcomeOf(call.state, undefined);
    const isPart = isValue && options?.operands.length === operandCount && call.args.every(isKnownWord);
    return outcomeWithOutput(call, isPart ? unknownValueLine() : unknownText(), undefined);
  };

/** An awk program that prints one field. Any other awk program may write files. */
const AWK_PRINT_FIELD_PATTERN = /^(?:\/[\w .:^]*\/|NR==\d+|END)?\{print\$(?:\d+|NF)(?:;exit)?;?\}$/;

const awk = restrictArgs(
  (args) => {
    const [program = '', ...files] = args.slice(args[0] === '-F' ? 2 : args[0]?.startsWith('-F') ? 1 : 0);
    return (
      AWK_PRINT_FIELD_PATTERN.test(program.replaceAll(' ', '')) &&
      files.every((file) => !file.startsWith('-'))
    );
  },
  filterProgram('', 'F', 1),
);

export const PROGRAM_HANDLERS: ReadonlyMap<string, CommandHandler> = new Map<string, CommandHandler>([
  ['cat', cat],
  ['tee', tee],
  ['cp', copy],
  ['mv', copy],
  ['rm', rm],
  ['touch', touch],
  ['mkdir', mkdir],
  ['sed', sed],
  ['envsubst', envsubst],
  ['chmod', silentProgram('Rf')],
  ['chown', silentProgram('Rfh')],
  ['chgrp', silentProgram('Rfh')],
  ['sleep', silentProgram('')],
  [
    'yes',
    restrictArgs(
      (args) => args.join() === 'yes',
      (call) => outcomeWithOutput(call, untraced('yes\n').concat(unknownText()), undefined),
    ),
  ],
  ['getent', printsOneValue],
  ['nslookup', printsOneValue],
  ['dig', printsOneValue],
  ['ping', printsOneValue],
  ['id', printsOneValue],
  ['whoami', printsOneValue],
  ['nproc', printsOneValue],
  ['hostname', restrictArgs((args) => args.every((one) => /^-[fiIs]$/.test(one)), printsOneValue)],
  [
    'nc',
    restrictArgs(
      (args) => args.some((one) => /^-[vn]?z[vn]?$/.test(one)) && !args.some((one) => /^-\w*[ceo]/.test(one)),
      printsAnything,
    ),
  ],
  ['date', printsAnything],
  ['expr', restrictArgs((args) => args.length === 3 && /^[-+]$/.test(args[1] ?? ''), printsOneValue)],
  ['ls', printsAnything],
  ['seq', printsAnything],
  ['sysctl', printsAnything],
  ['grep', filterProgram('EFioqsvw', 'm', 1)],
  ['head', filterProgram('0123456789', 'cn', 0)],
  ['tail', filterProgram('0123456789', 'cn', 0)],
  ['cut', filterProgram('', 'cdf', 0)],
  ['tr', filterProgram('d', '', 1)],
  ['wc', filterProgram('clw', '', 0)],
  ['awk', awk],
]);
