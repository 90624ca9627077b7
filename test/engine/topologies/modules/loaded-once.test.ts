import { chmod } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  inspectContainer,
  removeContainer,
  stopContainer,
} from '../../../../src/core/docker/containers/containers';
import { cloneCreateOptions } from '../../../../src/core/docker/servers/replace-container';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { observedRole, requireContainer } from '../../../../src/core/model/topology';
import { composeExportFiles } from '../../../../src/topologies/export/compose';
import { readExportBlueprint } from '../../../../src/topologies/export/export';
import { generateShellScript } from '../../../../src/topologies/export/shell-script';
import { removeTopology } from '../../../../src/topologies/removal/remove-topology';
import { killNodes, restartNodes, startNodes } from '../../../../src/topologies/start-stop/lifecycle';
import { ByHand } from '../../../fixtures/by-hand';
import { runProgram } from '../../../fixtures/client-programs';
import { docker } from '../../../fixtures/docker-command';
import { Fixture, pollTopology, quickFailover, work } from '../../../fixtures/fixture';
import { Repairer } from '../../../fixtures/repairer';
import { IMAGE as image } from './image';
import { imageLike, STACK } from './other-images';

/** Servers of an image whose entry point loads modules, as that of redis:8 does: CONFIG REWRITE names them once more. */
const fixture = new Fixture();
const hand = new ByHand();
const repairer = new Repairer(fixture.monitor);
let cluster = '';

beforeAll(async () => {
  cluster = (await fixture.create(await fixture.spec('cluster', image, { image }))).id;
}, 90_000);

afterAll(async () => {
  repairer.dispose();
  await hand.dispose();
  await fixture.dispose();
}, 60_000);

const dataNodes = (t: TopologySnapshot) => t.nodes.filter((n) => n.intendedRole !== 'sentinel');
const containers = (nodes: readonly NodeSnapshot[]) => nodes.map((n) => requireContainer(n).name);

/** As sentinels and failovers let servers do; the file names the module then. */
async function rewrite(nodes: readonly NodeSnapshot[]): Promise<void> {
  for (const n of nodes) {
    expect(await fixture.run(n, 'CONFIG', 'REWRITE')).toBe('OK');
    expect(await docker('exec', requireContainer(n).name, 'cat', '/data/redis.conf')).toMatch(
      /^loadmodule /m,
    );
  }
}

/** Every node answers, and data nodes have the module. */
async function well(topologyId: string): Promise<void> {
  // Right after `docker restart`, the monitor still has the old poll results and is about to close the old connections.
  await pollTopology(fixture.monitor, topologyId);
  const t = await fixture.see(
    topologyId,
    'all answer',
    30_000,
    (now) => now.nodes.every((n) => observedRole(n)) && now,
  );
  for (const n of dataNodes(t))
    expect(String(await fixture.run(n, 'MODULE', 'LIST'))).toContain('redisearch.so');
}

test('a cluster starts again, whoever restarts it', async () => {
  const nodes = fixture.get(cluster).nodes;
  await rewrite(nodes);
  const ids = nodes.map((n) => n.id);
  await restartNodes({ monitor: fixture.monitor, operation: work() }, ids);
  await well(cluster);
  await rewrite(nodes);
  await docker('restart', ...containers(nodes));
  await well(cluster);
  expect(await repairer.rules(cluster)).not.toContain('modules-twice');
});

test('sentinels fail over, and both masters start again', { tags: ['release'] }, async () => {
  const quick = { ...quickFailover(2000), image, replicas: 1 };
  const { id } = await fixture.create(await fixture.spec('sentinel', image, quick));
  const [old] = dataNodes(fixture.get(id));
  if (!old) throw new Error('no master');
  await killNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
  await fixture.see(id, 'a new master', 30_000, (t) =>
    t.nodes.some((n) => n.id !== old.id && observedRole(n) === 'master'),
  );
  await startNodes({ monitor: fixture.monitor, operation: work() }, [old.id]);
  await fixture.see(id, 'a replica of it', 30_000, (t) =>
    t.nodes.some((n) => n.id === old.id && observedRole(n) === 'replica'),
  );
  await rewrite(dataNodes(fixture.get(id)));
  await docker('restart', ...containers(dataNodes(fixture.get(id))));
  await well(id);
});

test('a module that only the image’s own command loads is there, also after a restart', {
  tags: ['release'],
}, async () => {
  const tag = await imageLike(hand, STACK);
  const { id, nodes } = await fixture.create(await fixture.spec('replication', tag, { replicas: 1 }));
  await well(id);
  await rewrite(nodes);
  await docker('restart', ...containers(nodes));
  await well(id);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, id);
  await docker('rmi', tag);
});

/** Puts a container in the place of a node's that has the image's own entry point, as version 1.0.0 made them. */
async function madeBefore({ container }: NodeSnapshot): Promise<void> {
  const engine = await fixture.engine();
  const now = await inspectContainer(engine, container?.id ?? '');
  await stopContainer(engine, container?.id ?? '');
  await removeContainer(engine, container?.id ?? '', undefined, true);
  const wish = {
    ...cloneCreateOptions(now, {}),
    name: container?.name,
    Entrypoint: ['docker-entrypoint.sh'],
  };
  await engine.docker.createContainer(wish);
  await fixture.monitor.relistTopologies();
}

test('a node from 1.0.0 that loads its modules twice can be started by us, and by Docker once it is repaired', {
  tags: ['release'],
}, async () => {
  const node = () => {
    const found = fixture.get(cluster).nodes.find((n) => n.intendedRole === 'replica');
    if (!found) throw new Error('no replica');
    return found;
  };
  const nodes = [node().id];
  await rewrite([node()]);
  await madeBefore(node());
  await startNodes({ monitor: fixture.monitor, operation: work() }, nodes);
  await well(cluster);
  await rewrite([node()]);
  await restartNodes({ monitor: fixture.monitor, operation: work() }, nodes);
  await well(cluster);

  await rewrite([node()]);
  const repair = { kind: 'loadModulesOnce', nodes };
  const found = (await repairer.wrong(cluster)).find((f) => f.rule === 'modules-twice');
  expect(found).toMatchObject({ severity: 'warning', nodes, remedy: { repair } });
  await docker('restart', requireContainer(node()).name);
  await fixture.see(cluster, 'it has ended', 20_000, () => node().container?.state === 'exited');
  const ended = (await repairer.wrong(cluster)).find((f) => f.rule === 'modules-twice');
  expect(ended).toMatchObject({
    severity: 'error',
    nodes,
    remedy: { repair: { kind: 'startNodes', nodes } },
  });
  // An image with several modules fails on whichever comes first.
  expect(ended?.evidence[0]?.content).toMatch(/^Can't load module from \S+\.so: server aborting/);
  await repairer.repair(cluster, { kind: 'startNodes', nodes });

  await rewrite([node()]);
  await repairer.repair(cluster, { kind: 'loadModulesOnce', nodes });
  await rewrite([node()]);
  await docker('restart', requireContainer(node()).name);
  await well(cluster);
  expect(await repairer.rules(cluster)).not.toContain('modules-twice');
});

test('a server made by hand has the finding, unless its file alone loads the module', {
  tags: ['docker', 'release'],
}, async () => {
  const byHand = new Repairer(hand.monitor);
  const conf = 'protected-mode no\n';
  const module = 'loadmodule /usr/local/lib/redis/modules/redisearch.so';
  const [usual, own] = await Promise.all(
    [conf, `${conf}${module}\n`].map((content) => hand.folder({ 'redis.conf': content })),
  );
  // The entry point leaves a folder that the server can read to its owner; to rewrite the file takes more.
  await chmod(usual ?? '', 0o777);
  await hand.run(
    'usual',
    '--restart',
    'always',
    '-v',
    `${usual}:/data`,
    image,
    'redis-server',
    '/data/redis.conf',
  );
  await hand.run('own', '-v', `${own}:/data`, '--entrypoint', 'redis-server', image, '/data/redis.conf');
  for (const name of ['usual', 'own'])
    await hand.until('rewritten', async () => (await hand.cli(name, 'CONFIG', 'REWRITE')) === 'OK');
  await hand.until('found', async () => {
    await hand.monitor.refresh();
    return hand.topologies().length === 2;
  });
  expect(await byHand.rules(hand.of('own').id)).not.toContain('modules-twice');
  const { id } = hand.of('usual');
  const found = async () => (await byHand.wrong(id)).find((f) => f.rule === 'modules-twice');
  expect(await found()).toMatchObject({ severity: 'warning' });

  // Now the engine starts it again and again, in vain.
  await docker('restart', hand.name('usual'));
  await expect.poll(found, { timeout: 20_000 }).toMatchObject({ severity: 'error' });
  await byHand.repair(id, { kind: 'loadModulesOnce', nodes: [hand.node('usual').id] });
  await hand.cli('usual', 'CONFIG', 'REWRITE');
  await docker('restart', hand.name('usual'), hand.name('own'));
  for (const name of ['usual', 'own'])
    await hand.until('it responds', async () => (await hand.cli(name, 'PING')) === 'PONG');
  byHand.dispose();
});

test('exported servers start again', { tags: ['docker', 'release'] }, async () => {
  const { id } = await fixture.create(await fixture.spec('replication', image, { image, replicas: 1 }));
  const blueprint = await readExportBlueprint(fixture.monitor, id, work().signal);
  await removeTopology({ monitor: fixture.monitor, operation: work() }, id);
  const [{ name = '', port = 0 } = {}] = blueprint.nodes;
  const survives = async (container: string) => {
    const cli = (...args: string[]) =>
      docker('exec', container, 'redis-cli', '-p', `${port}`, ...args).catch(String);
    await expect.poll(() => cli('CONFIG', 'REWRITE'), { timeout: 20_000 }).toBe('OK');
    await docker('restart', container);
    await expect.poll(() => cli('MODULE', 'LIST'), { timeout: 20_000 }).toContain('redisearch.so');
  };

  // As the service of the Compose file has it.
  const files = composeExportFiles(blueprint, undefined, () => '0'.repeat(40), undefined);
  const content = (path: string) => files.find((f) => f.path === path)?.content ?? '';
  const folder = await hand.folder({
    'start.sh': content('start.sh'),
    'redis.conf': content(`conf/${name}/redis.conf`),
  });
  const mounts = ['-v', `${folder}:/seed:ro`, '-v', `${folder}/start.sh:/start.sh:ro`];
  const command = ['--entrypoint', 'sh', image, '/start.sh', 'redis-server', '/data/redis.conf'];
  await hand.run('composed', ...mounts, ...command);
  await survives(hand.name('composed'));

  try {
    await runProgram('sh', [], { input: generateShellScript(blueprint, render) });
    await survives(name);
  } finally {
    const names = blueprint.nodes.map((n) => n.name);
    await docker('rm', '-f', ...names);
    await docker('volume', 'rm', ...names);
    await docker('network', 'rm', blueprint.name);
  }
});
