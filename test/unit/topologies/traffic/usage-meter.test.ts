import { expect, test, vi } from 'vitest';
import { parseInfo, parseServerFacts } from '../../../../src/core/model/parse/info';
import { ServerError } from '../../../../src/core/redis/reply';
import { ClientUsageMeter } from '../../../../src/core/redis/usage-meter';

const LIST = ['redis-topology-lab', 'sentinel-a1-cmd', 'sentinel-b2-cmd', 'sentinel-c3-cmd', 'shop']
  .map((name, i) => `id=${i} addr=127.0.0.1:${5000 + i} name=${name} age=60 flags=N cmd=ping`)
  .join('\n');

function masterWith(list: string | ServerError) {
  const meter = new ClientUsageMeter('run');
  const ask = vi.fn(async () => [list]);
  const poll = (second: number, calls: Record<string, number> = {}, connections = 5) => {
    const info = parseInfo(`role:master\nconnected_clients:${connections}`);
    const stats = Object.entries(calls)
      .map(([name, count]) => `cmdstat_${name}:calls=${count},usec=1`)
      .join('\r\n');
    return meter.measure(
      { at: second * 1000, info, server: parseServerFacts(info), commandStatsReply: stats },
      ask,
    );
  };
  return { ask, poll };
}

test('connections are listed again only if they have changed and are few', async () => {
  const { ask, poll } = masterWith(LIST);
  for (let second = 0; second < 20; second++) expect((await poll(second)).connectedClients).toBe(1);
  expect((await poll(20, {}, 504)).connectedClients).toBe(500);
  expect(ask).toHaveBeenCalledTimes(1);
  await poll(21, {}, 6);
  expect(ask).toHaveBeenCalledTimes(2);
});

test('a server that denies CLIENT LIST is asked once', async () => {
  const { ask, poll } = masterWith(new ServerError('NOPERM this user has no permissions'));
  await poll(0);
  expect((await poll(60)).connectedClients).toBe(4);
  expect(ask).toHaveBeenCalledTimes(1);
});

test.each([0, 1, 50])('%i messages a second are told from those of three sentinels', async (rate) => {
  const { poll } = masterWith(LIST);
  const rates: number[] = [];
  for (let second = 0; second < 40; second++) {
    const calls = { ping: 3 * second, publish: 3 * Math.floor(second / 2) + rate * second };
    rates.push((await poll(second, calls)).opsPerSecond);
  }
  const mean = rates.slice(20).reduce((sum, one) => sum + one) / 20;
  expect(Math.abs(mean - rate)).toBeLessThanOrEqual(0.5);
});

test('the rate survives CONFIG RESETSTAT', async () => {
  const { poll } = masterWith(LIST);
  await poll(0, { get: 5000 });
  expect((await poll(1, { get: 30 })).opsPerSecond).toBe(30);
});

test.each([1, 2])(
  'what sentinels had queued for a stopped node is not counted in reading %i',
  async (arrival) => {
    const { ask, poll } = masterWith(LIST);
    ask.mockResolvedValueOnce([LIST.slice(0, LIST.indexOf('\n'))]);
    await poll(0, {}, 1);
    for (const second of [1, 2])
      expect((await poll(second, { publish: second < arrival ? 0 : 97 })).opsPerSecond).toBe(0);
    expect((await poll(3, { publish: 197 })).opsPerSecond).toBeGreaterThan(90);
  },
);
