// Plays one failover to both observers: as bytes to the forwarder's parser, and as samples of two servers.

import type { ClientProgramImpact } from '../../../../src/core/model/observed/program-impact';
import type { ClientListEntry } from '../../../../src/core/model/parse/client-list';
import { render } from '../../../../src/core/model/text';
import { CommandScanner } from '../../../../src/drills/forwarder/command-scanner';
import { ReplyMatcher } from '../../../../src/drills/forwarder/reply-matcher';
import { ConnectionTrafficRecorder } from '../../../../src/drills/programs/forwarded/connection-log';
import {
  endFaultForPrograms,
  evidenceFromForwardedTraffic,
} from '../../../../src/drills/programs/forwarded/forwarded-evidence';
import { TrafficLog } from '../../../../src/drills/programs/forwarded/traffic-log';
import { judgeProgram } from '../../../../src/drills/programs/judge';
import { programVerdict, summarizeProgramImpact } from '../../../../src/drills/programs/program-impact';
import { SampledProgramLog } from '../../../../src/drills/programs/sampled/program-log';
import { evidenceFromSamples } from '../../../../src/drills/programs/sampled/sampled-evidence';
import type { ExecutedCommand } from '../../../../src/drills/programs/workloads/node-sample';
import { client } from './looks';

/** The master `old` fails, `new` takes over, and the fault is undone. ms */
export const [START, FAULT, TAKEOVER, UNDONE, END] = [23_500, 30_000, 35_000, 55_000, 75_000];

export interface Exchange {
  readonly at: number;
  readonly line: string;
  /** In RESP; `:1` if omitted. */
  readonly reply?: string;
  readonly connection?: string;
}

export function every(
  gapMs: number | (() => number),
  [from, to]: readonly [number, number],
  work: string | ((turn: number) => string),
  more: Partial<Exchange> = {},
): Exchange[] {
  const all: Exchange[] = [];
  const next = typeof gapMs === 'number' ? () => gapMs : gapMs;
  for (let at = from + (typeof gapMs === 'number' ? 0 : next()); at < to; at += next())
    all.push({ at: Math.round(at), line: typeof work === 'string' ? work : work(all.length), ...more });
  return all;
}

export const BEFORE = [START, FAULT] as const;
export const AFTER = [TAKEOVER + 300, END] as const;

export const resp = (line: string): Buffer => {
  const words = line.split(' ');
  return Buffer.from(`*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`);
};

export const newTrafficLog = () =>
  new TrafficLog('old', new Set(['set', 'incr', 'rpush', 'xadd', 'hset', 'del']), { command: 'shop' });

export function connect(log: TrafficLog, node: string) {
  const listener = new ConnectionTrafficRecorder(log, {
    node,
    host: '127.0.0.1',
    getUnansweredCommands: () => talk.unansweredCommands,
  });
  const talk: ReplyMatcher = new ReplyMatcher(listener);
  const send = (line: string, at: number) => talk.onClientData(resp(line), at);
  const answer = (reply: string, at: number) => talk.onServerData(Buffer.from(`${reply}\r\n`), at);
  const play = (exchanges: readonly Exchange[]): void => {
    for (const { at, line, reply = ':1' } of exchanges) {
      send(line, at);
      answer(reply, at);
    }
  };
  return { listener, send, answer, play };
}

const described = (impact: ClientProgramImpact) => ({
  ...impact,
  verdict: programVerdict(impact),
  summary: render(summarizeProgramImpact(impact)),
});

export const judgeLog = (log: TrafficLog, at = FAULT, until = END) =>
  evidenceFromForwardedTraffic(log, 'forwarder', until).map((one) =>
    described(judgeProgram(one, { faultAt: at, until })),
  )[0];

const between = (all: readonly Exchange[], from: number, to: number): Exchange[] =>
  all.filter(({ at }) => at >= from && at < to).sort((a, b) => a.at - b.at);

/** The verdict on a forwarded program whose master is killed. */
export function forwarded(exchanges: readonly Exchange[]) {
  const log = newTrafficLog();
  const connections = new Map<string | undefined, ReturnType<typeof connect>>();
  const play = (from: number, to: number): void => {
    for (const one of between(exchanges, from, to)) {
      if (!connections.has(one.connection)) connections.set(one.connection, connect(log, log.master));
      connections.get(one.connection)?.play([one]);
    }
  };
  play(0, FAULT);
  log.beginFault('old', FAULT, 'kill');
  for (const { listener } of connections.values()) {
    listener.onServerEnd(FAULT);
    listener.onClientEnd(FAULT);
  }
  connections.clear();
  log.changeMaster('new', TAKEOVER);
  play(TAKEOVER, UNDONE);
  endFaultForPrograms(log, UNDONE, true);
  play(UNDONE, END);
  return judgeLog(log);
}

/** What a server counts and lists. */
class Server {
  misses = 0;
  #database = 0;
  readonly executed: ExecutedCommand[] = [];
  readonly commands = new Map<string, { executed: number; refusedOrFailed: number }>();
  readonly errors = new Map<string, number>();
  readonly refusals = new Map<string, number>();
  readonly #clients = new Map<string, { since: number; at: number; command: string; commands: number }>();

  execute({ at, line, reply = '', connection = '' }: Exchange): void {
    const command = line.replace(/ .*/, '').toLowerCase();
    new CommandScanner((sent) => {
      this.#database = sent.database ?? this.#database;
      sent.sentAt = at;
      if (!reply.startsWith('-READONLY'))
        this.executed.push({ command: sent, clientAddress: connection, database: this.#database });
    }).push(resp(line));
    this.misses += Number(reply === '$-1');
    const code = /^-(\w+)/.exec(reply)?.[1];
    const { executed: done, refusedOrFailed: refused } = this.commands.get(command) ?? {
      executed: 0,
      refusedOrFailed: 0,
    };
    this.commands.set(
      command,
      code
        ? { executed: done, refusedOrFailed: refused + 1 }
        : { executed: done + 1, refusedOrFailed: refused },
    );
    const counts = code === 'READONLY' ? this.refusals : this.errors;
    if (code) counts.set(code, (counts.get(code) ?? 0) + 1);
    const { since = at, commands = 0 } = this.#clients.get(connection) ?? {};
    this.#clients.set(connection, { since, at, command, commands: commands + 1 });
  }

  clients(now: number): ClientListEntry[] {
    const secondsSince = (at: number) => Math.floor(now / 1000) - Math.floor(at / 1000);
    return [...this.#clients].map(([id, { since, at, command, commands }]) =>
      client({
        id,
        command,
        commandCount: commands,
        ageSeconds: secondsSince(since),
        idleSeconds: secondsSince(at),
      }),
    );
  }
}

/** The same for a program that connects directly. */
export function sampled(exchanges: readonly Exchange[], hasMonitor = true) {
  const log = new SampledProgramLog(true);
  const servers = { old: new Server(), new: new Server() };
  for (let at = START; at <= END; at += 250) {
    if (at <= FAULT || at > TAKEOVER)
      for (const one of between(exchanges, at - 250, at)) servers[at <= FAULT ? 'old' : 'new'].execute(one);
    for (const [node, server] of Object.entries(servers)) {
      if (node === 'old' && at > FAULT) log.markUnreachable(node);
      else
        log.addSample({
          ...{ node, at, requestedAt: at, replicationId: 'same', missingScriptCallers: new Set() },
          isMaster: node === 'old' || at >= TAKEOVER,
          clients: server.clients(at),
          commandStats: new Map(server.commands),
          refusalCountByCode: new Map(server.refusals),
          monitoredCommands: hasMonitor ? server.executed.splice(0) : undefined,
          keyspaceMisses: server.misses,
          errorCountByCode: new Map(server.errors),
        });
    }
    if (at === FAULT) log.trackers.beginFault(at);
  }
  const period = {
    faultAt: FAULT,
    until: END,
    shardOf: () => 0,
    absentMasters: [{ node: 'old', until: UNDONE }],
  };
  return evidenceFromSamples(log, [], period).map((one) => described(judgeProgram(one, period)))[0];
}

/** The same on servers that refuse MONITOR. */
export const counted = (exchanges: readonly Exchange[]) => sampled(exchanges, false);
