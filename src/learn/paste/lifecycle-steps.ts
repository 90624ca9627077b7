/** Finds where a text stops or starts a server. The run pauses there, and nothing is done unless the user asks for it. */

import { matchesCommandName } from '../console/typed-command';
import { type PastedServerAlias, serverAliasForAddress } from './aliases';
import { TOPOLOGY_SETUP_COMMAND_PATTERN } from './line-patterns';
import { mayNotBeCommand, type PastedCommand, replicaOfMasterAlias } from './pasted-command';
import { isServerStartLine, parseServerStartLine } from './server-start';

export interface ServerLifecycleStep {
  readonly nextCommandIndex: number;
  /** `wait`: a command has begun a failover. */
  readonly action: 'stop' | 'pause' | 'start' | 'restart' | 'wait';
  readonly line: string;
  readonly server?: PastedServerAlias | undefined;
  /** The sentence that announces it. If this is its line too, the text has no command for it. */
  readonly sentence?: string | undefined;
  /** The server that a sentinel's log shows to be the next master. */
  readonly promotedServer?: PastedServerAlias | undefined;
}

type UnpositionedLifecycleStep = Omit<ServerLifecycleStep, 'nextCommandIndex'>;

function actionOf(verb: string): ServerLifecycleStep['action'] {
  if (verb === 'pause' || verb === 'restart') return verb;
  return verb === 'stop' || verb === 'kill' ? 'stop' : 'start';
}

/** @param shellServer the server in whose shell the line was entered */
export function lifecycleStepsInShellLine(
  line: string,
  shellServer: PastedServerAlias | undefined,
): UnpositionedLifecycleStep[] {
  const program = line.replace(/^sudo /, '');
  const [, verb, names = ''] =
    /^(?:docker|podman)(?:[- ]compose(?: -[fp] \S+)*| container)? (stop|kill|(?:un)?pause|(?:re)?start) ([\w. -]+)/.exec(
      program,
    ) ?? [];
  if (verb) {
    const servers = names.replace(/(?<!\S)(?:-[st] \S+|-\S+)/g, '').match(/\S+/g) ?? [];
    return servers.map((server) => ({ action: actionOf(verb), line, server }));
  }
  // A machine may have several servers, so only its data service is known by the machine's name.
  if (/^p?kill(?:all)? /.test(program)) return [{ action: 'stop', line }];
  const isService = /^(?:systemctl|service|brew|\/etc\/init\.d).*(?:redis|valkey)/.test(program);
  const serviceVerb = isService && / (stop|(?:re)?start)\b/.exec(program)?.[1];
  if (serviceVerb)
    return [
      { action: actionOf(serviceVerb), line, server: /sentinel|\d/.test(line) ? undefined : shellServer },
    ];
  return isServerStartLine(line)
    ? [{ action: 'start', line, server: parseServerStartLine(line).aliasGroup?.primaryAlias }]
    : [];
}

const SERVER_WORD_SOURCE = String.raw`(?:[主从](?!从)|master|primary|slave|replica(?!t)|\d{4})`;

const verbWithServerPattern = (english: string, chinese: string): RegExp =>
  new RegExp(
    String.raw`(?:\b(?:${english}) (?:\S+ ){0,3}?|(?:${chinese})[^，。,]{0,6}?)[\w\x60-]*${SERVER_WORD_SOURCE}|(?:[把将让]|模拟)[^，。,]*${SERVER_WORD_SOURCE}[^，。,]*(?:${chinese})`,
    'i',
  );

const STOP_SENTENCE_PATTERN = verbWithServerPattern(
  'stop|kill|shut ?down|(?:take|bring) down',
  '关[闭掉]|停[止掉]|[杀干][掉死]|宕机|挂掉|kill|shutdown',
);

/** The words of a sentence that say which server to stop. */
export function stopPhraseIn(sentence: string): string {
  const match = STOP_SENTENCE_PATTERN.exec(sentence);
  if (!match) return sentence.includes('+switch-master') ? 'master' : '';
  return match[0] + (/^[\w.:-]*/.exec(sentence.slice(match.index + match[0].length))?.[0] ?? '');
}

const START_SENTENCE_PATTERN = verbWithServerPattern('(?:re)?start|bring (?:back|up)', '重启|启动|恢复');

/** Sentences with these words, and long sentences, explain something instead of giving an instruction. */
const EXPLANATION_PATTERN = /\b(?:if|when|will|not)\b|如果|假[如设]|当(?!前)|一旦/i;

const MAX_SENTENCE_LENGTH = 200;

export function lifecycleStepsInProse(line: string): UnpositionedLifecycleStep[] {
  if (line.length > MAX_SENTENCE_LENGTH) return [];
  const [, host, port] = /\+switch-master \S+ \S+ \d+ (\S+) (\d+)/.exec(line) ?? [];
  if (port)
    return [{ action: 'stop', line, sentence: line, promotedServer: serverAliasForAddress(host, port) }];
  const action = STOP_SENTENCE_PATTERN.test(line) ? 'stop' : START_SENTENCE_PATTERN.test(line) && 'start';
  return action && !EXPLANATION_PATTERN.test(line) ? [{ action, line, sentence: line }] : [];
}

/** Whether the run pauses in place of a command. The servers refuse DEBUG, and a lone SHUTDOWN has nothing to wait for. */
export const takesServerDown = ({ args, uncertainty }: PastedCommand, commandCount: number): boolean =>
  !uncertainty &&
  (matchesCommandName(args, 'DEBUG SLEEP', 'DEBUG SEGFAULT') ||
    (commandCount > 1 && matchesCommandName(args, 'SHUTDOWN')));

function lifecycleStepsOfCommand(
  command: PastedCommand,
  index: number,
  commands: readonly PastedCommand[],
): ServerLifecycleStep[] {
  const { args, line } = command;
  const nextCommandIndex = index + 1;
  if (mayNotBeCommand(command)) return [];
  if (matchesCommandName(args, 'SENTINEL FAILOVER', 'FAILOVER', 'CLUSTER FAILOVER') && !line.includes('<'))
    return nextCommandIndex < commands.length ? [{ nextCommandIndex, action: 'wait', line }] : [];
  if (!takesServerDown(command, commands.length)) return [];
  const actions = matchesCommandName(args, 'DEBUG SLEEP')
    ? (['pause', 'start'] as const)
    : (['stop'] as const);
  return actions.map((action) => ({ nextCommandIndex, action, line }));
}

export const isStopOrPause = ({ action }: UnpositionedLifecycleStep): boolean =>
  action === 'stop' || action === 'pause';

const isOnlyInProse = ({ line, sentence }: UnpositionedLifecycleStep): boolean => line === sentence;

/** Leaves out what only sets the servers up, and counts each step once, however often the text speaks of it. */
export function mergeLifecycleSteps(
  stepsFromText: readonly ServerLifecycleStep[],
  commands: readonly PastedCommand[],
): ServerLifecycleStep[] {
  const firstSetupCommandIndex = commands.findIndex(({ line }) => TOPOLOGY_SETUP_COMMAND_PATTERN.test(line));
  const candidates = [...commands.flatMap(lifecycleStepsOfCommand), ...stepsFromText]
    .filter(({ nextCommandIndex: before }) => before > firstSetupCommandIndex)
    .sort((a, b) => a.nextCommandIndex - b.nextCommandIndex);
  const lastStopIndex = candidates.findLastIndex((one) => isStopOrPause(one) && !isOnlyInProse(one));
  const mergedSteps: ServerLifecycleStep[] = [];
  let stoppedCount = 0;
  let pendingSentence: string | undefined;
  for (const [i, step] of candidates.entries()) {
    const last = mergedSteps.at(-1);
    const command = commands[step.nextCommandIndex - 1];
    const stopIndex = mergedSteps.findLastIndex((other) => isStopOrPause(other) || other.action === 'wait');
    if (step.promotedServer && mergedSteps[stopIndex])
      mergedSteps[stopIndex] = { ...mergedSteps[stopIndex], promotedServer: step.promotedServer };
    else if (isStopOrPause(step) && isOnlyInProse(step) && (i < lastStopIndex || stoppedCount > 0))
      pendingSentence = step.line;
    else if (isStopOrPause(step)) {
      mergedSteps.push({ sentence: pendingSentence, ...step });
      pendingSentence = undefined;
      stoppedCount++;
    } else if (step.action === 'wait') mergedSteps.push(step);
    else if (stoppedCount > 0) {
      stoppedCount--;
      // The server was restarted to read its file, whose line has run as a command here.
      const isReload =
        command?.sourceForm === 'config' &&
        replicaOfMasterAlias(command) &&
        last?.nextCommandIndex === step.nextCommandIndex;
      if (isReload) mergedSteps.pop();
      else mergedSteps.push({ ...step, action: 'start' });
    } else if (last?.action === 'start' && isOnlyInProse(last) && !isOnlyInProse(step))
      mergedSteps[mergedSteps.length - 1] = { ...step, action: 'start' };
    else if (step.action === 'restart' && command && command.sourceForm !== 'config') mergedSteps.push(step);
  }
  return mergedSteps;
}
