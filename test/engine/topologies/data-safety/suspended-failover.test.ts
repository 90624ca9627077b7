// @module-tag docker
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { requireTopologyExists } from '../../../../src/core/model/failure';
import { render } from '../../../../src/core/model/text';
import { unpauseNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { cancelSuspendedFailovers } from '../../../../src/topologies/start-stop/suspended-failover';
import { cli, succeed } from '../../../fixtures/command-line';
import { work } from '../../../fixtures/fixture';
import { SERVER, UserProject } from '../../../fixtures/user-project';

vi.setConfig({ testTimeout: 180_000 });

/** SENTINEL RESET takes a pattern, and as one this name would not match itself. */
const NAME = 'main[1]';

/** The master `a` is paused. The sentinel `s` has begun a failover, and waits for the vote of `t`, which is paused too. */
async function inElection(): Promise<UserProject> {
  const project = await UserProject.create();
  await project.service('a', `${SERVER} --appendonly yes`);
  await project.service('b', `${SERVER} --replicaof a 6379`);
  await project.says('a', 'SET k kept', /OK/);
  await project.says('b', 'GET k', /kept/);
  const lines = `'resolve-hostnames yes' 'monitor ${NAME} a 6379 1'`;
  const script = `printf 'sentinel %s\\n' ${lines} >/data/s.conf; exec redis-sentinel /data/s.conf --port 6379`;
  for (const name of ['s', 't']) await project.offlineService(name, script);
  for (const name of ['s', 't']) await project.says(name, 'INFO sentinel', /slaves=1,sentinels=2/);
  await project.says('s', 'SENTINEL DEBUG election-timeout 180000', /OK/);
  await project.docker('pause', project.name('a'), project.name('t'));
  await project.says('s', `SENTINEL SET ${NAME} down-after-milliseconds 1000`, /OK/);
  await project.says('s', `SENTINEL MASTER ${NAME}`, /wait_start/);
  await project.says('s', `SENTINEL SET ${NAME} down-after-milliseconds 30000`, /OK/);
  return project;
}

/** Lets `s` win its election while it stands still for the two seconds that cause TILT mode. */
async function suspendByPause(project: UserProject): Promise<void> {
  await project.docker('pause', project.name('s'));
  await project.docker('unpause', project.name('t'));
  await sleep(2100);
  await project.docker('unpause', project.name('s'));
  await project.says('s', 'INFO sentinel', /sentinel_tilt:1/);
}

async function expectNoFailover(project: UserProject): Promise<void> {
  await project.says('s', 'SENTINEL DEBUG tilt-period 1 info-period 100', /OK/);
  await project.says('s', 'INFO sentinel', /sentinel_tilt:0.*status=ok.*slaves=1,sentinels=2/s);
  expect(await project.docker('logs', project.name('s'))).not.toContain('+elected-leader');
  expect(await project.cli('s', 'SENTINEL', 'MASTER', NAME)).not.toContain('failover-state');
  await project.says('a', 'APPEND k !', /5/);
  await project.says('b', 'GET k', /kept!/);
}

// Blocked sentinels slow down discovery for all tests on the engine, so these are not in the merge set.
test.each<[string, string[]]>([
  ['start', []],
  ['repair', ['--yes']],
])(
  '%s cancels the failover of a sentinel that was blocked in DNS lookups while the master was stopped',
  { tags: ['release'] },
  async (command, options) => {
    const project = await inElection();
    await project.docker('unpause', project.name('a'));
    await project.docker('stop', project.name('a'));
    // This takes the master's address and refuses connections, after each of which a sentinel looks the name up again.
    await project.run('filler', '--net', project.name('net'), '--entrypoint', 'sleep', 'redis:8.0', '600');
    await project.until('s is in TILT mode', async () => {
      const log = await project.docker('logs', project.name('s'));
      return log.includes('+tilt') || log;
    });
    await project.docker('unpause', project.name('t'));
    const { stdout, stderr } = await cli(command, project.prefix, ...options);
    await expectNoFailover(project);
    expect(stdout + stderr).toMatch(/SENTINEL\s+RESET/);
  },
);

test('unpausing a master cancels a failover that TILT mode has suspended', async () => {
  const project = await inElection();
  await suspendByPause(project);
  await succeed('unpause', project.name('a'));
  await expectNoFailover(project);
});

test('a suspended failover goes on if only a replica comes back', { tags: ['release'] }, async () => {
  const project = await inElection();
  await project.docker('pause', project.name('b'));
  await suspendByPause(project);
  await succeed('unpause', project.name('b'));
  await project.says('s', 'SENTINEL DEBUG tilt-period 1', /OK/);
  await project.says('b', 'ROLE', /^master/);
});

test('a suspended failover that cannot be canceled is reported with the cause', {
  tags: ['release'],
}, async () => {
  const project = await inElection();
  await project.says('s', 'ACL SETUSER default -sentinel|reset', /OK/);
  await suspendByPause(project);
  const { code, stdout, stderr } = await cli('unpause', project.name('a'));
  expect(code).toBe(0);
  expect((stdout + stderr).replace(/\s+/g, ' ')).toMatch(/-s may still finish a failover.*NOPERM/);
});

test('a sentinel that hangs without a lookup is named instead of awaited', {
  tags: ['release'],
}, async () => {
  const project = await inElection();
  // A server is discovered only if it has answered once.
  await project.look('s');
  await project.docker('kill', '-s', 'STOP', project.name('s'));
  const remarks = await unpauseNodes({ monitor: project.monitor, operation: work() }, [project.node('a').id]);
  expect(remarks.map(({ what }) => render(what))).toEqual([
    expect.stringMatching(/may still finish a failover.*-s is not responding/),
  ]);
});

test('unpausing a sentinel cancels its failover if the master is back', { tags: ['release'] }, async () => {
  const project = await inElection();
  await project.look('s');
  await project.docker('pause', project.name('s'));
  await project.docker('unpause', project.name('a'), project.name('t'));
  await sleep(2100);
  await project.look('s');
  await unpauseNodes({ monitor: project.monitor, operation: work() }, [project.node('s').id]);
  await expectNoFailover(project);
});

test('status names the command that cancels a suspended failover', { tags: ['release'] }, async () => {
  const project = await inElection();
  await project.says('s', 'SENTINEL DEBUG tilt-period 180000', /OK/);
  await suspendByPause(project);
  await project.docker('unpause', project.name('a'));
  const { stdout } = await cli('status', project.prefix, '--json');
  const { why, remedy } = JSON.parse(stdout).findings.find(({ id }: { id: string }) =>
    id.startsWith('ghost-failover'),
  );
  expect(why).toContain('are lost');
  const [, command = ''] = /“(.+)”/.exec(remedy) ?? [];
  expect(await project.cli('s', ...command.split(' '))).toBe('1');
  await expectNoFailover(project);
});

test('a master stays paused while the sentinels are replacing it', { tags: ['release'] }, async () => {
  const project = await inElection();
  const { code, stderr } = await cli('unpause', project.name('a'));
  expect(code).toBe(1);
  expect(stderr.replace(/\s+/g, ' ')).toMatch(/Timed out.*-s is failing over/);
  expect(await project.docker('inspect', '-f', '{{.State.Status}}', project.name('a'))).toBe('paused');
});

test('a master that the sentinels have replaced is unpaused as a replica', {
  tags: ['release'],
}, async () => {
  const project = await inElection();
  await project.docker('unpause', project.name('t'));
  await project.says('t', 'INFO sentinel', new RegExp(`address=${await project.ip('b')}:`));
  await succeed('unpause', project.name('a'));
  expect(await project.cli('a', 'ROLE')).toMatch(/^slave/);
  await project.says('b', 'APPEND k !', /5/);
  await project.says('a', 'GET k', /kept!/);
});

test('a failover that begins just as its master comes back is warned of', { tags: ['release'] }, async () => {
  const project = await inElection();
  await project.docker('unpause', project.name('a'));
  await project.look('a');
  const { id } = project.node('a');
  const { topology } = requireTopologyExists(project.monitor.store.findNode(id));
  const remarks = await cancelSuspendedFailovers({ monitor: project.monitor, topology, operation: work() }, [
    id,
  ]);
  expect(remarks.map(({ what }) => render(what))).toEqual([
    expect.stringMatching(/-a is back as a master.*are lost/),
  ]);
});
