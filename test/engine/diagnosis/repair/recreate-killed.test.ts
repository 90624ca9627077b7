import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect } from 'vitest';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { startNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { docker } from '../../../fixtures/docker-command';
import { Fixture, work } from '../../../fixtures/fixture';
import { Repairer } from '../../../fixtures/repairer';
import { forRelease, testRows } from '../../../fixtures/variants';

/** The window dies while a node's container is made anew: its data is still there, and the repair can be done again. */
const fixture = new Fixture();
const repairer = new Repairer(fixture.monitor);
const PROGRAM = fileURLToPath(new URL('./recreate-until-killed.ts', import.meta.url));
let id = '';
let names: string[] = [];

beforeAll(async () => {
  const t = await fixture.create(await fixture.spec('replication', 'redis:8.0', { replicas: 1 }));
  id = t.id;
  names = t.nodes.map((n) => n.name);
  await fixture.run(master(), 'SET', 'k', 'v');
}, 60_000);
afterAll(async () => {
  repairer.dispose();
  await fixture.dispose();
  // With the topology go the volumes that its nodes were given, also those of attempts that were broken off.
  expect(await docker('volume', 'ls', '-q', '--filter', `name=${names[0]}`)).toBe('');
}, 60_000);

function master(): NodeSnapshot {
  const [first] = fixture.get(id).nodes;
  if (!first) throw new Error('no node');
  return first;
}
const containers = async () =>
  (await docker('ps', '-a', '--format', '{{.Names}} {{.State}}', '--filter', `name=${names[0]}`)).split('\n');

testRows([forRelease([0]), [250], forRelease([600])])(
  'a node keeps its data and can be repaired if we are killed %i ms after its old container was set aside',
  async (ms) => {
    const child = spawn(process.execPath, ['--import', 'tsx', PROGRAM, id, master().id], {
      stdio: 'inherit',
    });
    const ended = once(child, 'exit');
    while (!(await containers()).some((c) => c.includes('-before-')) && child.exitCode === null);
    await new Promise((r) => setTimeout(r, ms));
    child.kill('SIGKILL');
    await ended;
    // What the engine was asked to do it goes on doing.
    await new Promise((r) => setTimeout(r, 2000));
    await fixture.monitor.refresh();
    expect(fixture.get(id).nodes.map((n) => n.name)).toEqual(names);
    if (master().container?.state !== 'running')
      await startNodes({ monitor: fixture.monitor, operation: work() }, [master().id]);
    await fixture.see(id, 'it responds', 20_000, (t) => t.nodes[0]?.pollResult.kind === 'data');
    expect(await fixture.run(master(), 'GET', 'k')).toBe('v');
    await repairer.repair(id, { kind: 'recreateWithVolume', nodes: [master().id] });
    expect(await fixture.run(master(), 'GET', 'k')).toBe('v');
    expect(await containers()).toEqual([`${names[0]} running`]);
  },
  90_000,
);
