import { expect, onTestFinished, test, vi } from 'vitest';
import { silentLog } from '../../../src/domain/log';
import type { TopologySnapshot } from '../../../src/domain/snapshot';
import { Diagnostics } from '../../../src/monitor/diagnostics';
import { replication } from '../../fixtures/offline/broken';

test('a command is not called unavailable on nodes that had not answered when the evidence was gathered', async () => {
  vi.useFakeTimers({ toFake: ['setInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const answered = replication();
  const silence = { kind: 'unreachable', since: 1, cause: 'no reply', reason: 'timeout' } as const;
  let topology: TopologySnapshot = {
    ...answered,
    nodes: answered.nodes.map((node) => ({ ...node, answer: silence })),
  };
  const diagnostics = new Diagnostics({
    store: {
      engine: { kind: 'ready' },
      get: () => topology,
      subscribe: () => () => {},
      get topologies() {
        return [topology];
      },
    },
    log: silentLog,
    now: () => 1000,
    connectionTo: () => Promise.reject(new Error('refused')),
    targetTo: () => undefined,
    isLookedAt: () => true,
  } as never);
  onTestFinished(() => diagnostics.dispose());
  const notChecked = () => JSON.stringify(diagnostics.notChecked(topology.id) ?? '');

  await diagnostics.examine(topology.id);
  topology = answered;
  vi.advanceTimersByTime(1000);
  expect(notChecked()).not.toContain('CONFIG GET');

  await diagnostics.examine(topology.id);
  expect(notChecked()).toContain('CONFIG GET');
});
