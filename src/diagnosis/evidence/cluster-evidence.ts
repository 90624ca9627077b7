import { isIP } from 'node:net';
import type { Engine } from '../../core/docker/engine';
import { openExecTunnel } from '../../core/docker/exec/exec';
import { claimedSlotsOf, myselfEntryOf } from '../../core/model/cluster-facts';
import { errorMessage } from '../../core/model/failure';
import type {
  ClusterEvidence,
  KeysOutsideOwnSlots,
  WrongAnnouncedAddress,
} from '../../core/model/observed/evidence/cluster';
import type { ConfigEvidence } from '../../core/model/observed/evidence/data-node';
import { openSlots } from '../../core/model/slots/slot-owners';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { sourceHasAbility } from '../../core/model/sources';
import { hostOf, keyCountOf, requireContainer } from '../../core/model/topology';
import { NodeConnection } from '../../core/redis/connection';
import { dialTcp } from '../../core/redis/dial';
import { querySlotKeyCounts } from '../../core/redis/queries/query-evidence';
import { queryStrandedKeys } from '../../core/redis/queries/query-stranded-keys';
import { ServerError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import { areDeployedTogether } from '../discovery/grouping/container-proximity';
import { commandCreatesOnlyMasters } from '../repair-plans/create-cluster';
import type { EvidenceGatheringContext } from './evidence-round';

/**
 * Counts a cluster node's keys in unowned or open slots, and tries its addresses.
 * @throws NoRouteError, NoReplyError, ServerError
 */
export async function readClusterEvidence(
  node: NodeSnapshot,
  connection: NodeConnection,
  config: ConfigEvidence | undefined,
  round: EvidenceGatheringContext,
): Promise<ClusterEvidence> {
  const announcesOtherAddress = Object.keys(config?.announceSettings ?? {}).length > 0;
  return {
    keysInUnassignedOrOpenSlots: await countKeysInUnownedOrOpenSlots(node, connection, round),
    isContainerAddressReachable: round.engine && (await isReachableFromThisMachine(node, round.engine)),
    wrongAnnouncedAddress: announcesOtherAddress ? await probeAnnouncedAddress(node, round) : undefined,
  };
}

/**
 * The most slots whose keys are counted for a source that must not put load on its servers. Each slot takes a command.
 */
const MAX_SLOTS_WITHOUT_PROBING = 100;

async function countKeysInUnownedOrOpenSlots(
  node: NodeSnapshot,
  connection: NodeConnection,
  { slotsNeedingKeyCounts: doubtfulSlots, topology }: EvidenceGatheringContext,
): Promise<ClusterEvidence['keysInUnassignedOrOpenSlots']> {
  if (sourceHasAbility(topology, 'probe') || doubtfulSlots.length <= MAX_SLOTS_WITHOUT_PROBING)
    return querySlotKeyCounts(connection, doubtfulSlots);
  return keyCountOf(node) === 0 ? [] : undefined;
}

/**
 * Whether this machine can reach a cluster node as a client running here would have to: at the address in redirections.
 * As what a node says about its own address may be outdated, its container's address will do, too.
 */
async function isReachableFromThisMachine(node: NodeSnapshot, engine: Engine): Promise<boolean | undefined> {
  if (!engine.isLocal) return false;
  let reachable: boolean | undefined;
  for (const address of [{ ip: hostOf(node), port: node.port }, myselfEntryOf(node)]) {
    if (!address?.ip || reachable) continue;
    try {
      (await dialTcp(address.ip, address.port)).destroy();
      reachable = true;
    } catch {
      reachable = false;
    }
  }
  return reachable;
}

/**
 * Reports what is at the address to which a cluster node sends clients; undefined if it may be the node itself. The
 * address is tried from this machine and from another container, and one success is enough. No password is sent to an
 * unknown server, so a server that requires one cannot be identified.
 */
async function probeAnnouncedAddress(
  node: NodeSnapshot,
  { engine, targetTo, topology }: EvidenceGatheringContext,
): Promise<WrongAnnouncedAddress | undefined> {
  const { id, ip = '', port = 0 } = myselfEntryOf(node) ?? {};
  const target = targetTo(node.id);
  if (!engine || !target || isIP(ip) === 0) return undefined;
  const { routesKey: key, name, readTlsIdentity: tls } = target;
  const nodeContainer = requireContainer(node);
  const nodeInOtherContainer = topology.nodes.find(
    ({ container }) => container?.state === 'running' && container.id !== nodeContainer.id,
  );
  const tunnel = () => openExecTunnel(engine, requireContainer(nodeInOtherContainer ?? node).id, port, ip);
  const probeResults: string[] = [];
  for (const route of [
    { publishedAddress: { host: ip, port }, openTunnel: undefined },
    { publishedAddress: undefined, openTunnel: tunnel },
  ]) {
    using connection = new NodeConnection({
      routesKey: key,
      name,
      ...(tls && { readTlsIdentity: tls }),
      ...route,
    });
    try {
      const reportedId = await connection.run(['CLUSTER', 'MYID'], timeLimits.reply);
      if (reportedId === id) return undefined;
      probeResults.push(`CLUSTER MYID ${reportedId}`);
    } catch (error) {
      if (error instanceof ServerError) return undefined;
      probeResults.push(errorMessage(error));
    }
  }
  return { ip, port, replyOrError: [...new Set(probeResults)].join('; ') };
}

/**
 * The count takes a command per slot before Redis 8.2, and a move that is under way causes a round every two seconds. So
 * routine rounds leave it until the slots are closed; until then, the open slots are reported.
 * @returns undefined if the source must not put load on its servers
 */
export async function readStrandedKeys(
  node: NodeSnapshot,
  previous: ClusterEvidence | undefined,
  { isBackgroundPoll: isRoutine, topology, connectionTo }: EvidenceGatheringContext,
): Promise<KeysOutsideOwnSlots | undefined> {
  if (!sourceHasAbility(topology, 'probe')) return undefined;
  const previousKeys = previous?.keysOutsideOwnSlots;
  if (isRoutine && previousKeys?.kind === 'none' && openSlots(topology).length > 0) return previousKeys;
  return queryStrandedKeys(await connectionTo(node.id));
}

/** Whether a container beside a cluster node without slots creates the cluster without replicas. */
export function isIntendedAsClusterMaster(
  node: NodeSnapshot,
  { topology, containers: rows }: EvidenceGatheringContext,
): boolean | undefined {
  if (topology.origin !== 'discovered' || !myselfEntryOf(node) || claimedSlotsOf(node).length > 0)
    return undefined;
  const nodeRow = rows.find(({ facts }) => facts.id === node.container?.id);
  return rows.some(
    (row) =>
      nodeRow !== undefined &&
      (row === nodeRow || areDeployedTogether(nodeRow, row)) &&
      commandCreatesOnlyMasters(row.command, topology.nodes.length),
  );
}
