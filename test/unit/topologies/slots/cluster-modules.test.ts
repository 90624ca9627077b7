import { expect, test } from 'vitest';
import { silentLog } from '../../../../src/core/model/log';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import type { RedisServerAccess } from '../../../../src/core/monitor/monitor-interfaces';
import { ServerError } from '../../../../src/core/redis/reply';
import { refreshTimeSeriesClusterMap } from '../../../../src/topologies/nodes/refresh-time-series';
import { findClusterSearchProblems } from '../../../../src/topologies/nodes/search-problems';
import { changed, cluster, stopped } from '../../../fixtures/offline/broken';

/** The modules of Redis 8 are in no package, so these servers reply as their sources say. */
function servers(
  snapshot: TopologySnapshot,
  module: string,
  version: number,
  reply: (node: string) => unknown,
  endpoints: string[] = [],
) {
  const [sent, warnings]: [string[], string[]] = [[], []];
  const connectionTo = async (id: string) => ({
    runAllSettled: async () => [[['name', module, 'ver', version]]],
    async run([command]: string[]) {
      if (command === 'INFO') return `# Modules\r\nmodule:name=${module},ver=${version},api=1\r\n`;
      if (command === 'CLUSTER') return [[0, 16_383, [endpoints.shift() ?? '127.0.0.1', 7000]]];
      sent.push(`${id} ${command}`);
      return reply(id);
    },
  });
  const log = { ...silentLog, warn: (line: string) => warnings.push(line) };
  const monitor = { store: { get: () => snapshot }, connectionTo, log } as unknown as RedisServerAccess;
  return { monitor, sent, warnings };
}

async function refreshed(snapshot: TopologySnapshot, module: string, version: number): Promise<string[]> {
  const { monitor, sent } = servers(snapshot, module, version, () => 'OK');
  await refreshTimeSeriesClusterMap(monitor, snapshot.id);
  return sent;
}

test('before 8.10, the time series module of every running node is told about the cluster', async () => {
  expect(await refreshed(changed(cluster(), { n5: stopped }), 'timeseries', 80_800)).toEqual(
    [0, 1, 2, 3, 4].map((n) => `t/n${n} TIMESERIES.REFRESHCLUSTER`),
  );
  expect(await refreshed(cluster(), 'timeseries', 81_000)).toEqual([]);
  expect(await refreshed(cluster(), 'bf', 80_800)).toEqual([]);
  expect(await refreshed({ ...cluster(), origin: 'discovered' }, 'timeseries', 80_800)).toEqual([]);
});

test('a node is told again if it did not know the hostname of a master', async () => {
  const { monitor, sent } = servers(cluster(), 'timeseries', 80_800, () => 'OK', ['?']);
  await refreshTimeSeriesClusterMap(monitor, 't');
  expect(sent.filter((line) => line.startsWith('t/n0'))).toHaveLength(2);
});

test('a node that refuses the refresh is named in the log', async () => {
  const { monitor, warnings } = servers(cluster(), 'timeseries', 80_002, (node) => {
    if (node === 't/n2') throw new ServerError('NOPERM');
  });
  await refreshTimeSeriesClusterMap(monitor, 't');
  expect(warnings).toEqual(['time series on n2 may not know the other masters: NOPERM']);
});

async function faults(
  snapshot: TopologySnapshot,
  version: number,
  indexesOn: (node: string) => string[],
): Promise<string[]> {
  const { monitor } = servers(snapshot, 'search', version, indexesOn);
  return (await findClusterSearchProblems(monitor, snapshot)).map((fault) => render(fault));
}

test('a master that lacks a search index is named', async () => {
  expect(await faults(cluster(), 80_800, () => ['a', 'b'])).toEqual([]);
  expect(await faults(cluster(), 80_800, (node) => (node === 't/n4' ? ['a'] : ['a', 'b']))).toEqual([
    expect.stringContaining('n4 lacks search indexes that other masters have (b)'),
  ]);
});

test('two ranges of slots on a master spoil searches before 8.4, if there is an index', async () => {
  const split = cluster({
    slots: (id) =>
      id === 'a'
        ? [
            [0, 99],
            [200, 5460],
          ]
        : undefined,
  });
  expect(await faults(split, 80_002, () => ['a'])).toEqual([
    expect.stringContaining('n0 has 2 ranges of slots'),
  ]);
  expect(await faults(split, 80_002, () => [])).toEqual([]);
  expect(await faults(split, 80_400, () => ['a'])).toEqual([]);
});
