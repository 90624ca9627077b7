/** Finds where a text stops or starts a server. The run pauses there, and nothing is done unless the user asks for it. */

import { isCommand } from '../console/typed-command';
import { type Alias, addressAlias } from './aliases';
import { WIRING_PATTERN } from './line-patterns';
import { masterNamedBy, mayBeNoCommand, type PastedCommand } from './pasted-command';
import { readServerStart, startsServer } from './server-start';

export interface TutorialInterruption {
  /** The position of the next command. */
  readonly before: number;
  /** `wait`: a command has begun a failover. */
  readonly action: 'stop' | 'pause' | 'start' | 'restart' | 'wait';
  readonly line: string;
  readonly server?: Alias | undefined;
  /** The sentence that announces it. If this is its line too, the text has no command for it. */
  readonly sentence?: string | undefined;
  /** The server that a sentinel's log shows to be the next master. */
  readonly promoted?: Alias | undefined;
}

type UnpositionedInterruption = Omit<TutorialInterruption, 'before'>;

function actionOf(verb: string): TutorialInterruption['action'] {
  if (verb === 'pause' || verb === 'restart') return verb;
  return verb === 'stop' || verb === 'kill' ? 'stop' : 'start';
}

/** @param machine the server in whose shell the line was entered */
export function interruptionsInShell(line: string, machine: Alias | undefined): UnpositionedInterruption[] {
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
    return [{ action: actionOf(serviceVerb), line, server: /sentinel|\d/.test(line) ? undefined : machine }];
  return startsServer(line) ? [{ action: 'start', line, server: readServerStart(line).fact?.subject }] : [];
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

export function interruptionsInProse(line: string): UnpositionedInterruption[] {
  if (line.length > MAX_SENTENCE_LENGTH) return [];
  const [, host, port] = /\+switch-master \S+ \S+ \d+ (\S+) (\d+)/.exec(line) ?? [];
  if (port) return [{ action: 'stop', line, sentence: line, promoted: addressAlias(host, port) }];
  const action = STOP_SENTENCE_PATTERN.test(line) ? 'stop' : START_SENTENCE_PATTERN.test(line) && 'start';
  return action && !EXPLANATION_PATTERN.test(line) ? [{ action, line, sentence: line }] : [];
}

/** Whether the run pauses in place of a command. The servers refuse DEBUG, and a lone SHUTDOWN has nothing to wait for. */
export const takesServerDown = ({ args, doubt }: PastedCommand, commandCount: number): boolean =>
  !doubt &&
  (isCommand(args, 'DEBUG SLEEP', 'DEBUG SEGFAULT') || (commandCount > 1 && isCommand(args, 'SHUTDOWN')));

function interruptionsOfCommand(
  command: PastedCommand,
  index: number,
  commands: readonly PastedCommand[],
): TutorialInterruption[] {
  const { args, line } = command;
  const nextCommandIndex = index + 1;
  if (mayBeNoCommand(command)) return [];
  if (isCommand(args, 'SENTINEL FAILOVER', 'FAILOVER', 'CLUSTER FAILOVER') && !line.includes('<'))
    return nextCommandIndex < commands.length ? [{ before: nextCommandIndex, action: 'wait', line }] : [];
  if (!takesServerDown(command, commands.length)) return [];
  const actions = isCommand(args, 'DEBUG SLEEP') ? (['pause', 'start'] as const) : (['stop'] as const);
  return actions.map((action) => ({ before: nextCommandIndex, action, line }));
}

export const isStopOrPause = ({ action }: UnpositionedInterruption): boolean =>
  action === 'stop' || action === 'pause';

const isProse = ({ line, sentence }: UnpositionedInterruption): boolean => line === sentence;

/** Leaves out what only sets the servers up, and counts each step once, however often the text speaks of it. */
export function mergeInterruptions(
  textInterruptions: readonly TutorialInterruption[],
  commands: readonly PastedCommand[],
): TutorialInterruption[] {
  const firstWiringIndex = commands.findIndex(({ line }) => WIRING_PATTERN.test(line));
  const candidates = [...commands.flatMap(interruptionsOfCommand), ...textInterruptions]
    .filter(({ before }) => before > firstWiringIndex)
    .sort((a, b) => a.before - b.before);
  const lastStopIndex = candidates.findLastIndex((one) => isStopOrPause(one) && !isProse(one));
  const kept: TutorialInterruption[] = [];
  let stoppedCount = 0;
  let sentence: string | undefined;
  for (const [i, interruption] of candidates.entries()) {
    const last = kept.at(-1);
    const command = commands[interruption.before - 1];
    const stopIndex = kept.findLastIndex((other) => isStopOrPause(other) || other.action === 'wait');
    if (interruption.promoted && kept[stopIndex])
      kept[stopIndex] = { ...kept[stopIndex], promoted: interruption.promoted };
    else if (isStopOrPause(interruption) && isProse(interruption) && (i < lastStopIndex || stoppedCount > 0))
      sentence = interruption.line;
    else if (isStopOrPause(interruption)) {
      kept.push({ sentence, ...interruption });
      sentence = undefined;
      stoppedCount++;
    } else if (interruption.action === 'wait') kept.push(interruption);
    else if (stoppedCount > 0) {
      stoppedCount--;
      // The server was restarted to read its file, whose line has run as a command here.
      const isReload =
        command?.form === 'config' && masterNamedBy(command) && last?.before === interruption.before;
      if (isReload) kept.pop();
      else kept.push({ ...interruption, action: 'start' });
    } else if (last?.action === 'start' && isProse(last) && !isProse(interruption))
      kept[kept.length - 1] = { ...interruption, action: 'start' };
    else if (interruption.action === 'restart' && command && command.form !== 'config')
      kept.push(interruption);
  }
  return kept;
}
