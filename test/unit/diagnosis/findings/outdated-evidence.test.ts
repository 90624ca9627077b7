import { expect, onTestFinished, test, vi } from 'vitest';
import { silentLog } from '../../../../src/core/model/log';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { Diagnostics } from '../../../../src/diagnosis/evidence/diagnostics';
import { replication, watched } from '../../../fixtures/offline/broken';

const SILENCE = { kind: 'unreachable', since: 1, cause: 'no reply', reason: 'timeout' } as const;

const refuse = () => Promise.reject(new Error('refused'));

/** Diagnostics of a topology in view, whose evaluations the test triggers with `tick`. */
function diagnosticsOf(
  current: () => TopologySnapshot,
  connectionTo: (nodeId: string) => Promise<never> = refuse,
) {
  vi.useFakeTimers({ toFake: ['setInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const diagnostics = new Diagnostics({
    store: {
      engineStatus: { kind: 'ready' },
      get: current,
      subscribe: () => () => {},
      get topologies() {
        return [current()];
      },
    },
    log: silentLog,
    now: () => 1000,
    connectionTo,
    targetTo: () => undefined,
    isViewed: () => true,
  } as never);
  onTestFinished(() => diagnostics.dispose());
  return diagnostics;
}

const tick = () => vi.advanceTimersByTime(1000);

function whyVotesAreUnknown(diagnostics: Diagnostics, { id }: TopologySnapshot) {
  const votes = diagnostics.failoverConditionsOf(id).find((condition) => condition.id === 'votes');
  expect(votes?.outcome).toBe('notChecked');
  return votes?.reason && render(votes.reason);
}

test('a command is not called unavailable on nodes that had not answered when the evidence was gathered', async () => {
  const answered = replication();
  let topology: TopologySnapshot = {
    ...answered,
    nodes: answered.nodes.map((node) => ({ ...node, pollResult: SILENCE })),
  };
  const diagnostics = diagnosticsOf(() => topology);
  const notChecked = () => JSON.stringify(diagnostics.describeUnchecked(topology.id) ?? '');

  await diagnostics.examine(topology.id);
  topology = answered;
  tick();
  expect(notChecked()).not.toContain('CONFIG GET');

  await diagnostics.examine(topology.id);
  expect(notChecked()).toContain('CONFIG GET');
});

test('the failover outlook blames no command while the evidence of the sentinels is on its way', async () => {
  const { nodes, ...rest } = watched();
  const topology = { ...rest, nodes: nodes.map(({ evidence: _, ...node }) => node) };
  let letSentinelsReply = () => {};
  const delay = new Promise<void>((resolve) => {
    letSentinelsReply = resolve;
  });
  const isSentinel = (id: string) => nodes.some((node) => node.id === id && node.intendedRole === 'sentinel');
  const diagnostics = diagnosticsOf(
    () => topology,
    (id) => (isSentinel(id) ? delay.then(refuse) : refuse()),
  );

  const examination = diagnostics.examine(topology.id);
  await vi.waitUntil(() => diagnostics.topologyWithEvidence(topology.id)?.nodes[0]?.evidence, {
    timeout: 10_000,
  });
  tick();
  expect(whyVotesAreUnknown(diagnostics, topology)).toBe('not checked yet');

  letSentinelsReply();
  await examination;
  expect(whyVotesAreUnknown(diagnostics, topology)).toMatch(/^ACL is not available on /);
});

test('the failover outlook names a silent sentinel, and blames no command when it answers again', async () => {
  const answered = watched();
  const silent = answered.nodes.at(-1);
  let topology: TopologySnapshot = {
    ...answered,
    nodes: answered.nodes.map((node) => (node === silent ? { ...node, pollResult: SILENCE } : node)),
  };
  const diagnostics = diagnosticsOf(() => topology);

  await diagnostics.examine(topology.id);
  expect(whyVotesAreUnknown(diagnostics, topology)).toBe(`no answer from ${silent?.name}`);

  topology = answered;
  tick();
  expect(whyVotesAreUnknown(diagnostics, topology)).toBe('not checked yet');

  await diagnostics.examine(topology.id);
  expect(whyVotesAreUnknown(diagnostics, topology)).toMatch(/^ACL is not available on /);
});
