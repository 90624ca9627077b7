import { afterAll, expect, test } from 'vitest';
import { observedRole, requireContainer } from '../../../../src/core/model/topology';
import { toNodeRef } from '../../../../src/topologies/failover/failover-plan';
import { runPromotion } from '../../../../src/topologies/failover/promote';
import { reconfigureStoppedAsReplicas } from '../../../../src/topologies/failover/rejoin-as-replica';
import { FailoverStepLog } from '../../../../src/topologies/failover/switch-roles';
import { startNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { ByHand, ports } from '../../../fixtures/by-hand';
import { work } from '../../../fixtures/fixture';
import { observed, topology as topologyOf } from '../../../fixtures/offline/observed';
import { testLog } from '../../../lab/test-log';

/** Masters that somebody else started, and that nobody but their own configuration can keep from being master again. */
const hand = new ByHand();
afterAll(() => hand.dispose(), 60_000);

/** On the built-in engine each container has the ports of all: which server is whose is not found out there. */
const DOCKER = { tags: ['docker'], timeout: 120_000 };

const IMAGE = 'redis:8.0';
const CONF = '/data/own.conf';

/** A master with a replica, which is promoted after the master was killed. @param own whether the master has a file */
async function promoted(own: boolean) {
  const [master, replica] = own ? ['filed', 'first'] : ['bare', 'second'];
  const [port = 0, other = 0] = ports(2);
  const network = await hand.network(master);
  const file = await hand.file('own.conf', `port ${port}\n`);
  const command = own ? ['redis-server', CONF] : ['redis-server', '--port', String(port)];
  const labels = ['--label', `t-found=${hand.prefix}`, '--network', network];
  await hand.docker('create', '--name', hand.name(master), ...labels, IMAGE, ...command);
  if (own) await hand.docker('cp', file, `${hand.name(master)}:${CONF}`);
  await hand.docker('start', hand.name(master));
  const follow = ['--replicaof', await hand.ip(master), String(port)];
  await hand.run(replica, '--network', network, IMAGE, 'redis-server', '--port', String(other), ...follow);
  await hand.discover();
  const shown = async () => hand.inShort(hand.of(master)).sort().join();
  await hand.until('found', async () => {
    await hand.monitor.refresh();
    return (await shown()) === [`${master} master`, `${replica} replica`].sort().join() || shown();
  });
  // A replica that has not received anything yet cannot be promoted.
  await hand.cli(master, '-p', String(port), 'SET', 'k', 'v');
  await hand.until(
    'copied',
    async () => (await hand.cli(replica, '-p', String(other), 'GET', 'k')).trim() === 'v',
  );
  await hand.docker('kill', hand.name(master));
  await hand.until('killed', async () => {
    await hand.monitor.refresh();
    return hand.node(master).container?.state === 'exited';
  });
  const { id } = hand.of(master);
  const outcome = await runPromotion(
    { monitor: hand.monitor, operation: work() },
    id,
    hand.node(replica).id,
    'promote',
  );
  return { id, master, replica, outcome };
}

test('a stopped server is told to follow another in its own configuration file, where it has one', async () => {
  const [port = 0] = ports(1);
  const create = (name: string, ...command: string[]) =>
    hand.docker('create', '--name', hand.name(name), '--label', `t-found=${hand.prefix}`, IMAGE, ...command);
  const ids = [await create('told', 'redis-server', CONF), await create('deaf', 'redis-server')];
  const [told = '', deaf = ''] = ids;
  await hand.docker(
    'cp',
    await hand.file('own.conf', `port ${port}\nreplicaof 10.0.0.9 1\n`),
    `${told}:${CONF}`,
  );
  const nodes = ids.map((id, i) => {
    const node = observed(i, { kind: 'notRunning', since: 0 });
    return { ...node, container: { ...requireContainer(node), id, state: 'exited' as const } };
  });
  const master = { id: 'm', name: 'm', ip: '127.0.0.1', port: 1 };
  await hand.monitor.connect();
  const steps = new FailoverStepLog(work(), testLog);
  const topology = { ...topologyOf('replication', nodes), origin: 'discovered' as const };
  const { unreconfiguredNodes } = await reconfigureStoppedAsReplicas(
    hand.monitor,
    topology,
    nodes.map(toNodeRef),
    master,
    steps,
  );
  expect(unreconfiguredNodes.map((ref) => ref.name)).toEqual([nodes[1]?.name]);
  await hand.docker('start', told);
  await hand.until('it follows', async () => {
    const said = await hand.cli('told', '-h', await hand.ip('told'), '-p', String(port), 'ROLE');
    return /^slave\n127\.0\.0\.1\n1\n/.test(said) || said;
  });
  await hand.docker('rm', deaf);
});

test(
  'an old master with a configuration file comes back as a replica, whoever starts it',
  DOCKER,
  async () => {
    const { id, master, outcome } = await promoted(true);
    expect(outcome.unreconfiguredOldMaster).toBeUndefined();
    await hand.docker('start', hand.name(master));
    await hand.until('it follows', async () => {
      await hand.monitor.refresh();
      await hand.monitor.queryNodes(id);
      return observedRole(hand.node(master)) === 'replica' || hand.inShort(hand.of(master)).join();
    });
  },
);

test(
  'an old master without a configuration file is reported as not reconfigured, and we start it as a replica',
  DOCKER,
  async () => {
    const { id, master, outcome } = await promoted(false);
    expect(outcome.unreconfiguredOldMaster).toBe(hand.node(master).name);
    expect(await startNodes({ monitor: hand.monitor, operation: work() }, [hand.node(master).id])).toEqual(
      [],
    );
    await hand.monitor.queryNodes(id);
    expect(observedRole(hand.node(master))).toBe('replica');
  },
);
