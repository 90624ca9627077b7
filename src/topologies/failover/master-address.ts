import { isIpAddress } from '../../core/model/addresses/addresses';
import { allSentinelViews } from '../../core/model/health/node-health';
import type { NodeRef } from '../../core/model/node-ref';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { hostOf, isNodeAtAddress, observedRole, replicaEntryOnMaster } from '../../core/model/topology';
import { toNodeRef } from './failover-plan';

type MasterAddress = Pick<NodeRef, 'ip' | 'port'>;

/**
 * A replica with the address that the others are given when it becomes master. Setups that use hostnames keep doing
 * so: clients may depend on them, and a container's IP address can change when it restarts.
 */
export function refWithMasterAddress(snapshot: TopologySnapshot, node: NodeSnapshot): NodeRef {
  if (snapshot.shape === 'cluster') return toNodeRef(node);
  const address =
    allSentinelViews(snapshot).length > 0
      ? addressForSentinels(snapshot, node)
      : addressForReplicas(snapshot, node);
  return address ? { ...toNodeRef(node), ip: address.ip, port: address.port } : toNodeRef(node);
}

/** Under another address than the one they know, sentinels would list the new master as its own replica. */
function addressForSentinels(snapshot: TopologySnapshot, node: NodeSnapshot): MasterAddress | undefined {
  const views = allSentinelViews(snapshot).map(({ view }) => view);
  const runId = node.pollResult.kind === 'data' ? node.pollResult.server.runId : undefined;
  const entriesBySentinel = views.map(({ replicas }) =>
    replicas.filter(
      (r) => !r.flags.includes('s_down') && (r.runId === runId || isNodeAtAddress(node, r.ip, r.port)),
    ),
  );
  const hostnameEntries = entriesBySentinel.map((entries) => entries.find(({ ip }) => !isIpAddress(ip)));
  const ipEntry = entriesBySentinel.flat().find(({ ip }) => isIpAddress(ip));
  // A sentinel that reports no name may not resolve any.
  if (!views.every(({ masterIp }, i) => hostnameEntries[i] || !isIpAddress(masterIp))) return ipEntry;
  const isNatAddress = ipEntry && ipEntry.ip !== hostOf(node);
  return hostnameEntries.find(Boolean) ?? (isNatAddress ? ipEntry : containerNameAddress(snapshot, node));
}

function addressForReplicas(snapshot: TopologySnapshot, node: NodeSnapshot): MasterAddress | undefined {
  const replication = node.pollResult.kind === 'data' ? node.pollResult.replication : undefined;
  if (
    replication?.role !== 'replica' ||
    isIpAddress(replication.masterHost) ||
    replication.masterHost === 'localhost'
  )
    return undefined;
  const announcedAddress = replicaEntryOnMaster(node, snapshot);
  const announcesHostname =
    announcedAddress && !isIpAddress(announcedAddress.ip) && announcedAddress.ip !== 'localhost';
  return announcesHostname ? announcedAddress : containerNameAddress(snapshot, node);
}

/** Networks on which the engine does not resolve the names of containers. */
const NETWORKS_WITHOUT_DNS = ['bridge', 'host', 'none', 'podman'];

/** The longest label that DNS allows. */
const MAX_DNS_LABEL_LENGTH = 63;

function containerNameAddress(
  { nodes }: TopologySnapshot,
  { container, port }: NodeSnapshot,
): MasterAddress | undefined {
  if (!container) return undefined;
  const { name, networkName = 'none' } = container;
  const isOnSameNetwork = nodes.every(
    (n) => observedRole(n) === undefined || n.container?.networkName === networkName,
  );
  return isOnSameNetwork && !NETWORKS_WITHOUT_DNS.includes(networkName) && name.length <= MAX_DNS_LABEL_LENGTH
    ? { ip: name, port }
    : undefined;
}
