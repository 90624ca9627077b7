import { beforeEach, expect, test } from 'vitest';
import { Cancelled, Failure } from '../../../../../src/core/model/failure';
import { defaultSpec } from '../../../../../src/core/model/spec';
import { text } from '../../../../../src/core/model/text';
import { planAddition } from '../../../../../src/topologies/scaling/plan-addition';
import type { NodeAdditionInput } from '../../../../../src/topologies/scaling/scaling';
import { askForReplicaAddition, askForShardAddition } from '../../../../../src/ui/topologies/wizard/addition';
import { beginShowing, input, inputsShown } from '../../../../fixtures/offline/fake-vscode';
import { master, observed, replica, topology, view } from '../../../../fixtures/offline/observed';

const viewOf = (me: string) => view(me, { a: [[0, 99]], b: [], c: [[100, 16383]] }, { d: 'a' });

const cluster = {
  ...topology('cluster', [
    ...['a', 'b', 'c'].map((id, shard) => observed(shard, master(1, [], viewOf(id)), { shard })),
    observed(3, replica(0, 'up', viewOf('d'))),
  ]),
  spec: defaultSpec('cluster', 't', 'redis:8'),
};

async function propose({ of, replicas = 0 }: NodeAdditionInput) {
  const free = { addresses: ['10.0.0.8', '10.0.0.9'], ports: [7006, 7007], machines: [] };
  const plan = planAddition(
    cluster,
    of ? { kind: 'replica', masterId: of } : { kind: 'shard', replicas },
    free,
  );
  if (plan.kind === 'cannot') throw new Failure(plan.why);
  return { ...plan, title: text('Add'), stepLines: [] };
}

const words = async (n: number): Promise<string> => JSON.stringify((await input(n)).items);

beforeEach(beginShowing);

test('one Enter accepts a shard with a replica and slots, and nothing says that it has none', async () => {
  const done = askForShardAddition(cluster, propose);
  expect(await words(1)).toContain('An equal share');
  expect(await words(1)).not.toMatch(/no slots|empty/);
  (await input(1)).enter();
  expect((await done).answers).toEqual({ replicaCount: 1, shouldRebalance: true });
  expect(inputsShown()).toBe(1);
});

test('changes are planned again, and the summary shows their consequences', async () => {
  const done = askForShardAddition(cluster, propose);
  for (const [i, label] of ['Replicas', '0 replicas', 'Slots', 'None for now'].entries())
    (await input(i + 1)).choose(label);
  expect(await words(5)).toMatch(/Without replicas.*stays empty/);
  expect(await words(5)).not.toContain('share');
  (await input(5)).enter();
  expect(await done).toMatchObject({
    answers: { shouldRebalance: false },
    proposal: { request: { replicas: 0 } },
  });
});

test('Escape returns from a question, and cancels in the summary', async () => {
  const done = askForShardAddition(cluster, propose);
  (await input(1)).choose('Slots');
  (await input(2)).escape();
  (await input(3)).escape();
  await expect(done).rejects.toBeInstanceOf(Cancelled);
});

test.each([
  ['the master with slots and the fewest replicas', 't', 't/n2'],
  ['the clicked master', 't/n1', 't/n1'],
  ['the master of the clicked replica', 't/n3', 't/n0'],
])('a new replica follows %s', async (_, clicked, of) => {
  const done = askForReplicaAddition(cluster, clicked, propose);
  (await input(1)).enter();
  expect((await done).request).toEqual({ kind: 'replica', masterId: of });
});
