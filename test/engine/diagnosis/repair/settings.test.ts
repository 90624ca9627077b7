import { afterAll, beforeAll, expect, test } from 'vitest';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { requireContainer } from '../../../../src/core/model/topology';
import { docker } from '../../../fixtures/docker-command';
import { Watch } from '../../../fixtures/findings-watch';
import { Fixture } from '../../../fixtures/fixture';
import { Repairer } from '../../../fixtures/repairer';

/** A replication whose settings or networks do not suit it: found, mended by the finding's own repair, and gone. */
const fixture = new Fixture();
const watch = new Watch(fixture);
const repairer = new Repairer(fixture.monitor);
let id = '';
let master: NodeSnapshot;
let one: NodeSnapshot;
let two: NodeSnapshot;

beforeAll(async () => {
  const t = await fixture.create(await fixture.spec('replication', 'valkey/valkey:8.1'));
  id = t.id;
  [master, one, two] = t.nodes as unknown as [NodeSnapshot, NodeSnapshot, NodeSnapshot];
  await fixture.run(master, 'SET', 'kept', 'yes');
  await watch.expect(id, []);
}, 60_000);
afterAll(async () => {
  repairer.dispose();
  watch.dispose();
  await fixture.dispose();
}, 60_000);

const setting = async (n: NodeSnapshot, name: string) =>
  String(((await fixture.run(n, 'CONFIG', 'GET', name)) as string[])[1]);

async function mend(rule: string): Promise<string[]> {
  const found = await watch.expect(id, [rule], 30_000);
  const remedy = found[0]?.remedy;
  if (remedy?.kind !== 'action') throw new Error(`no repair of ${rule}`);
  const said = await repairer.repair(id, remedy.repair);
  await watch.expect(id, [], 30_000);
  expect(await fixture.run(one, 'GET', 'kept')).toBe('yes');
  return said;
}

test('a repair enlarges a backlog that fills within seconds, so that it holds a minute of writes', async () => {
  await fixture.run(master, 'CONFIG', 'SET', 'repl-backlog-size', '16384');
  let writing = true;
  const writes = (async () => {
    while (writing) {
      await fixture.run(master, 'SET', 'big', 'x'.repeat(1000));
      await new Promise((r) => setTimeout(r, 20));
    }
  })();
  try {
    // At the same rate of writes it is gone.
    const [said = ''] = await mend('small-backlog');
    expect(said).toMatch(/CONFIG SET repl-backlog-size \d+; CONFIG REWRITE$/);
  } finally {
    writing = false;
    await writes;
  }
  expect(Number(await setting(master, 'repl-backlog-size'))).toBeGreaterThanOrEqual(1024 * 1024);
}, 90_000);

test('repeated full synchronizations end with larger output buffers', async () => {
  await fixture.run(
    master,
    'CONFIG',
    'SET',
    'repl-backlog-size',
    '16kb',
    'client-output-buffer-limit',
    'replica 64kb 0 0',
  );
  for (let i = 0; i < 3; i++) {
    await fixture.run(master, 'SET', 'big', 'x'.repeat(1_000_000));
    await expect.poll(() => fixture.run(master, 'WAIT', '2', '1000'), { timeout: 20_000 }).toBe(2);
  }
  await fixture.run(master, 'CONFIG', 'SET', 'repl-backlog-size', '64mb');
  const [said = ''] = await mend('sync-loop');
  expect(said).toContain('CONFIG SET client-output-buffer-limit replica 536870912 268435456 120');
  expect(await setting(master, 'client-output-buffer-limit')).toContain('slave 536870912 268435456 120');
}, 120_000);

test('a replica that is in no network of its master joins it, without being restarted', {
  tags: ['docker', 'release'],
  timeout: 120_000,
}, async () => {
  const { networkName = '', name } = requireContainer(two);
  const started = await docker('inspect', '-f', '{{.State.StartedAt}}', name);
  await docker('network', 'connect', 'bridge', name);
  await docker('network', 'disconnect', networkName, name);
  await fixture.monitor.refresh();
  // Docker briefly lifts the isolation between networks whenever it creates one, as other tests do all the time. A link
  // that is established in that moment counts as up until repl-timeout, which must exceed the 10 s between two pings.
  await fixture.run(two, 'CONFIG', 'SET', 'repl-timeout', '15');
  await fixture.run(two, 'CLIENT', 'KILL', 'TYPE', 'master');
  expect(await mend('link-other-network')).toEqual([
    `${two.name}: docker network connect ${networkName} ${two.name}`,
  ]);
  expect(await docker('inspect', '-f', '{{.State.StartedAt}}', name)).toBe(started);
});
