// @module-tag docker
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { EngineEvent } from '../../../../src/core/docker/events';
import { Cancelled } from '../../../../src/core/model/failure';
import { executeRepairPlan } from '../../../../src/diagnosis/repair/run-repair';
import type { RepairPlan } from '../../../../src/diagnosis/repair-plans/repair-plan';
import { ByHand } from '../../../fixtures/by-hand';
import { work } from '../../../fixtures/fixture';
import { agreed, Repairer } from '../../../fixtures/repairer';

/**
 * The user cancels while a node's container is made anew. It is a replica without a file, whose volume is its
 * container's: it would come back empty, and as a master.
 */
const hand = new ByHand();
const repairer = new Repairer(hand.monitor);
/** What the engine told of containers called b, newest last. */
const happened: string[] = [];

beforeAll(async () => {
  const network = await hand.network('net');
  // Else a master waits 5 s for more replicas before it copies.
  const server = ['redis:7.0', 'redis-server', '--save', '', '--repl-diskless-sync-delay', '0'];
  for (const name of ['a', 'b']) await hand.run(name, '--net', network, ...server);
  await hand.until('b is told', async () => {
    return (await hand.cli('b', 'REPLICAOF', await hand.ip('a'), '6379')) === 'OK';
  });
  await hand.cli('a', 'SET', 'k', 'v');
  await hand.discover();
  hand.monitor.onEvent(({ action, containerName }: EngineEvent) => {
    if (['stop', 'rename', 'create', 'start', 'destroy'].includes(action) && isB(containerName))
      happened.push(action);
  });
  await well();
}, 60_000);

afterAll(async () => {
  repairer.dispose();
  await hand.dispose();
  await hand.docker('volume', 'rm', ...(await volumes()));
}, 60_000);

const isB = (name: string) => name.replace(/-(before|new)-[0-9a-f]+$/, '') === hand.name('b');
const volumes = async () =>
  (await hand.docker('volume', 'ls', '-q', '--filter', `name=${hand.prefix}`)).split('\n').filter(Boolean);
const containers = () =>
  hand.docker(
    'ps',
    '-a',
    '--no-trunc',
    '--format',
    '{{.ID}} {{.Names}} {{.State}}',
    '--filter',
    `name=${hand.name('b')}`,
  );
const well = () =>
  hand.until('b has what a has', async () => {
    await hand.monitor.refresh();
    const { pollResult } = hand.node('b');
    const isReplica = pollResult.kind === 'data' && pollResult.replication.role === 'replica';
    return (
      isReplica && pollResult.replication.linkStatus === 'up' && (await hand.cli('b', 'GET', 'k')) === 'v'
    );
  });

/** Somebody who cancels when the operation looks for the n-th time (from 0) whether it is to go on. */
function cancelledAtLook(n: number): AbortSignal {
  const controller = new AbortController();
  let looks = 0;
  const isAborted = () => {
    if (looks++ === n) controller.abort();
    return looks > n;
  };
  return Object.defineProperty(controller.signal, 'aborted', { get: isAborted });
}

/** Whether it was done before anybody cancelled. */
async function recreated(plan: RepairPlan, signal: AbortSignal): Promise<boolean> {
  try {
    await executeRepairPlan(repairer, hand.of('b').id, plan, { ...work(), signal });
    return true;
  } catch (error) {
    if (error instanceof Cancelled) return false;
    throw error;
  }
}

test('a recreation that is canceled at any point restores the old container or keeps the new one', async () => {
  const plan = agreed(
    await repairer.plan(hand.of('b').id, { kind: 'recreateWithVolume', nodes: [hand.node('b').id] }),
  );
  const before = await containers();
  const courses = new Set<string>();
  for (let look = 0; (await containers()) === before; look++) {
    happened.length = 0;
    const done = await recreated(plan, cancelledAtLook(look));
    await well();
    courses.add(`${done ? 'done' : 'cancelled'}: ${happened.join(' ')}`);
    if ((await containers()) !== before) break;
    expect(done).toBe(false);
    expect(await volumes()).toEqual([]);
  }
  expect([...courses]).toEqual([
    'cancelled: ',
    'cancelled: stop start',
    'cancelled: stop create destroy start',
    // Once it runs it may have taken writes: it stays, though the rest of the repair is cancelled.
    'cancelled: stop create rename rename start destroy',
  ]);
  expect(await containers()).toMatch(/^\w+ \S+-b running$/);
  expect(await volumes()).toHaveLength(1);
}, 90_000);
