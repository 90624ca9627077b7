import type { inspectContainer } from '../../core/docker/containers/containers';
import type { ContainerMount } from '../../core/model/observed/evidence/container';

export type InspectedContainer = Awaited<ReturnType<typeof inspectContainer>>;

export function inspectedMountsOf({ Mounts, HostConfig }: InspectedContainer): ContainerMount[] {
  // `docker inspect` shows a volume's subpath only in HostConfig.Mounts, not in Mounts.
  const requestedMounts: readonly { Target: string; VolumeOptions?: { Subpath?: string } }[] =
    HostConfig.Mounts ?? [];
  return (Mounts ?? []).map((m) => ({
    type: m.Type ?? 'bind',
    destination: m.Destination,
    source: m.Name ?? m.Source ?? '',
    subpath: requestedMounts.find(({ Target }) => Target === m.Destination)?.VolumeOptions?.Subpath,
    writable: m.RW !== false,
  }));
}
