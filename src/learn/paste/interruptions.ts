/** Finds where a text stops or starts a server. The run pauses there, and nothing is done unless the user asks for it. */

import { isCommand } from '../../core/model/parse/typed-command';
import { type Alias, addressAlias } from './aliases';
import { WIRING } from './line-patterns';
import { masterNamedBy, mayBeNoCommand, type PastedCommand } from './pasted-command';
import { readServerStart, startsServer } from './server-start';

export interface Interruption {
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

type Found = Omit<Interruption, 'before'>;

function actionOf(verb: string): Interruption['action'] {
  if (verb === 'pause' || verb === 'restart') return verb;
  return verb === 'stop' || verb === 'kill' ? 'stop' : 'start';
}

/** @param machine the server in whose shell the line was entered */
export function interruptionsInShell(line: string, machine: Alias | undefined): Found[] {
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
  const order = isService && / (stop|(?:re)?start)\b/.exec(program)?.[1];
  if (order)
    return [{ action: actionOf(order), line, server: /sentinel|\d/.test(line) ? undefined : machine }];
  return startsServer(line) ? [{ action: 'start', line, server: readServerStart(line).fact?.subject }] : [];
}

const SERVER = String.raw`(?:[主从](?!从)|master|primary|slave|replica(?!t)|\d{4})`;

const about = (english: string, chinese: string): RegExp =>
  new RegExp(
    String.raw`(?:\b(?:${english}) (?:\S+ ){0,3}?|(?:${chinese})[^，。,]{0,6}?)[\w\x60-]*${SERVER}|(?:[把将让]|模拟)[^，。,]*${SERVER}[^，。,]*(?:${chinese})`,
    'i',
  );

const STOPS = about(
  'stop|kill|shut ?down|(?:take|bring) down',
  '关[闭掉]|停[止掉]|[杀干][掉死]|宕机|挂掉|kill|shutdown',
);

/** The words of a sentence that say which server to stop. */
export function stoppedIn(sentence: string): string {
  const found = STOPS.exec(sentence);
  if (!found) return sentence.includes('+switch-master') ? 'master' : '';
  return found[0] + (/^[\w.:-]*/.exec(sentence.slice(found.index + found[0].length))?.[0] ?? '');
}

const STARTS = about('(?:re)?start|bring (?:back|up)', '重启|启动|恢复');

/** Such sentences, and long ones, explain. */
const EXPLAINS = /\b(?:if|when|will|not)\b|如果|假[如设]|当(?!前)|一旦/i;

const MAX_SENTENCE = 200;

export function interruptionsInProse(line: string): Found[] {
  if (line.length > MAX_SENTENCE) return [];
  const [, host, port] = /\+switch-master \S+ \S+ \d+ (\S+) (\d+)/.exec(line) ?? [];
  if (port) return [{ action: 'stop', line, sentence: line, promoted: addressAlias(host, port) }];
  const action = STOPS.test(line) ? 'stop' : STARTS.test(line) && 'start';
  return action && !EXPLAINS.test(line) ? [{ action, line, sentence: line }] : [];
}

/** Whether the run pauses in place of a command. The servers refuse DEBUG, and a lone SHUTDOWN has nothing to wait for. */
export const takesDown = ({ words, doubt }: PastedCommand, count: number): boolean =>
  !doubt &&
  (isCommand(words, 'DEBUG SLEEP', 'DEBUG SEGFAULT') || (count > 1 && isCommand(words, 'SHUTDOWN')));

function ofCommand(command: PastedCommand, at: number, all: readonly PastedCommand[]): Interruption[] {
  const { words, line } = command;
  const before = at + 1;
  if (mayBeNoCommand(command)) return [];
  if (isCommand(words, 'SENTINEL FAILOVER', 'FAILOVER', 'CLUSTER FAILOVER') && !line.includes('<'))
    return before < all.length ? [{ before, action: 'wait', line }] : [];
  if (!takesDown(command, all.length)) return [];
  const actions = isCommand(words, 'DEBUG SLEEP') ? (['pause', 'start'] as const) : (['stop'] as const);
  return actions.map((action) => ({ before, action, line }));
}

export const isStop = ({ action }: Found): boolean => action === 'stop' || action === 'pause';

const isProse = ({ line, sentence }: Found): boolean => line === sentence;

/** Leaves out what only sets the servers up, and counts each step once, however often the text speaks of it. */
export function interruptionsOf(
  found: readonly Interruption[],
  commands: readonly PastedCommand[],
): Interruption[] {
  const wired = commands.findIndex(({ line }) => WIRING.test(line));
  const all = [...commands.flatMap(ofCommand), ...found]
    .filter(({ before }) => before > wired)
    .sort((a, b) => a.before - b.before);
  const lastStop = all.findLastIndex((one) => isStop(one) && !isProse(one));
  const kept: Interruption[] = [];
  let stopped = 0;
  let sentence: string | undefined;
  for (const [i, one] of all.entries()) {
    const last = kept.at(-1);
    const command = commands[one.before - 1];
    const stop = kept.findLastIndex((other) => isStop(other) || other.action === 'wait');
    if (one.promoted && kept[stop]) kept[stop] = { ...kept[stop], promoted: one.promoted };
    else if (isStop(one) && isProse(one) && (i < lastStop || stopped > 0)) sentence = one.line;
    else if (isStop(one)) {
      kept.push({ sentence, ...one });
      sentence = undefined;
      stopped++;
    } else if (one.action === 'wait') kept.push(one);
    else if (stopped > 0) {
      stopped--;
      // The server was restarted to read its file, whose line has run as a command here.
      const isReload = command?.form === 'config' && masterNamedBy(command) && last?.before === one.before;
      if (isReload) kept.pop();
      else kept.push({ ...one, action: 'start' });
    } else if (last?.action === 'start' && isProse(last) && !isProse(one))
      kept[kept.length - 1] = { ...one, action: 'start' };
    else if (one.action === 'restart' && command && command.form !== 'config') kept.push(one);
  }
  return kept;
}
