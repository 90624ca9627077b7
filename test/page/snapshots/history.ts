import type { HistorySeriesByNode as History } from '../../../src/core/monitor/history/replication-history';
import type { PageSnapshot } from '../../../src/protocol';
import { NOW } from './nodes';

type Series = [node: string, series: History[string]];

/** One second of history for every data node. */
export function secondOf({ nodes }: PageSnapshot, at: number): History {
  return Object.fromEntries(
    nodes.flatMap(({ id, pollResult }, i): Series[] => {
      if (pollResult.kind !== 'data') return [];
      const one = (value: number) => ({ at: [at], value: [value] });
      return pollResult.replication.role === 'master'
        ? [[id, { bytesPerSecond: one(18_600 + (i % 3) * 900), opsPerSecond: one(412) }]]
        : [[id, { lagBytes: one((i * 977) % 9000), lagSeconds: one(i % 2), opsPerSecond: one(0) }]];
    }),
  );
}

/** The same history with masters that write this many bytes per second to their replicas. */
export const writing = (history: History, bytesPerSecond: number): History =>
  Object.fromEntries(
    Object.entries(history).map(([node, series]) => [
      node,
      series.bytesPerSecond
        ? {
            ...series,
            bytesPerSecond: {
              ...series.bytesPerSecond,
              value: series.bytesPerSecond.at.map(() => bytesPerSecond),
            },
          }
        : series,
    ]),
  );

/** A pseudorandom number between 0 and 1, always the same for the same n. */
const noise = (n: number) => Math.abs(Math.sin(n * 12.9898) * 43758.5453) % 1;

/**
 * Five minutes of writes at about 18 KB/s. Replicas acknowledge once a second, so the unacknowledged amount varies
 * between zero and one second of writes. The second replica fell behind for a moment, and half a minute is missing
 * because nobody was watching.
 */
export function fiveMinutes(snapshot: PageSnapshot, until = NOW): History {
  const at = Array.from({ length: 300 }, (_, i) => until - (299 - i) * 1000).filter(
    (_, i) => i < 60 || i > 90,
  );
  return Object.fromEntries(
    snapshot.nodes.flatMap(({ id, pollResult, intendedRole: intended, index, shard = 0 }): Series[] => {
      const lostAt = 'since' in pollResult ? pollResult.since : undefined;
      const isMaster =
        pollResult.kind === 'data' ? pollResult.replication.role === 'master' : intended === 'master';
      if (pollResult.kind !== 'data' && !(isMaster && lostAt)) return [];
      const seed = index * 1000 + shard * 77;
      const series = (read: (second: number, i: number) => number | null) => ({
        at,
        value: at.map((time, i) => (lostAt && time > lostAt ? null : read(300 - (until - time) / 1000, i))),
      });
      if (isMaster)
        return [
          [
            id,
            {
              bytesPerSecond: series((_, i) => 18_600 + 800 * noise(i)),
              opsPerSecond: series((second, i) =>
                Math.round(412 + 30 * Math.sin(second / 17 + shard) + 40 * noise(i + seed)),
              ),
            },
          ],
        ];
      const fellBehind = (second: number) =>
        index === 2 || shard === 2 ? Math.max(0, 1 - Math.abs(second - 190) / 9) * 46_000 : 0;
      const lagBytes = series((second, i) => Math.round(fellBehind(second) + 9000 * noise(i + seed)));
      return [[id, { lagBytes, lagSeconds: series((_, i) => i % 2) }]];
    }),
  );
}
