// @module-tag docker
import { afterEach, beforeEach, expect, test } from 'vitest';
import { rootCausesIn } from '../../../../src/core/model/rules/rule';
import { ByHand } from '../../../fixtures/by-hand';
import { sentences, Watch } from '../../../fixtures/findings-watch';

const IMAGE = 'redis:8.0';
const SERVER = 'exec redis-server --repl-diskless-sync-delay 0';
let hand: ByHand;
let watch: Watch;

beforeEach(async () => {
  hand = new ByHand();
  watch = new Watch(hand);
  await hand.network('net');
});
afterEach(async () => {
  watch.dispose();
  await hand.dispose();
}, 60_000);

/** Runs a script in a container with the labels and the alias that Compose gives a service. */
const service = (name: string, script: string, image = IMAGE): Promise<string> =>
  hand.run(
    name,
    ...['--net', hand.name('net'), '--network-alias', name],
    // Lookups of unknown names stay on this machine, and fail within a second.
    ...['--dns', '127.0.0.1', '--dns-search', '.', '--dns-opt', 'attempts:1', '--dns-opt', 'timeout:1'],
    ...['-l', `com.docker.compose.project=${hand.prefix}`, '-l', `com.docker.compose.service=${name}`],
    ...[image, 'sh', '-c', script],
  );

const sentinel = (name: string, ...lines: string[]): Promise<string> =>
  service(
    name,
    `printf 'sentinel %s\\n' "${lines.join('" "')}" >/data/s.conf; exec redis-sentinel /data/s.conf`,
  );

const linked = (name: string): Promise<void> =>
  hand.until('linked', async () => (await hand.cli(name, 'INFO', 'replication')).includes('link_status:up'));

/** Waits until a rule reports a cause in the master's topology. */
async function expectCause(rule: string, sentence: string): Promise<void> {
  await hand.until(`${rule}: ${sentence}`, async () => {
    await hand.monitor.refresh();
    const found = sentences(rootCausesIn(await watch.look(hand.of('master').id)));
    const said = found.map((one) => one.replaceAll(`${hand.prefix}-`, ''));
    return said.some((one) => one.startsWith(`${rule}: `) && one.includes(sentence)) || said.join('; ');
  });
}

test('a master that listens only on loopback is reported as the cause', async () => {
  await service('master', `${SERVER} --bind 127.0.0.1 -::1`);
  await service('replica', `${SERVER} --replicaof master 6379`);
  await expectCause('loopback-only', 'of master');
  await watch.expect(hand.of('master').id, ['loopback-only']);
});

test('a failed synchronization is traced to a master that does not listen on the shared network', {
  tags: ['release'],
}, async () => {
  await service('master', `${SERVER} --bind 127.0.0.1`);
  await hand.docker('network', 'connect', await hand.network('other'), hand.name('master'));
  const format = `{{(index .NetworkSettings.Networks "${hand.name('other')}").IPAddress}}`;
  const bind = `127.0.0.1 ${await hand.docker('inspect', '-f', format, hand.name('master'))}`;
  await hand.until('bound', async () => (await hand.cli('master', 'CONFIG', 'SET', 'bind', bind)) === 'OK');
  await service('replica', `${SERVER} --replicaof master 6379`);
  await expectCause('sync-fails', `does not listen on the shared network (bind ${bind})`);
});

test('cluster nodes that announce a bus port on which nothing listens are reported', {
  tags: ['release'],
}, async () => {
  for (const name of ['master', 'second', 'third'])
    await service(name, `${SERVER} --cluster-enabled yes --cluster-announce-bus-port 7001`);
  await expectCause('bus-unreachable', ':7001 (cluster-announce-bus-port)');
  await watch.expect(hand.of('master').id, ['bus-unreachable']);
});

test('a command that only a sentinel renames, and a sentinel with its own password, are each reported', {
  tags: ['release'],
}, async () => {
  await service('master', SERVER);
  const monitor = `monitor main ${await hand.ip('master')} 6379 1`;
  await sentinel('s1', monitor, 'down-after-milliseconds main 2000', 'rename-command main SLAVEOF FOLLOW');
  await expectCause('blocked-commands', 'SLAVEOF is renamed in the configuration of s1, but not on master');
  await service(
    's2',
    `echo 'sentinel ${monitor}' >/data/s.conf; exec redis-sentinel /data/s.conf --requirepass own`,
  );
  await expectCause(
    'sentinel-cannot-reach',
    's1 cannot reach s2: the credentials that the target node requires',
  );
});

test('a master whose only user is turned off is reported as the cause', { tags: ['release'] }, async () => {
  await service('master', `${SERVER} --user default off`);
  await service('replica', `${SERVER} --replicaof master 6379`);
  await expectCause('no-user', 'of master has “user default off”');
});

test('a replica that would reject writes after a failover is reported', { tags: ['release'] }, async () => {
  await service('master', SERVER);
  await service('replica', `${SERVER} --replicaof master 6379 --min-replicas-to-write 1`);
  await linked('replica');
  await sentinel('s1', `monitor main ${await hand.ip('master')} 6379 1`);
  await expectCause('failover-writes', 'replica would reject writes');
  await hand.cli('replica', 'REPLICAOF', 'NO', 'ONE');
  expect(await hand.cli('replica', 'SET', 'key', 'value')).toContain('NOREPLICAS');
});

test('a master that a client has made a replica is reported as demoted', { tags: ['release'] }, async () => {
  await service('master', SERVER);
  await service('replica', `${SERVER} --replicaof master 6379`);
  await linked('replica');
  await hand.cli('master', 'REPLICAOF', 'stranger', '8886');
  await expectCause('demoted-master', 'a client made it a replica of stranger:8886');
  await watch.expect(hand.of('master').id, ['demoted-master']);
});

test('each replica that cannot start or synchronize is reported with its own cause', {
  tags: ['release'],
}, async () => {
  const follow = '--replicaof master 6379';
  await service('master', SERVER);
  await service('old', `${SERVER} ${follow} --logfile redis.log`, 'redis:7.0');
  await service('daemon', `${SERVER} ${follow} --daemonize yes`);
  await service('script', `echo 'The vault is sealed' >&2; exit 3; ${SERVER} ${follow}`);
  await service('waiting', `echo 'Waiting for the vault'; sleep 600; ${SERVER} ${follow}`);
  await expectCause('sync-fails', 'old cannot synchronize with its master: it cannot read the RDB format');
  await expectCause('exited', 'daemon exited: “daemonize yes”');
  await expectCause('exited', 'script exited: The vault is sealed');
  await expectCause('not-listening', 'waiting accepts no connections: Waiting for the vault');
});

test('each obstacle to a Sentinel failover is reported: no replica, host names, disabled commands, a wrong port', {
  tags: ['release'],
}, async () => {
  await service('master', SERVER);
  await sentinel('s1', 'resolve-hostnames yes', 'announce-hostnames yes', 'monitor main master 6379 1');
  await expectCause('no-replica', 'master has no replica');
  await sentinel('s2', 'monitor main master 6379 1');
  await expectCause('exited', 's2 exited: sentinels do not resolve host names');
  await service(
    'replica',
    `${SERVER} --replicaof master 6379 --replica-announce-port 7000 --rename-command CONFIG ''`,
  );
  await expectCause('blocked-commands', 'renamed or disabled on replica: CONFIG REWRITE');
  await expectCause('unreachable-replica', 's1 cannot reach replica: it announces the address');
  await hand.docker('kill', hand.name('master'));
  await expectCause('unresolved-name', 's1 cannot resolve the host name “master”');
});

test('a sentinel that monitors the replica instead of the master is reported', {
  tags: ['release'],
}, async () => {
  await service('master', SERVER);
  await service('replica', `${SERVER} --replicaof master 6379`);
  await linked('replica');
  await sentinel('s1', `monitor main ${await hand.ip('replica')} 6379 1`);
  await expectCause('monitors-replica', 'to the replica replica, but the master is master');
});

test('settings that keep a cluster from failing over or redirecting clients are each reported', {
  tags: ['release'],
}, async () => {
  await service('master', `${SERVER} --cluster-enabled yes --cluster-preferred-endpoint-type hostname`);
  await service('replica', `${SERVER} --cluster-enabled yes --cluster-replica-no-failover yes`);
  const accepted = (name: string, ...command: string[]): Promise<void> =>
    hand.until(command.join(' '), async () => (await hand.cli(name, 'CLUSTER', ...command)) === 'OK');
  await accepted('master', 'ADDSLOTSRANGE', '0', '16383');
  await accepted('replica', 'MEET', await hand.ip('master'), '6379');
  await accepted('replica', 'REPLICATE', await hand.cli('master', 'CLUSTER', 'MYID'));
  await expectCause('no-hostname', 'no host name is set for master, replica');
  await expectCause('failover-disabled', 'on replica');
  await expectCause('too-few-masters', 'fewer than 3 masters');
  await hand.cli('replica', 'CONFIG', 'SET', 'cluster-node-timeout', '15');
  await expectCause('short-node-timeout', 'under 100 ms on replica');
});
