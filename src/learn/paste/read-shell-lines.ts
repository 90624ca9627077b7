/** Follows the lines that are written for a shell: where they take the author, and which servers they start. */

import { clusterToolArgs } from '../console/cluster-tool-command';
import { joinCommandLine } from '../console/command-line';
import { withAsciiSyntax } from '../console/full-width';
import { isCommand } from '../console/typed-command';
import { type Alias, addressAlias, DEFAULT_REDIS_PORT } from './aliases';
import { interruptionsInProse, interruptionsInShell } from './interruptions';
import { LOOP_START } from './line-patterns';
import type { ComposeService } from './lines';
import type { PastedCommand } from './pasted-command';
import { isRedisTrib, parsePastedClusterTool } from './read-tool';
import type { LeftOutReason, PasteReaderState } from './reader-state';
import {
  flattenService,
  readServerStart,
  readServiceStart,
  startsServer,
  type TutorialServerStart,
  wiringCommandsIn,
} from './server-start';
import {
  expandBraces,
  guessShellDialect,
  isAmbiguousOnWindows,
  isRedisCli,
  type PastedShellWord,
  parseCliCall,
  parseContainerExec,
  type ShellCommand,
  type ShellDialect,
  splitShellLine,
} from './shell-line';
import { resolveAddressWord, substituteVariables } from './variables';

interface ShellLineContext {
  readonly machine?: string | undefined;
  readonly shell?: ShellDialect | undefined;
  readonly hasPrompt?: boolean;
  /** Set if the line may be no call at all. */
  readonly doubt?: 'comment' | 'prose' | undefined;
}

export function readShellLine(
  state: PasteReaderState,
  line: string,
  prompt: ShellLineContext,
): LeftOutReason {
  const { machine, shell = guessShellDialect(line), hasPrompt = false } = prompt;
  const mayBeComment = prompt.doubt === 'comment';
  const { author, file, transcript } = state;
  transcript.noteProgram(inspectedContainerIn(line, shell));
  if (machine) author.readShellPrompt(machine);
  const interruptions = mayBeComment
    ? interruptionsInProse(line)
    : interruptionsInShell(line, machine && author.host);
  transcript.noteInterruptions(interruptions);
  if (interruptions.some(({ action }) => action === 'stop')) author.noteUnknownLocation(line);
  if (/^exit$|^(?:sudo )?docker /.test(line)) author.leaveContainer();
  const remote = /^ssh (?:\S+@)?([\w.-]+)$/.exec(line)?.[1];
  if (remote) author.enterShell(/^[\d.]+$/.test(remote) ? addressAlias(remote, DEFAULT_REDIS_PORT) : remote);
  const shellHost = author.host;
  const asciiLine = withAsciiSyntax(line);
  const callsCli = /(?:redis|valkey)-(?:cli|trib)/i.test(asciiLine);
  file.close();
  if (!callsCli && !/ exec /.test(asciiLine)) author.readOtherProgram();
  if (!callsCli) file.noteFileName(asciiLine, shellHost);
  if (file.state !== 'closed') file.state = startsServer(asciiLine) ? 'mentioned' : 'shown';
  const delimiter = /(?<!<)<<-? *["']?(\w+)/.exec(asciiLine);
  if (delimiter)
    state.block = {
      kind: 'hereDocument',
      delimiter: delimiter[1],
      isExpanded: !/["']/.test(delimiter[0]),
      callsCli,
    };
  if (!callsCli) {
    const isWiring = readWiring(state, asciiLine, shellHost, mayBeComment ? 'comment' : undefined);
    const [, host, port] = /^(?:telnet|nc) (\S+) (\d+)$/.exec(asciiLine) ?? [];
    if (port) author.openPrompt(addressAlias(host, port), addressAlias(host, port), 0);
    if (isWiring || port) return isWiring ? undefined : 'session';
  }
  const parsed = splitShellLine(asciiLine, shell);
  if (!parsed || /^(?:for|foreach|while|until|if) /.test(line)) {
    if (!callsCli) return 'shell';
    author.openUnparsedPrompt(line);
    return parsed ? 'variable' : 'quote';
  }
  const doubt = isAmbiguousOnWindows(asciiLine, shell) ? 'quotes' : prompt.doubt;
  const commandCountBefore = transcript.commands.length;
  const isCliCall = ({ words }: ShellCommand): boolean => words.some(({ value }) => isRedisCli(value));
  const reasons = parsed.commands
    .filter((one, i) => one.words.length > 0 && (!parsed.commands[i - 1]?.hasOutput || isCliCall(one)))
    .map((command) => readProgram(state, command, { comment: parsed.comment, doubt, hasPrompt }));
  if (transcript.commands.length > commandCountBefore && !reasons.includes('variable')) return undefined;
  const lastReason = reasons.length === 0 ? 'shell' : reasons.findLast(Boolean);
  const leftOutReason = reasons.includes('variable') ? 'variable' : lastReason;
  // The line may have opened a prompt, and the lines below are then not meant for the server of the prompt before.
  if (
    callsCli &&
    !/--cluster|-trib/.test(asciiLine) &&
    leftOutReason !== 'mode' &&
    !reasons.includes('session')
  )
    author.openUnparsedPrompt(line);
  return leftOutReason;
}

/** The container of a `docker inspect`. With several, its output does not say whose address comes first. */
function inspectedContainerIn(line: string, shell: ShellDialect): Alias | undefined {
  const rest = /^(?:sudo )?docker inspect (.*)/.exec(line)?.[1];
  const words = rest ? splitShellLine(rest, shell)?.commands[0]?.words : undefined;
  const [name, secondName] = words?.filter(({ value }) => /^\w[\w.-]*$/.test(value)) ?? [];
  return secondName ? undefined : name?.value;
}

/** A loop's lines are for a shell, although some, such as `echo`, are also commands of Redis. */
export function trackShellLoop(state: PasteReaderState, line: string): boolean {
  const depth = (state.block?.kind === 'loop' ? state.block.depth : 0) + Number(LOOP_START.test(line));
  if (depth === 0) return false;
  const remainingDepth = depth - Number(/(?:^|[;>] *)done\b/.test(line));
  state.block = remainingDepth === 0 ? undefined : { kind: 'loop', depth: remainingDepth };
  state.transcript.noteProgram();
  return true;
}

export function readComposeService(state: PasteReaderState, service: ComposeService): LeftOutReason {
  const { commands } = state.transcript;
  const commandCountBefore = commands.length;
  state.file.close();
  recordServerStart(state, readServiceStart(service), undefined);
  const clusterToolLine = /(?:redis|valkey)-cli (?:(?!-cli ).)*--cluster .*?(?= [a-z_]+: |$)/.exec(
    flattenService(service),
  )?.[0];
  if (clusterToolLine) readShellLine(state, clusterToolLine, {});
  return commands.length === commandCountBefore ? 'config' : undefined;
}

/**
 * Records what a shell line says about a server, and the commands that connect it.
 * @returns whether the line connects a server
 */
function readWiring(
  state: PasteReaderState,
  line: string,
  machine: Alias | undefined,
  doubt: PastedCommand['doubt'],
): boolean {
  if (startsServer(line)) return recordServerStart(state, readServerStart(line), machine, doubt);
  if (!/^(?:sudo )?(?:echo|printf|sed) /.test(line)) return false;
  // In `sed 's/OLD/NEW/'`, only NEW ends up in the file.
  const written = line.includes('sed ') ? (/^.*[/#|@]([^/#|@]+)[/#|@]g?["']/.exec(line)?.[1] ?? '') : line;
  return recordServerStart(
    state,
    { fact: undefined, wiring: wiringCommandsIn(written) },
    state.file.server,
    doubt,
  );
}

/** @returns whether it connects the server */
export function recordServerStart(
  { transcript, file, variables }: PasteReaderState,
  { fact, wiring }: TutorialServerStart,
  fallbackServer: Alias | undefined,
  doubt?: PastedCommand['doubt'],
): boolean {
  if (fact) transcript.facts.push(fact);
  for (const rawArgs of wiring) {
    const args = rawArgs.map((word) => substituteVariables(word, variables));
    transcript.add({
      line: joinCommandLine(args),
      args,
      form: 'config',
      comment: '',
      server: fact?.subject ?? fallbackServer,
      doubt,
      file: fact ? { service: fact.subject } : file.origin,
    });
  }
  return wiring.length > 0;
}

type LineAttributes = Pick<PastedCommand, 'comment' | 'doubt' | 'hasPrompt'>;

/** Finds the call of redis-cli in one command of a shell. */
function readProgram(
  state: PasteReaderState,
  { words: writtenWords, hasInput, hasOutput }: ShellCommand,
  attributes: LineAttributes,
): LeftOutReason {
  const { author, transcript, block, variables } = state;
  const resolvedWords = writtenWords.map((word): PastedShellWord => {
    const value = word.kind === 'variable' && resolveAddressWord(word.value, variables);
    return value ? { value, kind: 'plain' } : word;
  });
  const words = resolvedWords.slice(
    resolvedWords.findIndex(({ value }) => !/^(?:sudo|winpty|start|ruby|\w+=.*)$/.test(value)),
  );
  const exec = parseContainerExec(words);
  const [program, ...args] = exec?.program ?? words;
  if (exec && args.length === 0 && /(?:^|\/)(?:ba)?sh$/.test(program?.value ?? '')) {
    author.enterShell(exec.container.value);
    return 'session';
  }
  // It does not matter where `redis-cli --cluster` runs: in `docker run`, `sh -c` or anywhere else.
  const flattenedWords = words.flatMap((word) =>
    word.value.includes('-cli ') && word.value.includes('--cluster ', word.value.indexOf('-cli '))
      ? (splitShellLine(word.value, 'posix')?.commands.at(-1)?.words ?? [])
      : word,
  );
  const cliIndex = flattenedWords.findLastIndex(({ value }) => isRedisCli(value) || isRedisTrib(value));
  const isTool =
    isRedisTrib(flattenedWords[cliIndex]?.value ?? '') ||
    flattenedWords.some(({ value }) => value === '--cluster');
  if (cliIndex >= 0 && isTool) return addClusterToolCall(state, flattenedWords.slice(cliIndex), attributes);
  const isDockerRun =
    /^(?:docker|podman)$/.test(words[0]?.value ?? '') && words[1]?.value === 'run' && cliIndex > 0;
  if (!isRedisCli(program?.value ?? '') && !isDockerRun) return 'shell';
  const {
    host,
    port: explicitPort,
    database,
    command,
    mode,
  } = parseCliCall(isDockerRun ? words.slice(cliIndex + 1) : args);
  if (mode) return 'mode';
  const port = Number(explicitPort ?? DEFAULT_REDIS_PORT);
  const expanded = expandShellWords(command);
  const isUnknown =
    exec?.container.kind === 'variable' || /[$`%]/.test(host ?? '') || !/^\d+$/.test(`${port}${database}`);
  if ((hasInput && block?.kind !== 'hereDocument') || isUnknown || !expanded) return 'variable';
  const server = author.serverAt(host, explicitPort === undefined ? undefined : port, exec?.container.value);
  const isNamed = exec !== undefined || addressAlias(host, port) !== `:${DEFAULT_REDIS_PORT}`;
  if (command.length === 0) {
    author.openPrompt(server, addressAlias(host, port), Number(database), isNamed);
    return 'session';
  }
  transcript.add({
    line: joinCommandLine(expanded),
    args: expanded,
    form: 'shell',
    ...author.locateCliCall(server, Number(database), isNamed),
    wasPiped: hasOutput,
    ...attributes,
  });
  return undefined;
}

function addClusterToolCall(
  { transcript }: PasteReaderState,
  [program, ...args]: readonly PastedShellWord[],
  attributes: LineAttributes,
): LeftOutReason {
  const call = parsePastedClusterTool(program?.value ?? '', args);
  if (typeof call === 'string') return call;
  const toolArgs = clusterToolArgs(call);
  transcript.add(
    { line: joinCommandLine(toolArgs), args: toolArgs, form: 'shell', server: undefined, ...attributes },
    call,
  );
  return undefined;
}

/**
 * Returns the arguments that a shell would pass on; undefined if only a shell knows them. Slots keep their braces, and
 * later become a range.
 */
function expandShellWords(command: readonly PastedShellWord[]): string[] | undefined {
  const values = command.map(({ value }) => value);
  if (command.some(({ kind }) => kind === 'variable')) return undefined;
  if (isCommand(values, 'CLUSTER ADDSLOTS', 'CLUSTER DELSLOTS')) return values;
  const words = command.map(({ value, kind }) => (kind === 'range' ? expandBraces(value) : [value]));
  return words.every((one) => one !== undefined) ? words.flat() : undefined;
}
