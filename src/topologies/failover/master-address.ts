import { isAddress } from '../../core/model/addresses/addresses';
import { sentinelViews } from '../../core/model/health/node-health';
import type { NodeRef } from '../../core/model/node-ref';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { hostOf, isAt, observedRole, seenByMaster } from '../../core/model/topology';
import { nodeRef } from './failover-plan';

type Address = Pick<NodeRef, 'ip' | 'port'>;

/**
 * A replica with the address that the others are given when it becomes master. Setups that use hostnames keep doing
 * so: clients may depend on them, and a container's IP address can change when it restarts.
 */
export function newMasterRef(snapshot: TopologySnapshot, node: NodeSnapshot): NodeRef {
  if (snapshot.shape === 'cluster') return nodeRef(node);
  const address =
    sentinelViews(snapshot).length > 0 ? forSentinels(snapshot, node) : forReplicas(snapshot, node);
  return address ? { ...nodeRef(node), ip: address.ip, port: address.port } : nodeRef(node);
}

/** Under another address than the one they know, sentinels would list the new master as its own replica. */
function forSentinels(snapshot: TopologySnapshot, node: NodeSnapshot): Address | undefined {
  const views = sentinelViews(snapshot).map(({ view }) => view);
  const runId = node.answer.kind === 'data' ? node.answer.server.runId : undefined;
  const listed = views.map(({ replicas }) =>
    replicas.filter((r) => !r.flags.includes('s_down') && (r.runId === runId || isAt(node, r.ip, r.port))),
  );
  const named = listed.map((entries) => entries.find(({ ip }) => !isAddress(ip)));
  const numeric = listed.flat().find(({ ip }) => isAddress(ip));
  // A sentinel that reports no name may not resolve any.
  if (!views.every(({ masterIp }, i) => named[i] || !isAddress(masterIp))) return numeric;
  const isTranslated = numeric && numeric.ip !== hostOf(node);
  return named.find(Boolean) ?? (isTranslated ? numeric : byContainerName(snapshot, node));
}

function forReplicas(snapshot: TopologySnapshot, node: NodeSnapshot): Address | undefined {
  const facts = node.answer.kind === 'data' ? node.answer.replication : undefined;
  if (facts?.role !== 'replica' || isAddress(facts.masterHost) || facts.masterHost === 'localhost')
    return undefined;
  const announced = seenByMaster(node, snapshot);
  const isUsable = announced && !isAddress(announced.ip) && announced.ip !== 'localhost';
  return isUsable ? announced : byContainerName(snapshot, node);
}

/** Networks on which the engine does not resolve the names of containers. */
const WITHOUT_DNS = ['bridge', 'host', 'none', 'podman'];

/** The longest label that DNS allows. */
const MAX_NAME_LENGTH = 63;

function byContainerName(
  { nodes }: TopologySnapshot,
  { container, port }: NodeSnapshot,
): Address | undefined {
  if (!container) return undefined;
  const { name, networkName = 'none' } = container;
  const isShared = nodes.every(
    (n) => observedRole(n) === undefined || n.container?.networkName === networkName,
  );
  return isShared && !WITHOUT_DNS.includes(networkName) && name.length <= MAX_NAME_LENGTH
    ? { ip: name, port }
    : undefined;
}
