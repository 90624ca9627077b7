import { removeContainer } from '../../../src/core/docker/containers/containers';
import type { Engine } from '../../../src/core/docker/engine';
import { removeNetwork } from '../../../src/core/docker/networks/networks';
import { removeVolume } from '../../../src/core/docker/volumes/volumes';
import { LABEL } from '../../../src/core/stored/labels';

interface Thing {
  readonly Name: string;
  readonly Labels?: Readonly<Record<string, string>> | null;
}

/** The labels that hold the name or the id of the topology that something belongs to. */
const OWNER_LABELS = [LABEL.name, LABEL.topology, LABEL.backupTopologyName, LABEL.activity, LABEL.lease];

/** Removes the containers, volumes and networks whose name, or whose topology's name or id, has one of the prefixes. */
export async function removeNamed(engine: Engine, prefixes: readonly string[]): Promise<void> {
  const listed = await engine.docker.listContainers({ all: true });
  const containers = listed.map((one) => ({ ...one, Name: one.Names[0]?.slice(1) ?? '' }));
  const volumes = (await engine.docker.listVolumes()).Volumes ?? [];
  const networks = await engine.docker.listNetworks();

  const known = new Set(prefixes);
  const isNamed = ({ Name, Labels }: Thing): boolean =>
    [Name, ...OWNER_LABELS.map((label) => Labels?.[label] ?? '')].some((value) =>
      known.values().some((prefix) => value.startsWith(prefix)),
    );
  // Activity and leases refer to a topology only by its id.
  for (const { Labels } of [...containers, ...volumes, ...networks].filter(isNamed)) {
    const id = Labels?.[LABEL.topology];
    if (id) known.add(id);
  }

  const volumeNames = volumes.filter(isNamed).map(({ Name }) => Name);
  for (const container of containers) {
    const isHelper =
      container.Labels[LABEL.held] && container.Mounts?.some(({ Name = '' }) => volumeNames.includes(Name));
    if (isNamed(container) || isHelper) await removeContainer(engine, container.Id);
  }
  for (const name of volumeNames) await removeVolume(engine, name);
  for (const { Id } of networks.filter(isNamed)) await removeNetwork(engine, Id);
}
