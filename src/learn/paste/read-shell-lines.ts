/** Follows the lines that are written for a shell: where they take the author, and which servers they start. */

import { toClusterToolArgs } from '../console/cluster-tool-command';
import { joinCommandLine } from '../console/command-line';
import { normalizeFullWidthSyntax } from '../console/full-width';
import { matchesCommandName } from '../console/typed-command';
import { DEFAULT_REDIS_PORT, type PastedServerAlias, serverAliasForAddress } from './aliases';
import { lifecycleStepsInProse, lifecycleStepsInShellLine } from './lifecycle-steps';
import { SHELL_LOOP_START_PATTERN } from './line-patterns';
import type { PastedComposeService } from './lines';
import type { PastedCommand } from './pasted-command';
import { isRedisTrib, parsePastedClusterTool } from './read-cluster-tool';
import type { LineSkipReason, PasteReaderState } from './reader-state';
import {
  composeServiceToOneLine,
  findTopologySetupCommands,
  isServerStartLine,
  parseComposeServiceStart,
  parseServerStartLine,
  type TutorialServerStart,
} from './server-start';
import {
  expandBraces,
  guessShellDialect,
  isAmbiguousOnWindows,
  isRedisCli,
  type PastedShellCommand,
  type PastedShellDialect,
  type PastedShellWord,
  parseContainerExec,
  parseRedisCliCall,
  splitShellLine,
} from './shell-line';
import { resolveAddressWord, substituteVariables } from './variables';

interface ShellLineContext {
  readonly machine?: string | undefined;
  readonly dialect?: PastedShellDialect | undefined;
  readonly hasPrompt?: boolean;
  /** Set if the line may be no call at all. */
  readonly uncertainty?: 'comment' | 'prose' | undefined;
}

export function readShellLine(
  state: PasteReaderState,
  line: string,
  lineContext: ShellLineContext,
): LineSkipReason {
  const { machine, dialect = guessShellDialect(line), hasPrompt = false } = lineContext;
  const mayBeComment = lineContext.uncertainty === 'comment';
  const { authorLocation, configFileTracker: file, commandCollector: tutorial } = state;
  tutorial.noteShellProgram(inspectedContainerIn(line, dialect));
  if (machine) authorLocation.readShellPrompt(machine);
  const lifecycleSteps = mayBeComment
    ? lifecycleStepsInProse(line)
    : lifecycleStepsInShellLine(line, machine && authorLocation.host);
  tutorial.addLifecycleSteps(lifecycleSteps);
  if (lifecycleSteps.some(({ action }) => action === 'stop')) authorLocation.noteUnknownLocation(line);
  if (/^exit$|^(?:sudo )?docker /.test(line)) authorLocation.leaveContainer();
  const sshHost = /^ssh (?:\S+@)?([\w.-]+)$/.exec(line)?.[1];
  if (sshHost)
    authorLocation.enterShell(
      /^[\d.]+$/.test(sshHost) ? serverAliasForAddress(sshHost, DEFAULT_REDIS_PORT) : sshHost,
    );
  const shellHost = authorLocation.host;
  const asciiLine = normalizeFullWidthSyntax(line);
  const callsCli = /(?:redis|valkey)-(?:cli|trib)/i.test(asciiLine);
  file.close();
  if (!callsCli && !/ exec /.test(asciiLine)) authorLocation.noteOtherShellCommand();
  if (!callsCli) file.noteFileName(asciiLine, shellHost);
  if (file.state !== 'closed') file.state = isServerStartLine(asciiLine) ? 'mentioned' : 'shown';
  const hereDocumentMatch = /(?<!<)<<-? *["']?(\w+)/.exec(asciiLine);
  if (hereDocumentMatch)
    state.openShellBlock = {
      kind: 'hereDocument',
      delimiter: hereDocumentMatch[1],
      expandsVariables: !/["']/.test(hereDocumentMatch[0]),
      callsCli,
    };
  if (!callsCli) {
    const addedSetupCommands = recordSetupCommandsInShellLine(
      state,
      asciiLine,
      shellHost,
      mayBeComment ? 'comment' : undefined,
    );
    const [, host, port] = /^(?:telnet|nc) (\S+) (\d+)$/.exec(asciiLine) ?? [];
    if (port)
      authorLocation.openRedisPrompt(serverAliasForAddress(host, port), serverAliasForAddress(host, port), 0);
    if (addedSetupCommands || port) return addedSetupCommands ? undefined : 'session';
  }
  const parsed = splitShellLine(asciiLine, dialect);
  if (!parsed || /^(?:for|foreach|while|until|if) /.test(line)) {
    if (!callsCli) return 'shell';
    authorLocation.openUnparsedPrompt(line);
    return parsed ? 'variable' : 'quote';
  }
  const uncertainty = isAmbiguousOnWindows(asciiLine, dialect) ? 'quotes' : lineContext.uncertainty;
  const commandCountBefore = tutorial.commands.length;
  const isCliCall = ({ words }: PastedShellCommand): boolean => words.some(({ value }) => isRedisCli(value));
  const skipReasons = parsed.commands
    .filter(
      (one, i) => one.words.length > 0 && (!parsed.commands[i - 1]?.hasRedirectedOutput || isCliCall(one)),
    )
    .map((command) =>
      readCliCallInShellCommand(state, command, { comment: parsed.comment, uncertainty, hasPrompt }),
    );
  if (tutorial.commands.length > commandCountBefore && !skipReasons.includes('variable')) return undefined;
  const lastReason = skipReasons.length === 0 ? 'shell' : skipReasons.findLast(Boolean);
  const skipReason = skipReasons.includes('variable') ? 'variable' : lastReason;
  // The line may have opened a prompt, and the lines below are then not meant for the server of the prompt before.
  if (
    callsCli &&
    !/--cluster|-trib/.test(asciiLine) &&
    skipReason !== 'mode' &&
    !skipReasons.includes('session')
  )
    authorLocation.openUnparsedPrompt(line);
  return skipReason;
}

/** The container of a `docker inspect`. With several, its output does not say whose address comes first. */
function inspectedContainerIn(line: string, shell: PastedShellDialect): PastedServerAlias | undefined {
  const rest = /^(?:sudo )?docker inspect (.*)/.exec(line)?.[1];
  const words = rest ? splitShellLine(rest, shell)?.commands[0]?.words : undefined;
  const [name, secondName] = words?.filter(({ value }) => /^\w[\w.-]*$/.test(value)) ?? [];
  return secondName ? undefined : name?.value;
}

/** A loop's lines are for a shell, although some, such as `echo`, are also commands of Redis. */
export function trackShellLoop(state: PasteReaderState, line: string): boolean {
  const depth =
    (state.openShellBlock?.kind === 'loop' ? state.openShellBlock.depth : 0) +
    Number(SHELL_LOOP_START_PATTERN.test(line));
  if (depth === 0) return false;
  const remainingDepth = depth - Number(/(?:^|[;>] *)done\b/.test(line));
  state.openShellBlock = remainingDepth === 0 ? undefined : { kind: 'loop', depth: remainingDepth };
  state.commandCollector.noteShellProgram();
  return true;
}

export function readPastedComposeService(
  state: PasteReaderState,
  service: PastedComposeService,
): LineSkipReason {
  const { commands } = state.commandCollector;
  const commandCountBefore = commands.length;
  state.configFileTracker.close();
  recordServerStart(state, parseComposeServiceStart(service), undefined);
  const clusterToolLine = /(?:redis|valkey)-cli (?:(?!-cli ).)*--cluster .*?(?= [a-z_]+: |$)/.exec(
    composeServiceToOneLine(service),
  )?.[0];
  if (clusterToolLine) readShellLine(state, clusterToolLine, {});
  return commands.length === commandCountBefore ? 'config' : undefined;
}

/**
 * Records what a shell line says about a server, and the commands that connect it.
 * @returns whether the line connects a server
 */
function recordSetupCommandsInShellLine(
  state: PasteReaderState,
  line: string,
  shellServer: PastedServerAlias | undefined,
  uncertainty: PastedCommand['uncertainty'],
): boolean {
  if (isServerStartLine(line))
    return recordServerStart(state, parseServerStartLine(line), shellServer, uncertainty);
  if (!/^(?:sudo )?(?:echo|printf|sed) /.test(line)) return false;
  // In `sed 's/OLD/NEW/'`, only NEW ends up in the file.
  const textWrittenToFile = line.includes('sed ')
    ? (/^.*[/#|@]([^/#|@]+)[/#|@]g?["']/.exec(line)?.[1] ?? '')
    : line;
  return recordServerStart(
    state,
    { aliasGroup: undefined, setupCommands: findTopologySetupCommands(textWrittenToFile) },
    state.configFileTracker.server,
    uncertainty,
  );
}

/** @returns whether it connects the server */
export function recordServerStart(
  { commandCollector: tutorial, configFileTracker: file, variables }: PasteReaderState,
  { aliasGroup, setupCommands }: TutorialServerStart,
  fallbackServer: PastedServerAlias | undefined,
  uncertainty?: PastedCommand['uncertainty'],
): boolean {
  if (aliasGroup) tutorial.aliasGroups.push(aliasGroup);
  for (const rawArgs of setupCommands) {
    const args = rawArgs.map((word) => substituteVariables(word, variables));
    tutorial.add({
      line: joinCommandLine(args),
      args,
      sourceForm: 'config',
      comment: '',
      server: aliasGroup?.primaryAlias ?? fallbackServer,
      uncertainty,
      configFile: aliasGroup ? { inlineConfigServer: aliasGroup.primaryAlias } : file.origin,
    });
  }
  return setupCommands.length > 0;
}

type ShellLineAttributes = Pick<PastedCommand, 'comment' | 'uncertainty' | 'hasPrompt'>;

/** Finds the call of redis-cli in one command of a shell. */
function readCliCallInShellCommand(
  state: PasteReaderState,
  { words: rawWords, hasRedirectedInput, hasRedirectedOutput }: PastedShellCommand,
  attributes: ShellLineAttributes,
): LineSkipReason {
  const { authorLocation, commandCollector: tutorial, openShellBlock: block, variables } = state;
  const resolvedWords = rawWords.map((word): PastedShellWord => {
    const value = word.kind === 'variable' && resolveAddressWord(word.value, variables);
    return value ? { value, kind: 'plain' } : word;
  });
  const words = resolvedWords.slice(
    resolvedWords.findIndex(({ value }) => !/^(?:sudo|winpty|start|ruby|\w+=.*)$/.test(value)),
  );
  const containerExec = parseContainerExec(words);
  const [program, ...args] = containerExec?.program ?? words;
  if (containerExec && args.length === 0 && /(?:^|\/)(?:ba)?sh$/.test(program?.value ?? '')) {
    authorLocation.enterShell(containerExec.container.value);
    return 'session';
  }
  // It does not matter where `redis-cli --cluster` runs: in `docker run`, `sh -c` or anywhere else.
  const flattenedWords = words.flatMap((word) =>
    word.value.includes('-cli ') && word.value.includes('--cluster ', word.value.indexOf('-cli '))
      ? (splitShellLine(word.value, 'posix')?.commands.at(-1)?.words ?? [])
      : word,
  );
  const cliIndex = flattenedWords.findLastIndex(({ value }) => isRedisCli(value) || isRedisTrib(value));
  const isClusterToolCall =
    isRedisTrib(flattenedWords[cliIndex]?.value ?? '') ||
    flattenedWords.some(({ value }) => value === '--cluster');
  if (cliIndex >= 0 && isClusterToolCall)
    return addClusterToolCall(state, flattenedWords.slice(cliIndex), attributes);
  const isDockerRun =
    /^(?:docker|podman)$/.test(words[0]?.value ?? '') && words[1]?.value === 'run' && cliIndex > 0;
  if (!isRedisCli(program?.value ?? '') && !isDockerRun) return 'shell';
  const {
    host,
    port: explicitPort,
    database,
    command,
    specialModeOption: mode,
  } = parseRedisCliCall(isDockerRun ? words.slice(cliIndex + 1) : args);
  if (mode) return 'mode';
  const port = Number(explicitPort ?? DEFAULT_REDIS_PORT);
  const expandedArgs = expandShellWords(command);
  const hasUnresolvedTarget =
    containerExec?.container.kind === 'variable' ||
    /[$`%]/.test(host ?? '') ||
    !/^\d+$/.test(`${port}${database}`);
  if ((hasRedirectedInput && block?.kind !== 'hereDocument') || hasUnresolvedTarget || !expandedArgs)
    return 'variable';
  const server = authorLocation.serverAt(
    host,
    explicitPort === undefined ? undefined : port,
    containerExec?.container.value,
  );
  const namesServer =
    containerExec !== undefined || serverAliasForAddress(host, port) !== `:${DEFAULT_REDIS_PORT}`;
  if (command.length === 0) {
    authorLocation.openRedisPrompt(server, serverAliasForAddress(host, port), Number(database), namesServer);
    return 'session';
  }
  tutorial.add({
    line: joinCommandLine(expandedArgs),
    args: expandedArgs,
    sourceForm: 'shell',
    ...authorLocation.locateCliCall(server, Number(database), namesServer),
    wasPiped: hasRedirectedOutput,
    ...attributes,
  });
  return undefined;
}

function addClusterToolCall(
  { commandCollector: tutorial }: PasteReaderState,
  [program, ...args]: readonly PastedShellWord[],
  attributes: ShellLineAttributes,
): LineSkipReason {
  const call = parsePastedClusterTool(program?.value ?? '', args);
  if (typeof call === 'string') return call;
  const toolArgs = toClusterToolArgs(call);
  tutorial.add(
    {
      line: joinCommandLine(toolArgs),
      args: toolArgs,
      sourceForm: 'shell',
      server: undefined,
      ...attributes,
    },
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
  if (matchesCommandName(values, 'CLUSTER ADDSLOTS', 'CLUSTER DELSLOTS')) return values;
  const words = command.map(({ value, kind }) => (kind === 'range' ? expandBraces(value) : [value]));
  return words.every((one) => one !== undefined) ? words.flat() : undefined;
}
