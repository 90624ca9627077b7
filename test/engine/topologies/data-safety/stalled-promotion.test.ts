// @module-tag docker
import { expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { startNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { cli, succeed } from '../../../fixtures/command-line';
import { work } from '../../../fixtures/fixture';
import { SERVER, UserProject } from '../../../fixtures/user-project';
import { forRelease, testRows } from '../../../fixtures/variants';

/**
 * The master `a` is stopped. The sentinel `s` has chosen the replica `b`, which is stopped or paused, and waits for it.
 * @param isBehind the master has a key `late`, which the replica lacks
 */
async function withChosenReplica(how: 'stop' | 'pause', { sentinels = ['s'], isBehind = false } = {}) {
  const project = await UserProject.create();
  const a = await project.fixedAddress();
  const serve = (name: string, host: string, script: string) =>
    project.run(name, '--net', project.name('net'), '--ip', host, 'redis:8.0', 'sh', '-c', script);
  await serve('a', a, `exec ${SERVER} --appendonly yes`);
  await serve('b', `${a}1`, `exec ${SERVER} --appendonly yes --replicaof ${a} 6379`);
  await project.says('a', 'SET k kept', /OK/);
  await project.says('b', 'GET k', /kept/);
  for (const [i, name] of sentinels.entries()) {
    const script = `echo 'sentinel monitor m ${a} 6379 1' >s.conf; exec redis-sentinel s.conf --port 6379`;
    await serve(name, `${a}${i + 2}`, script);
    await project.says(name, 'SENTINEL REPLICAS m', /flags\nslave\n.*master-link-status\nok/s);
  }
  await project.look('s');
  // A sentinel takes a replica for fit for five of these periods after its last reply.
  await project.says('s', 'SENTINEL DEBUG ping-period 20000', /OK/);
  if (isBehind) {
    await project.says('a', 'ACL SETUSER default -psync -sync', /OK/);
    await project.says('a', 'CLIENT KILL TYPE replica', /1/);
    await project.says('a', 'SET late kept', /OK/);
  }
  await project.docker('stop', project.name('a'));
  await project.docker(how, project.name('b'));
  // It accepts a stopped replica while its attempt to connect is pending.
  await project.says('s', 'SENTINEL FAILOVER m', /OK/);
  await project.says('s', 'SENTINEL MASTER m', /wait_promotion/);
  await project.says('s', 'SENTINEL DEBUG ping-period 1000', /OK/);
  await project.look('s');
  return project;
}

/** A node's name alone is refused while the containers of other tests are still being examined. */
const replicaIn = (project: UserProject) => [project.of('b').name, project.name('b')];

const start = (project: UserProject, ...names: string[]) =>
  startNodes(
    { monitor: project.monitor, operation: work() },
    names.map((name) => project.node(name).id),
  );

async function expectFormerRoles(project: UserProject): Promise<void> {
  expect(await project.cli('s', 'SENTINEL', 'MASTER', 'm')).not.toContain('failover-state');
  await project.says('a', 'APPEND k !', /5/);
  await project.says('b', 'GET k', /kept!/);
  await project.says(
    's',
    'INFO sentinel',
    new RegExp(`status=ok,address=${await project.ip('a')}:6379,slaves=1`),
  );
}

test('a replica that was chosen while it was stopped is not promoted when it starts beside its master', async () => {
  const project = await withChosenReplica('stop');
  const remarks = await start(project, 'a', 'b');
  await expectFormerRoles(project);
  expect(remarks.map(({ what }) => render(what)).join()).toMatch(/-s was about to promote.*SENTINEL RESET/);
});

test('a replica that was chosen while it was paused follows its master again', {
  tags: ['release'],
}, async () => {
  const project = await withChosenReplica('pause');
  await start(project, 'a');
  await succeed('unpause', ...replicaIn(project));
  await expectFormerRoles(project);
});

test('a replica that Docker starts later is not promoted either', async () => {
  const project = await withChosenReplica('stop');
  await start(project, 'a');
  const writing = project.cli('a', '-r', '100', '-i', '0.04', 'INCR', 'n');
  await project.docker('start', project.name('b'));
  expect((await writing).split('\n').at(-1)).toBe('100');
  await expectFormerRoles(project);
  expect(await project.cli('b', 'GET', 'n')).toBe('100');
});

test('if Docker unpauses it later, the other sentinels make it a replica again', {
  tags: ['release'],
}, async () => {
  const project = await withChosenReplica('pause', { sentinels: ['s', 't', 'u'] });
  await start(project, 'a');
  await project.docker('unpause', project.name('b'));
  await expectFormerRoles(project);
});

test('a master that starts alone comes with a warning if that failover cannot be canceled', {
  tags: ['release'],
}, async () => {
  const project = await withChosenReplica('stop');
  await project.says('s', 'ACL SETUSER default -sentinel|reset', /OK/);
  const remarks = await start(project, 'a');
  expect(remarks.map(({ what }) => render(what)).join()).toMatch(/-s will promote a replica.*NOPERM/);
});

test('the chosen replica is not started if its pending failover cannot be canceled', {
  tags: ['release'],
}, async () => {
  const project = await withChosenReplica('stop');
  await project.says('s', 'ACL SETUSER default -sentinel|reset', /OK/);
  await expect(start(project, 'a', 'b')).rejects.toThrow(
    /-b was not started, because .*-s would promote.*NOPERM/,
  );
  expect(await project.docker('inspect', '-f', '{{.State.Status}}', project.name('b'))).toBe('exited');
});

test('the chosen replica is promoted without its master if the loss is accepted', {
  tags: ['release'],
}, async () => {
  const project = await withChosenReplica('pause');
  await succeed('unpause', ...replicaIn(project), '--accept-loss');
  await project.says('s', 'INFO sentinel', new RegExp(`address=${await project.ip('b')}:`));
});

testRows<['stop' | 'pause', string]>([['pause', 'unpause'], forRelease(['stop', 'start'])])(
  'a chosen replica that lacks writes comes back only after its master (%s, %s)',
  async (how, command) => {
    const project = await withChosenReplica(how, { isBehind: true });
    const refused = await cli(command, ...replicaIn(project));
    expect(refused.stderr).toMatch(/-s has chosen .*-b for a failover/);
    expect(await project.docker('inspect', '-f', '{{.State.Status}}', project.name('b'))).not.toBe('running');
    await start(project, 'a');
    await succeed(command, ...replicaIn(project));
    await expectFormerRoles(project);
    expect(await project.cli('b', 'GET', 'late')).toBe('kept');
  },
);

test('a replica that lacks writes stays down while a paused sentinel may have chosen it', {
  tags: ['release'],
}, async () => {
  const project = await withChosenReplica('stop', { isBehind: true });
  await project.docker('pause', project.name('s'));
  // No node responds, so a new process learns only from the names which containers belong together.
  const all = ['a', 'b', 's'].map((name) => project.name(name)).join();
  const refused = await cli('start', all, project.name('b'));
  expect(refused.stderr).toMatch(/-s is paused, and may have chosen .*-b.*Unpause/s);
  await succeed('unpause', all, project.name('s'));
  expect((await cli('start', ...replicaIn(project))).stderr).toMatch(/-s has chosen .*-b for a failover/);
  await start(project, 'a');
  const writing = project.cli('a', '-r', '100', '-i', '0.04', 'INCR', 'n');
  await succeed('start', ...replicaIn(project));
  expect((await writing).split('\n').at(-1)).toBe('100');
  await expectFormerRoles(project);
  expect(await project.cli('b', 'MGET', 'late', 'n')).toBe('kept\n100');
});

test('a replica that lacks writes stays one, although the order of an abandoned failover awaits it', {
  tags: ['release'],
}, async () => {
  const project = await withChosenReplica('pause', { isBehind: true });
  await project.says('s', 'SENTINEL SET m failover-timeout 1', /OK/);
  await expect.poll(() => project.cli('s', 'SENTINEL', 'MASTER', 'm')).not.toContain('failover-state');
  await succeed('unpause', ...replicaIn(project));
  expect(await project.cli('b', 'INFO', 'replication')).toMatch(/role:slave.*slave_priority:0/s);
  await start(project, 'a');
  await expectFormerRoles(project);
  expect(await project.cli('b', 'GET', 'late')).toBe('kept');
});
