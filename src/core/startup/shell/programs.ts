/** The programs whose effects are known, each with the options that are supported. */
import { type ContainerFileState, containerBaseName, resolveContainerPath } from '../container';
import {
  appendContent,
  contentChars,
  contentLength,
  type TracedFileContent,
  toTracedFileContent,
} from '../content';
import { type TracedText, type TracedWord, toUntracedText } from '../traced';
import { commandWouldFailError, unsupportedSyntaxError } from '../unknown';
import {
  isFullyKnownWord,
  isSingleValue,
  unknownTextPlaceholder,
  unknownWordPlaceholder,
} from '../unknown-text';
import { type ParsedProgramOptions, parseProgramOptions } from './options';
import { envsubstHandler } from './printing';
import { sedHandler } from './sed';
import { outcomeWithOutput, type ShellCommandCall, type ShellCommandHandler } from './shell-simulation';
import { outcomeOfStatus } from './state';

function requireOptions(
  { name, args, span }: ShellCommandCall,
  flagLetters: string,
  valueLetters = '',
): ParsedProgramOptions {
  const options = parseProgramOptions(args, flagLetters, valueLetters);
  if (!options) throw unsupportedSyntaxError(name, span);
  return options;
}

const stdinOf = ({ context }: ShellCommandCall): TracedFileContent =>
  context.stdin ?? toTracedFileContent(unknownTextPlaceholder());

/** A line with a value that only the running container knows. */
export const unknownValueLine = (): TracedText => unknownWordPlaceholder().concat(toUntracedText('\n'));

const catHandler: ShellCommandHandler = (call) => {
  const { state, context, simulation, span } = call;
  const { operands } = requireOptions(call, '');
  if (operands.length === 0)
    return { stateOnSuccess: simulation.appendOutput(state, context.stdoutPath, stdinOf(call)) };
  const paths = operands.map((word) => simulation.resolvePath(state, word));
  if (paths.some((path) => path === context.stdoutPath)) throw unsupportedSyntaxError('cat', span);
  const hasUnknownFile = paths.some((path) => simulation.fileState(state, path).kind === 'unseen');
  // As in `$(cat /run/secrets/password)`.
  if (hasUnknownFile && operands.length === 1 && context.stdoutPath?.startsWith('value:'))
    return outcomeWithOutput(call, unknownValueLine(), undefined);
  let content: TracedFileContent = [];
  for (const word of operands) {
    content = appendContent(content, simulation.readFile(state, word));
    simulation.budget.spend(content.length + (content.at(-1)?.text.length ?? 0));
  }
  return outcomeOfStatus(
    simulation.appendOutput(state, context.stdoutPath, content),
    hasUnknownFile ? undefined : true,
  );
};

const teeHandler: ShellCommandHandler = (call) => {
  const { context, simulation } = call;
  const { flags, operands } = requireOptions(call, 'a');
  const [word] = operands;
  if (!word || operands.length > 1) throw unsupportedSyntaxError('tee', call.span);
  const path = simulation.resolvePath(call.state, word);
  const kind = simulation.entryKindAt(call.state, path);
  if (kind === 'folder') throw commandWouldFailError(call.span);
  const existingContent = flags === '' || kind === 'absent' ? [] : simulation.readFile(call.state, word);
  const stateWithOpenFile = simulation.writeFile(call, path, { kind: 'text', content: existingContent });
  return {
    stateOnSuccess: simulation.appendOutput(
      simulation.appendOutput(stateWithOpenFile, path, stdinOf(call)),
      context.stdoutPath,
      stdinOf(call),
    ),
  };
};

/** `cp` and `mv`, for one file. */
const copyOrMoveHandler: ShellCommandHandler = (call) => {
  const { name, state, simulation, span } = call;
  const { flags, operands } = requireOptions(call, name === 'cp' ? 'fnp' : 'f');
  const [from, to] = operands;
  if (!from || !to || operands.length > 2) throw unsupportedSyntaxError(name, span);
  const source = simulation.resolvePath(state, from);
  const target = copyTargetOf(source, to, call);
  const content = simulation.readFile(state, from);
  const isSourceReadable = simulation.fileState(state, source).kind === 'text';
  const targetKind = flags.includes('n')
    ? simulation.fileState(state, target).kind
    : simulation.entryKindAt(state, target);
  if (source === target || targetKind === 'folder') throw commandWouldFailError(span);
  // Versions of cp disagree on whether that is a failure.
  if (flags.includes('n') && targetKind !== 'absent')
    return outcomeOfStatus(
      targetKind === 'text' ? state : simulation.writeFile(call, target, { kind: 'unseen' }),
      undefined,
    );
  const file: ContainerFileState = isSourceReadable ? { kind: 'text', content } : { kind: 'unseen' };
  const stateAfterCopy = simulation.writeFile(call, target, file, name === 'mv' ? 'replace' : undefined);
  const finalState =
    name === 'mv'
      ? simulation.writeFile({ ...call, state: stateAfterCopy }, source, { kind: 'absent' }, 'replace')
      : stateAfterCopy;
  if (!isSourceReadable && name === 'mv') throw unsupportedSyntaxError(name, span);
  return outcomeOfStatus(finalState, isSourceReadable || undefined);
};

function copyTargetOf(
  source: string,
  to: TracedWord,
  { name, state, simulation, span }: ShellCommandCall,
): string {
  const path = simulation.resolvePath(state, to);
  const isNamedAsFolder = to.value.endsWith('/') || path === state.workingDir;
  const isNamedAsFile =
    !isNamedAsFolder && /\.(?:conf|acl|tmp|sh)$/.test(path) && !state.changedFiles.has(path);
  const kind = isNamedAsFile ? 'text' : simulation.entryKindAt(state, path);
  if (kind === 'folder' || (isNamedAsFolder && kind === 'unseen'))
    return resolveContainerPath(path, containerBaseName(source));
  if (isNamedAsFolder || (kind === 'unseen' && !state.changedFiles.has(path)))
    throw unsupportedSyntaxError(name, span);
  return path;
}

const rmHandler: ShellCommandHandler = (call) => {
  const { flags, operands } = requireOptions(call, 'f');
  let { state } = call;
  for (const word of operands) {
    const path = call.simulation.resolvePath(state, word);
    if (call.simulation.entryKindAt(state, path) === 'folder') throw commandWouldFailError(call.span);
    state = call.simulation.writeFile({ ...call, state }, path, { kind: 'absent' }, 'replace');
  }
  return outcomeOfStatus(state, flags !== '' || undefined);
};

const touchHandler: ShellCommandHandler = (call) => {
  let { state } = call;
  for (const word of requireOptions(call, '').operands) {
    const path = call.simulation.resolvePath(state, word);
    if (call.simulation.entryKindAt(state, path) === 'absent')
      state = call.simulation.writeFile({ ...call, state }, path, { kind: 'text', content: [] });
  }
  return outcomeOfStatus(state, undefined);
};

const mkdirHandler: ShellCommandHandler = (call) => {
  const { simulation } = call;
  const { flags, operands } = requireOptions(call, 'p', 'm');
  let { state } = call;
  for (const word of operands) {
    const parts = simulation.resolvePath(state, word).split('/');
    simulation.budget.spend(parts.length * word.value.length);
    for (let length = flags.includes('p') ? 2 : parts.length; length <= parts.length; length++) {
      const path = parts.slice(0, length).join('/');
      const kind = simulation.entryKindAt(state, path);
      if (kind === 'text') throw commandWouldFailError(call.span);
      if (kind === 'absent') state = simulation.writeFile({ ...call, state }, path, { kind: 'folder' });
      else if (length === parts.length) state = simulation.withFile(state, path, { kind: 'folder' });
    }
  }
  return outcomeOfStatus(state, undefined);
};

/** A program that changes no file, prints nothing, and may fail. */
const createSilentHandler =
  (flagLetters: string): ShellCommandHandler =>
  (call) => {
    requireOptions(call, flagLetters);
    return outcomeOfStatus(call.state, undefined);
  };

/** A program that changes no file with any option, and tells something about the container or its network. */
const printUnknownValue: ShellCommandHandler = (call) =>
  outcomeWithOutput(call, unknownValueLine(), undefined);

/** Like {@link printUnknownValue}, but its output may be anything. */
const printUnknownText: ShellCommandHandler = (call) =>
  outcomeWithOutput(call, unknownTextPlaceholder(), undefined);

const restrictArgs =
  (isSupported: (args: readonly string[]) => boolean, handler: ShellCommandHandler): ShellCommandHandler =>
  (call) => {
    if (!isSupported(call.args.map(({ value }) => value))) throw unsupportedSyntaxError(call.name, call.span);
    return handler(call);
  };

/**
 * A program that changes no file, and prints a part of its input. A part of one value is one value.
 * @param operandCount how many operands it has if it reads its standard input
 */
const createFilterHandler =
  (flagLetters: string, valueLetters: string, operandCount: number): ShellCommandHandler =>
  (call) => {
    const options = parseProgramOptions(call.args, flagLetters, valueLetters);
    const input = stdinOf(call);
    call.simulation.budget.spend(input.length === 1 ? contentLength(input) : 1);
    const isInputSingleValue =
      input.length === 1 && isSingleValue(contentChars(input).filter(({ char }) => char !== '\n'));
    if (call.name === 'grep' && options?.flags.includes('q')) return outcomeOfStatus(call.state, undefined);
    const printsPartOfValue =
      isInputSingleValue && options?.operands.length === operandCount && call.args.every(isFullyKnownWord);
    return outcomeWithOutput(
      call,
      printsPartOfValue ? unknownValueLine() : unknownTextPlaceholder(),
      undefined,
    );
  };

/** An awk program that prints one field. Any other awk program may write files. */
const AWK_PRINT_FIELD_PATTERN = /^(?:\/[\w .:^]*\/|NR==\d+|END)?\{print\$(?:\d+|NF)(?:;exit)?;?\}$/;

const awkHandler = restrictArgs(
  (args) => {
    const [program = '', ...files] = args.slice(args[0] === '-F' ? 2 : args[0]?.startsWith('-F') ? 1 : 0);
    return (
      AWK_PRINT_FIELD_PATTERN.test(program.replaceAll(' ', '')) &&
      files.every((file) => !file.startsWith('-'))
    );
  },
  createFilterHandler('', 'F', 1),
);

export const PROGRAM_HANDLERS: ReadonlyMap<string, ShellCommandHandler> = new Map<
  string,
  ShellCommandHandler
>([
  ['cat', catHandler],
  ['tee', teeHandler],
  ['cp', copyOrMoveHandler],
  ['mv', copyOrMoveHandler],
  ['rm', rmHandler],
  ['touch', touchHandler],
  ['mkdir', mkdirHandler],
  ['sed', sedHandler],
  ['envsubst', envsubstHandler],
  ['chmod', createSilentHandler('Rf')],
  ['chown', createSilentHandler('Rfh')],
  ['chgrp', createSilentHandler('Rfh')],
  ['sleep', createSilentHandler('')],
  [
    'yes',
    restrictArgs(
      (args) => args.join() === 'yes',
      (call) => outcomeWithOutput(call, toUntracedText('yes\n').concat(unknownTextPlaceholder()), undefined),
    ),
  ],
  ['getent', printUnknownValue],
  ['nslookup', printUnknownValue],
  ['dig', printUnknownValue],
  ['ping', printUnknownValue],
  ['id', printUnknownValue],
  ['whoami', printUnknownValue],
  ['nproc', printUnknownValue],
  ['hostname', restrictArgs((args) => args.every((one) => /^-[fiIs]$/.test(one)), printUnknownValue)],
  [
    'nc',
    restrictArgs(
      (args) => args.some((one) => /^-[vn]?z[vn]?$/.test(one)) && !args.some((one) => /^-\w*[ceo]/.test(one)),
      printUnknownText,
    ),
  ],
  ['date', printUnknownText],
  ['expr', restrictArgs((args) => args.length === 3 && /^[-+]$/.test(args[1] ?? ''), printUnknownValue)],
  ['ls', printUnknownText],
  ['seq', printUnknownText],
  ['sysctl', printUnknownText],
  ['grep', createFilterHandler('EFioqsvw', 'm', 1)],
  ['head', createFilterHandler('0123456789', 'cn', 0)],
  ['tail', createFilterHandler('0123456789', 'cn', 0)],
  ['cut', createFilterHandler('', 'cdf', 0)],
  ['tr', createFilterHandler('d', '', 1)],
  ['wc', createFilterHandler('clw', '', 0)],
  ['awk', awkHandler],
]);
