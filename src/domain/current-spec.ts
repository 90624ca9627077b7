import { announcedFor } from './connection-code/connection-info';
import { monitoredName, sentinelViews } from './node-health';
import type { TopologySnapshot } from './snapshot';
import { type ClusterSpec, defaultSpec, type Spec } from './spec';
import { topologyStructure, usesTls } from './topology';
import { masterNameProblem } from './validate-spec';

/**
 * A spec that re-creates a topology in its current state: its current size and the sentinels' current settings.
 * Everything else is as in the original spec or, if that is unknown, the wizard's defaults.
 */
export function specToRepeat(snapshot: TopologySnapshot): Spec {
  const { shards, sentinels } = topologyStructure(snapshot);
  const image = snapshot.nodes[0]?.container?.image ?? '';
  const known = snapshot.spec?.shape === snapshot.shape ? snapshot.spec : undefined;
  const made = known ?? {
    ...defaultSpec(snapshot.shape, snapshot.name, image),
    ...(snapshot.spec ? commonOf(snapshot.spec) : usesTls(snapshot) ? { tls: true as const } : {}),
  };
  // A master that does not respond is listed among the replicas of its shard.
  const perShard = shards.map((shard) => shard.replicas.length - (shard.master ? 0 : 1));
  // Outside a cluster, a second master is a replica that has left, or an old master that has just returned.
  const replicas = Math.max(snapshot.nodes.length - sentinels.length - 1, 0);
  switch (made.shape) {
    case 'replication':
      return { ...made, replicas };
    case 'cluster':
      return {
        ...made,
        masters: shards.length,
        replicasPerMaster: Math.max(...perShard, 0),
        ...clientsNow(snapshot, made),
      };
    case 'sentinel': {
      const view = sentinelViews(snapshot)[0]?.view;
      const said = view ? { quorum: view.quorum, downAfterMs: view.downAfterMs } : {};
      const masterName = monitoredName(snapshot);
      const isOwnName = masterName !== made.name && masterNameProblem(masterName) === undefined;
      return { ...made, replicas, sentinels: sentinels.length, ...said, ...(isOwnName && { masterName }) };
    }
  }
}

/** Whether nodes announce themselves to clients on the host may have changed since creation. Empty if not. */
function clientsNow(snapshot: TopologySnapshot, { clients = 'containers' }: Pick<ClusterSpec, 'clients'>) {
  const now = announcedFor(snapshot);
  return now === undefined || now === clients ? {} : { clients: now };
}

/**
 * The settings that are independent of the shape. A replication topology that was given sentinels has no sentinel
 * settings in its spec.
 */
function commonOf({
  name,
  image,
  firstPort,
  auth,
  appRights,
  tls,
  persistence,
  maxmemoryMb,
  extraConfig,
}: Spec) {
  return {
    name,
    image,
    firstPort,
    auth,
    persistence,
    extraConfig,
    ...(appRights === undefined ? {} : { appRights }),
    ...(tls && { tls }),
    ...(maxmemoryMb === undefined ? {} : { maxmemoryMb }),
  };
}
