// @module-tag release
// @module-tag docker
// @module-tag linux
import Dockerode from 'dockerode';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Diagnostics } from '../../../../src/diagnosis/evidence/diagnostics';
import { diagnoseTopology } from '../../../../src/diagnosis/findings/diagnose';
import { ByHand } from '../../../fixtures/by-hand';
import {
  CONTAINER_PACKAGINGS,
  type ContainerPackaging,
  inContainers,
  moved,
} from '../../../search/setups/packaging';
import { reserveSite } from '../../../search/setups/project';
import type { Shape } from '../../../search/setups/setup';
import { PackagedServers } from './packaged-servers';

/** A failover makes Redis 8 write its modules into the file, which is a true finding about something else. */
const IMAGE = 'redis:7.0';

async function start(hand: ByHand, shape: Shape, packaging: ContainerPackaging): Promise<PackagedServers> {
  const site = await reserveSite();
  const { setup, containers } = inContainers(shape, packaging, IMAGE, site);
  const servers = new PackagedServers(setup);
  const kind = containers[0]?.network;
  if (kind === 'holder') {
    hand.notServers.push(hand.name('holder'));
    await hand.run('holder', '--entrypoint', 'sleep', IMAGE, '600');
  }
  if (kind === 'own') await hand.network('own', '--internal', '--subnet', `${site.subnet}.0/24`);
  const networks = {
    holder: `container:${hand.name('holder')}`,
    own: hand.name('own'),
    bridge: 'bridge',
    host: 'host',
  };
  for (const { name, network, project, services } of containers) {
    // A sentinel that starts before the replicas would learn of them only ten seconds later.
    if (name === 'watch1')
      await servers.allSay(setup.services.slice(0, 1), 'INFO replication', /connected_slaves:2/);
    const commands = services.map((service) => ['redis-server', ...servers.argumentsOf(service)]);
    await hand.run(
      name,
      ...['--network', networks[network], '-v', `${servers.folder}:${servers.folder}`],
      ...(network === 'own' ? ['--ip', services[0]?.ip ?? ''] : []),
      ...(project ? ['--label', `com.docker.compose.project=${hand.name(project)}`] : []),
      IMAGE,
      ...(commands.length > 1
        ? ['sh', '-c', commands.map((words) => words.join(' ')).join(' & ')]
        : commands.flat()),
    );
    if (network !== 'bridge') continue;
    const ip = await hand.ip(name);
    servers.setup = moved(servers.setup, (service) => (service.name === name ? { ip } : {}));
  }
  await servers.connect();
  return servers;
}

/** Podman's list does not say whose network a container shares. */
function listLikePodman(): void {
  const { listContainers } = Dockerode.prototype;
  const stub = vi.spyOn(Dockerode.prototype, 'listContainers').mockImplementation(async function (
    this: Dockerode,
    options,
  ) {
    const rows = await listContainers.call(this, options);
    return rows.map((row) => ({ ...row, HostConfig: null as never }));
  });
  onTestFinished(() => stub.mockRestore());
}

for (const shape of ['sentinel', 'cluster'] as const)
  for (const packaging of CONTAINER_PACKAGINGS)
    test(`${shape}, ${packaging}: one topology, each server once and no alarm, also after a failover`, async () => {
      const hand = new ByHand();
      onTestFinished(() => hand.dispose());
      const servers = await start(hand, shape, packaging);
      const look = async (): Promise<void> => {
        const monitor = hand.newLab();
        const diagnostics = new Diagnostics(monitor);
        onTestFinished(() => diagnostics.dispose());
        await hand.discover(monitor);
        const [topology, ...others] = hand.topologies(monitor);
        expect(others).toEqual([]);
        const diagnosis = await diagnoseTopology({ diagnostics }, topology?.id ?? '');
        await servers.expectEachOnceWithoutAlarm(diagnosis);
        expect(diagnosis.topology.nodes.map(({ name }) => name).join()).not.toContain('holder');
      };
      await look();
      await servers.failOver();
      await look();
      if (packaging !== 'shared namespace') return;
      listLikePodman();
      await look();
    });
