// @module-tag docker
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ClosableApplication } from '../../../../src/core/application';
import { render } from '../../../../src/core/model/text';
import { groupAsOneTopology } from '../../../../src/diagnosis/discovery/explicit-groups';
import { planRepairs } from '../../../../src/diagnosis/repair/preview-repairs';
import { type RepairOutcome, repairTopology } from '../../../../src/diagnosis/repair/repair';
import { createHeadlessApplication } from '../../../../src/features';
import { ByHand } from '../../../fixtures/by-hand';
import { work } from '../../../fixtures/fixture';

const TIMEOUT_MS = 180_000;

let hand: ByHand;
let app: ClosableApplication;

beforeEach(async () => {
  hand = new ByHand();
  app = createHeadlessApplication(hand.monitor, 'here', '1.1.0');
  await hand.network('net');
});

afterEach(async () => {
  app.engineSessions.dispose();
  await hand.dispose();
}, 60_000);

/** Starts a container with the labels and the alias that Compose would give it. */
const service = (name: string, command: string, network = 'net'): Promise<string> =>
  hand.run(
    name,
    ...['--network', hand.name(network), '--network-alias', name],
    ...['-l', `com.docker.compose.project=${hand.prefix}`, '-l', `com.docker.compose.service=${name}`],
    ...['redis:8.0', 'sh', '-c', command],
  );

async function masterWithReplica(
  masterCommand = 'exec redis-server --repl-diskless-sync-delay 0',
): Promise<void> {
  await service('db', masterCommand);
  await service(
    'copy',
    `exec redis-server --repl-diskless-sync-delay 0 --replicaof ${await hand.ip('db')} 6379`,
  );
  await hand.until('replication', async () => /link_status:up/.test(await hand.cli('copy', 'INFO')));
  await hand.cli('db', 'SET', 'order', '1');
  await hand.until('the key is copied', async () => (await hand.cli('copy', 'GET', 'order')) === '1');
}

async function repairAll(name: string): Promise<RepairOutcome> {
  await hand.discover();
  return repairTopology(app, hand.of(name).id, {}, work());
}

const outcome = ({ repaired, remainingProblems: remaining, isResolved: resolved }: RepairOutcome) => ({
  repaired: repaired.map(({ finding }) => finding.rule).sort(),
  remaining: remaining.map(({ rule }) => rule),
  resolved,
});

test('six nodes that were never joined become a cluster with replicas', {
  tags: ['release'],
  timeout: TIMEOUT_MS,
}, async () => {
  for (const n of [1, 2, 3, 4, 5, 6])
    await service(
      `n${n}`,
      'exec redis-server --cluster-enabled yes --cluster-node-timeout 5000 --repl-diskless-sync-delay 0',
    );
  expect(outcome(await repairAll('n1'))).toEqual({
    repaired: ['cluster-never-created'],
    remaining: [],
    resolved: true,
  });
  const check = await hand.cli('n1', '--cluster', 'check', '127.0.0.1:6379');
  expect(check).toContain('All 16384 slots covered');
  expect(check.match(/1 additional replica/g)).toHaveLength(3);
});

test('a cluster whose nodes all announce an address and ports that the host no longer has comes back', {
  tags: ['release'],
  timeout: TIMEOUT_MS,
}, async () => {
  const names = ['n1', 'n2', 'n3'];
  const server = 'exec redis-server --cluster-enabled yes --cluster-node-timeout 2000';
  const moved = `sed -i -E "s/ [0-9.]+:6379@16379/ $(cat old):7000@17000/" nodes.conf
    ${server} --cluster-announce-ip $(cat old) --cluster-announce-port 7000 --cluster-announce-bus-port 17000`;
  for (const name of names) await service(name, `if [ -f old ]; then ${moved}; fi; ${server}`);
  await repairAll('n1');
  await hand.until(
    'a key is written',
    async () => (await hand.cli('n1', '-c', 'SET', 'order', '1')) === 'OK',
  );
  const unused = (await hand.ip('n1')).replace(/\d+$/, '250');
  for (const name of names) await hand.docker('exec', hand.name(name), 'sh', '-c', `echo ${unused} >old`);
  await hand.docker('restart', ...names.map((name) => hand.name(name)));
  await hand.until('the cluster is down', async () =>
    /state:fail/.test(await hand.cli('n1', 'CLUSTER', 'INFO')),
  );
  expect(outcome(await repairAll('n1'))).toEqual({
    repaired: ['misannounced'],
    remaining: [],
    resolved: true,
  });
  await hand.until('the key is read', async () => (await hand.cli('n2', '-c', 'GET', 'order')) === '1');
});

test('sentinels with one id that monitor 127.0.0.1 find the master and each other, and keep their quorum', {
  tags: ['release'],
  timeout: TIMEOUT_MS,
}, async () => {
  await masterWithReplica();
  const file = `sentinel myid ${'c'.repeat(40)}\\nsentinel monitor main 127.0.0.1 6379 2\\n`;
  for (const name of ['s1', 's2', 's3'])
    await service(name, `[ -f s.conf ] || printf '${file}' >s.conf; exec redis-sentinel s.conf`);
  const result = await repairAll('db');
  expect(outcome(result)).toEqual({
    repaired: ['same-sentinel-id', 'sentinel-wrong-address'],
    remaining: [],
    resolved: true,
  });
  expect(result.manualEdits.map((edit) => render(edit)).join()).toContain(
    'to “sentinel monitor main db 6379 2”',
  );
  expect(await hand.cli('s1', '-p', '26379', 'SENTINEL', 'MASTER', 'main')).toContain(
    'num-other-sentinels\n2\nquorum\n2',
  );
});

test(
  'a killed master comes back as a replica, as the plan shows',
  async () => {
    await masterWithReplica();
    await hand.cli('db', 'SAVE');
    await hand.cli('db', 'SET', 'order', '2');
    await hand.until('the key is copied', async () => (await hand.cli('copy', 'GET', 'order')) === '2');
    await hand.docker('kill', hand.name('db'));
    await hand.discover();
    const { plans } = await planRepairs(app, hand.of('db').id, {});
    expect(plans.flatMap(({ plan }) => plan.steps.map(({ kind }) => kind))).toEqual([
      'takeOver',
      'start',
      'command',
    ]);
    expect(outcome(await repairAll('db'))).toMatchObject({ remaining: [], resolved: true });
    expect(await hand.cli('db', 'GET', 'order')).toBe('2');
  },
  TIMEOUT_MS,
);

test('sentinels that have forgotten a failover monitor the new master, and the old one stays stopped', {
  tags: ['release'],
  timeout: TIMEOUT_MS,
}, async () => {
  await masterWithReplica();
  const file = `sentinel monitor main ${await hand.ip('db')} 6379 2\\nsentinel down-after-milliseconds main 2000`;
  // They start first, so that none of them gets the address of the master.
  for (const name of ['s1', 's2', 's3'])
    await service(
      name,
      `until [ -f go ]; do sleep 0.2; done; printf '${file}' >s.conf; exec redis-sentinel s.conf`,
    );
  await hand.docker('stop', hand.name('db'));
  await hand.cli('copy', 'REPLICAOF', 'NO', 'ONE');
  await hand.cli('copy', 'SET', 'order', '2');
  for (const name of ['s1', 's2', 's3']) await hand.docker('exec', hand.name(name), 'touch', 'go');
  for (const name of ['s1', 's2', 's3'])
    await hand.until('the master is missed', async () =>
      /status=sdown/.test(await hand.cli(name, '-p', '26379', 'INFO')),
    );
  const result = await repairAll('db');
  expect(outcome(result)).toMatchObject({ repaired: ['sentinel-wrong-address'], remaining: [] });
  expect(result.remarks.map((remark) => render(remark)).join()).toContain(
    '-db may come back as a second master',
  );
  expect(hand.inShort(hand.of('db')).slice(0, 2)).toEqual(['copy master', 'db exited']);
  expect(await hand.cli('s1', '-p', '26379', 'SENTINEL', 'MASTER', 'main')).toContain(await hand.ip('copy'));
});

test('waiting for a node ends when it exits, with its last words', {
  tags: ['release'],
  timeout: TIMEOUT_MS,
}, async () => {
  await masterWithReplica(
    'if [ -f dump.rdb ]; then sleep 2; echo no space left; exit 3; fi; exec redis-server',
  );
  await hand.docker('stop', hand.name('db'));
  await expect(repairAll('db')).rejects.toThrow(/exited.*code 3.*no space left/);
});

test('sentinels on another network are the cause of not finding each other, and are connected', {
  tags: ['release'],
  timeout: TIMEOUT_MS,
}, async () => {
  await masterWithReplica();
  await hand.network('other');
  const command = `echo sentinel monitor main ${await hand.ip('db')} 6379 2 >s.conf; echo sentinel down-after-milliseconds main 2000 >>s.conf; exec redis-sentinel s.conf`;
  for (const name of ['s1', 's2', 's3']) await service(name, command, 'other');
  await hand.until('the master is missed', async () =>
    /status=sdown/.test(await hand.cli('s3', '-p', '26379', 'INFO')),
  );
  await hand.discover();
  const { findings = [] } = (await app.diagnostics.diagnose(hand.of('db').id)) ?? {};
  expect(findings.find(({ rule }) => rule === 'sentinels-apart')?.causedBy).toMatch(
    /^sentinel-other-network/,
  );
  expect(outcome(await repairAll('db'))).toEqual({
    repaired: ['sentinel-other-network'],
    remaining: [],
    resolved: true,
  });
});

test('replicas of 127.0.0.1 on another network and without the password follow the master that they are named with', {
  tags: ['release'],
  timeout: TIMEOUT_MS,
}, async () => {
  await hand.network('other');
  await hand.run('db', '--net', hand.name('net'), 'redis:8.0', 'redis-server', '--requirepass', 'secret');
  const lost = ['redis-server', '--requirepass', 'secret', '--replicaof', '127.0.0.1', '6379'];
  for (const name of ['one', 'two']) await hand.run(name, '--net', hand.name('other'), 'redis:8.0', ...lost);
  const cli = (name: string, ...args: string[]) =>
    hand.cli(name, '--no-auth-warning', '-a', 'secret', ...args);
  await hand.until('it has a key', async () => (await cli('db', 'SET', 'order', '1')) === 'OK');
  await hand.discover();
  await groupAsOneTopology(app, ['db', 'one', 'two'].map((name) => hand.name(name)).join());
  expect(outcome(await repairAll('db'))).toMatchObject({ remaining: [], resolved: true });
  expect([await cli('one', 'GET', 'order'), await cli('two', 'GET', 'order')]).toEqual(['1', '1']);
});
