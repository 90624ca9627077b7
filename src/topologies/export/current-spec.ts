import { announcedClientLocation } from '../../core/model/connection-info';
import { allSentinelViews, monitoredMasterName } from '../../core/model/health/node-health';
import { awaitsManualSetup } from '../../core/model/manual-mode';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { type ClusterSpec, convertToShape, defaultSpec, type Spec } from '../../core/model/spec';
import { topologyStructure, usesTls } from '../../core/model/topology';
import { masterNameProblem } from '../../core/model/validate-spec';

/**
 * A spec that re-creates a topology in its current state: its current size and the sentinels' current settings.
 * Everything else is as in the original spec or, if that is unknown, the wizard's defaults.
 */
export function currentSpecOf(snapshot: TopologySnapshot): Spec {
  const { shards, sentinels } = topologyStructure(snapshot);
  const baseSpec = originalSpec(snapshot);
  // A master that does not respond is listed among the replicas of its shard.
  const replicasPerShard = shards.map((shard) => shard.replicas.length - (shard.master ? 0 : 1));
  // Outside a cluster, a second master is a replica that has left, or an old master that has just returned.
  const replicas = Math.max(snapshot.nodes.length - sentinels.length - 1, 0);
  switch (baseSpec.shape) {
    case 'replication':
      return { ...baseSpec, replicas };
    case 'cluster':
      return {
        ...baseSpec,
        masters: shards.length,
        replicasPerMaster: Math.max(...replicasPerShard, 0),
        ...changedClientsField(snapshot, baseSpec),
      };
    case 'sentinel': {
      const view = allSentinelViews(snapshot)[0]?.view;
      const reportedSettings = view ? { quorum: view.quorum, downAfterMs: view.downAfterMs } : {};
      const masterName = monitoredMasterName(snapshot);
      const hasCustomMasterName = masterName !== baseSpec.name && masterNameProblem(masterName) === undefined;
      return {
        ...baseSpec,
        replicas,
        sentinels: sentinels.length,
        ...reportedSettings,
        ...(hasCustomMasterName && { masterName }),
      };
    }
  }
}

/** A topology with the nodes whose containers were removed, as nodes that do not respond. */
export const withMissingNodes = (snapshot: TopologySnapshot): TopologySnapshot =>
  snapshot.missingParts
    ? {
        ...snapshot,
        nodes: [...snapshot.nodes, ...snapshot.missingParts.nodes].sort((a, b) => a.index - b.index),
      }
    : snapshot;

/** Until its nodes exist and are connected, they do not show what a topology is meant to be. */
export const isFullySetUp = (snapshot: TopologySnapshot): boolean =>
  snapshot.state === 'complete' && !awaitsManualSetup(snapshot);

/** Like {@link currentSpecOf}, but for what a topology is meant to be, even if only a part of it exists. */
export const intendedSpec = (snapshot: TopologySnapshot): Spec =>
  (!isFullySetUp(snapshot) && snapshot.spec) || currentSpecOf(withMissingNodes(snapshot));

/**
 * The field `clients`, if the addresses that the nodes announce have changed since creation; otherwise an empty object.
 */
function changedClientsField(
  snapshot: TopologySnapshot,
  { clients = 'containers' }: Pick<ClusterSpec, 'clients'>,
) {
  const currentClients = announcedClientLocation(snapshot);
  return currentClients === undefined || currentClients === clients ? {} : { clients: currentClients };
}

/** A replication topology that was given sentinels has no sentinel settings in its spec. */
function originalSpec(snapshot: TopologySnapshot): Spec {
  const { spec, shape, name, nodes } = snapshot;
  if (spec)
    return spec.shape === shape ? spec : { ...convertToShape(spec, shape), firstPort: spec.firstPort };
  const image = nodes[0]?.container?.image ?? '';
  return { ...defaultSpec(shape, name, image), ...(usesTls(snapshot) && { tls: true }) };
}
