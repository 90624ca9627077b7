import { homedir } from 'node:os';
import { createEngineClient } from '../../../../src/core/docker/connect-engine';
import { isPodman } from '../../../../src/core/docker/connection/podman';
import { createContainer, removeContainer } from '../../../../src/core/docker/containers/containers';
import { listAllContainers } from '../../../../src/core/docker/containers/list-containers';
import { resolveEngineEndpoint } from '../../../../src/core/docker/endpoint';
import type { Engine } from '../../../../src/core/docker/engine';
import { listTopologyNetworks, removeNetwork } from '../../../../src/core/docker/networks/networks';
import { listTopologyVolumes, removeVolume } from '../../../../src/core/docker/volumes/volumes';
import { buildNodeLabels, LABEL } from '../../../../src/core/stored/labels';
import { busyboxImage } from '../../../lab/images';
import { uniqueName } from '../../../lab/run-record';

/** Has busybox (sh, nc, sleep, stat) next to the server. */
export const IMAGE = await busyboxImage();

/** Whatever a test file creates is labeled with its own topology id; nothing else is ever removed. */
export interface Lab {
  readonly engine: Engine;
  readonly onPodman: boolean;
  readonly topology: string;
  readonly labels: Record<string, string>;
  name(what: string): string;
  /** Creates a container that sleeps, or runs the given command. */
  container(
    what: string,
    command?: readonly string[],
    more?: Partial<Parameters<typeof createContainer>[1]>,
  ): Promise<string>;
  cleanUp(): Promise<void>;
}

export async function openLab(): Promise<Lab> {
  const engine = createEngineClient(await resolveEngineEndpoint({ env: process.env, home: homedir() }));
  const topology = uniqueName('docker-test');
  const labels = buildNodeLabels({
    ...{ topology, name: topology, shape: 'replication', node: 'n', role: 'master', index: 0 },
    ...{ shard: 0, port: 6379, nodes: 1, spec: undefined },
  });
  const name = (what: string): string => `${topology}-${what}`;
  const ours = (row: { labels: Readonly<Record<string, string>> }): boolean =>
    row.labels[LABEL.topology] === topology;
  return {
    engine,
    onPodman: await isPodman(engine, AbortSignal.timeout(30_000)),
    topology,
    labels,
    name,
    container: (what, command = ['sleep 600'], more = {}) =>
      createContainer(engine, {
        name: name(what),
        image: IMAGE,
        entrypoint: ['sh', '-c'],
        command,
        labels,
        ...more,
      }),
    cleanUp: async () => {
      const containers = await listAllContainers(engine);
      const mine = containers.filter((row) => row.rawLabels[LABEL.topology] === topology);
      await Promise.all(mine.map((row) => removeContainer(engine, row.facts.id)));
      for (const network of (await listTopologyNetworks(engine)).filter(ours))
        await removeNetwork(engine, network.id);
      for (const volume of (await listTopologyVolumes(engine)).filter(ours))
        await removeVolume(engine, volume.name);
      engine.dispose();
    },
  };
}
