import type { ClientProgramImpact } from '../../../../src/core/model/observed/program-impact';
import type { ClientListEntry, CommandCount } from '../../../../src/core/model/parse/client-list';
import { type JudgedPeriod, judgeProgram } from '../../../../src/drills/programs/judge';
import { compareImpactsWorstFirst } from '../../../../src/drills/programs/program-impact';
import { SampledProgramLog } from '../../../../src/drills/programs/sampled/program-log';
import { evidenceFromSamples } from '../../../../src/drills/programs/sampled/sampled-evidence';
import type { ObservationPeriod } from '../../../../src/drills/programs/sampled/sampled-workloads';
import type { DroppedWrites } from '../../../../src/drills/programs/workloads/dropped-writes';

export const AT = 1_000_000;

export const client = (changes: Partial<ClientListEntry>): ClientListEntry => ({
  id: '1 10.0.0.9:1',
  name: 'api',
  library: 'ioredis 6.0.0',
  user: 'default',
  host: '10.0.0.9',
  kind: 'normal',
  isBlocked: false,
  isClosing: false,
  command: 'set',
  ageSeconds: 100,
  idleSeconds: 0,
  commandCount: 0,
  ...changes,
});

export interface Moment {
  readonly clients: readonly ClientListEntry[];
  /** By default, a node is a master unless it has a link to one. */
  readonly isMaster?: boolean;
  /** Executed and refused SETs of the node so far. */
  readonly sets?: readonly [done: number, refused: number];
  /** The error of those that were refused; READONLY if omitted. */
  readonly code?: string;
  readonly others?: Readonly<Record<string, CommandCount>>;
  readonly noScript?: { readonly times: number; readonly callers: readonly string[] };
}

/** What the nodes say four times a second, from 2 s before the event to 10 s after it; undefined: no reply. */
export function observe(
  nodes: Readonly<Record<string, (ms: number) => Moment | undefined>>,
): SampledProgramLog {
  const log = new SampledProgramLog(false);
  for (let ms = -2000; ms <= 10_000; ms += 250) {
    for (const [node, at] of Object.entries(nodes)) {
      const moment = at(ms);
      if (!moment) {
        log.markUnreachable(node);
        continue;
      }
      const { clients, sets: [done, refused] = [0, 0], code = 'READONLY', others = {}, noScript } = moment;
      log.addSample({
        node,
        requestedAt: AT + ms,
        at: AT + ms,
        isMaster: moment.isMaster ?? !clients.some(({ kind }) => kind === 'master'),
        replicationId: 'same',
        clients,
        commandStats: new Map([
          ['set', { executed: done, refusedOrFailed: refused }],
          ...Object.entries(others),
        ]),
        refusalCountByCode: new Map([
          [code, refused],
          ['NOSCRIPT', noScript?.times ?? 0],
        ]),
        missingScriptCallers: new Set(noScript?.callers),
      });
    }
  }
  return log;
}

export function impactsOf(
  log: SampledProgramLog,
  shards: Readonly<Record<string, number>> = {},
  {
    dropped = [],
    ...more
  }: Partial<ObservationPeriod & JudgedPeriod> & { readonly dropped?: readonly DroppedWrites[] } = {},
): ClientProgramImpact[] {
  const period = { faultAt: AT, until: AT + 10_000, shardOf: (node: string) => shards[node] ?? 0, ...more };
  return evidenceFromSamples(log, dropped, period)
    .map((program) => judgeProgram(program, period))
    .sort(compareImpactsWorstFirst);
}

/** Ten commands a second since the beginning. */
export const sent = (ms: number, from = -2000) => Math.max(0, Math.round((ms - from) / 100));
