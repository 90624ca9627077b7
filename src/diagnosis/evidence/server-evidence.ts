import { isIP } from 'node:net';
import type { Engine } from '../../core/docker/engine';
import { openTunnel } from '../../core/docker/exec/exec';
import { ownSlots, selfPeer } from '../../core/model/cluster-facts';
import { errorMessage } from '../../core/model/failure';
import type {
  ConfigEvidence,
  ErrorCounts,
  MisannouncedEvidence,
  NodeEvidence,
  ReplicationCounters,
  StrandedKeys,
} from '../../core/model/observed/evidence';
import { includesSlot } from '../../core/model/slot-ranges';
import { keySlot } from '../../core/model/slots/key-slot';
import { openSlots } from '../../core/model/slots/slot-owners';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { sourceCan } from '../../core/model/sources';
import { hostOf, keyCountOf, requireContainer } from '../../core/model/topology';
import { NodeConnection } from '../../core/redis/connection';
import { dialTcp } from '../../core/redis/dial';
import { areWritesPaused, queryMissingCommands } from '../../core/redis/queries/query-access';
import {
  countKeysInSlots,
  queryDataEvidence,
  queryMayHideHostnames,
  querySentinelEvidence,
} from '../../core/redis/queries/query-evidence';
import { queryStrandedKeys } from '../../core/redis/queries/query-stranded-keys';
import { ServerError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import type { EvidenceRound } from './evidence-round';

/** The period over which counters are compared. */
export const COUNTER_WINDOW_DURATION_MS = 60_000;

/** Whether a master has paused writes; undefined if it has no slot to ask about. */
export async function probeWritePause(
  node: NodeSnapshot,
  round: EvidenceRound,
): Promise<NodeEvidence['writesPaused']> {
  if (!sourceCan(round.topology, 'probe')) return 'unknown';
  const target = round.targetTo(node.id);
  const slots = selfPeer(node) && ownSlots(node);
  if (!target || slots?.length === 0) return undefined;
  for (let i = 0; ; i++) {
    const key = `topology-lab:never-written:{${i}}`;
    if (!slots || includesSlot(slots, keySlot(key)))
      return areWritesPaused(await round.connectionTo(node.id), target, key);
  }
}

export async function readServerEvidence(
  node: NodeSnapshot,
  previous: NodeEvidence | undefined,
  round: EvidenceRound,
): Promise<{ evidence: Partial<NodeEvidence>; configFile?: string; hasModules?: boolean }> {
  if (node.answer.kind === 'sentinel') {
    const connection = await round.connectionTo(node.id);
    const { configFile, ...evidence } = await connection.sentinelStalls.runUnlessStalled(() =>
      querySentinelEvidence(connection),
    );
    const mayHideHostnames =
      round.topology.origin !== 'created' &&
      (await connection.sentinelStalls.runUnlessStalled(() => queryMayHideHostnames(connection)));
    return { evidence: { ...evidence, mayHideHostnames }, configFile };
  }
  if (node.answer.kind !== 'data') return { evidence: {} };
  const connection = await round.connectionTo(node.id);
  const [dataEvidence, missingCommands] = await Promise.all([
    queryDataEvidence(connection, round.now),
    queryMissingCommands(connection),
  ]);
  const { config, counters, loadedModules = [] } = dataEvidence;
  const isCluster = node.answer.cluster !== undefined;
  return {
    hasModules: loadedModules.length > 0,
    evidence: {
      ...dataEvidence,
      missingCommands,
      // Counters from before the buffer limit changed say nothing about the new limit.
      earlier: hasSameBufferLimit(config, previous?.config)
        ? pickBaselineCounters(counters, previous)
        : undefined,
      strayKeys: isCluster ? await countStrayKeys(node, connection, round) : undefined,
      addressReachable: isCluster && round.engine ? await isReachable(node, round.engine) : undefined,
      misannounced:
        config && Object.keys(config.announced).length > 0
          ? await probeAnnouncedAddress(node, round)
          : undefined,
      engineIsAway: round.engine && !round.engine.local,
    },
  };
}

/**
 * The most slots whose keys are counted for a source that must not put load on its servers. Each slot takes a command.
 */
export const MAX_SLOTS_WITHOUT_PROBING = 100;

async function countStrayKeys(
  node: NodeSnapshot,
  connection: NodeConnection,
  { doubtfulSlots, topology }: EvidenceRound,
): Promise<NodeEvidence['strayKeys']> {
  if (sourceCan(topology, 'probe') || doubtfulSlots.length <= MAX_SLOTS_WITHOUT_PROBING)
    return countKeysInSlots(connection, doubtfulSlots);
  return keyCountOf(node) === 0 ? [] : undefined;
}

/**
 * The counters to compare with, about a minute old. Evidence is gathered most often when something is wrong, and too
 * little happens between two rounds. Counters of another replication history cannot be compared.
 */
function pickBaselineCounters(
  current: ReplicationCounters,
  previous: NodeEvidence | undefined,
): ReplicationCounters | undefined {
  const { counters, earlier } = previous ?? {};
  const isBaselineValid =
    earlier &&
    current.at - earlier.at < COUNTER_WINDOW_DURATION_MS &&
    earlier.replicationId === current.replicationId;
  return isBaselineValid ? earlier : counters;
}

const hasSameBufferLimit = (
  current: ConfigEvidence | undefined,
  previous: ConfigEvidence | undefined,
): boolean =>
  current === undefined ||
  previous === undefined ||
  current.replicaBufferLimit === previous.replicaBufferLimit;

/**
 * Whether this machine can reach a cluster node as a client running here would have to: at the address in redirections.
 * As what a node says about its own address may be outdated, its container's address will do, too.
 */
async function isReachable(node: NodeSnapshot, engine: Engine): Promise<boolean | undefined> {
  if (!engine.local) return false;
  let reachable: boolean | undefined;
  for (const address of [{ ip: hostOf(node), port: node.port }, selfPeer(node)]) {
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
  { engine, targetTo, topology }: EvidenceRound,
): Promise<MisannouncedEvidence | undefined> {
  const { id, ip = '', port = 0 } = selfPeer(node) ?? {};
  const target = targetTo(node.id);
  if (!engine || !target || isIP(ip) === 0) return undefined;
  const { key, name, tls } = target;
  const ownContainer = requireContainer(node);
  const neighbor = topology.nodes.find(
    ({ container }) => container?.state === 'running' && container.id !== ownContainer.id,
  );
  const tunnel = () => openTunnel(engine, requireContainer(neighbor ?? node).id, port, ip);
  const probeResults: string[] = [];
  for (const route of [
    { published: { host: ip, port }, tunnel: undefined },
    { published: undefined, tunnel },
  ]) {
    using connection = new NodeConnection({ key, name, ...(tls && { tls }), ...route });
    try {
      const reportedId = await connection.run(['CLUSTER', 'MYID'], timeLimits.reply);
      if (reportedId === id) return undefined;
      probeResults.push(`CLUSTER MYID ${reportedId}`);
    } catch (error) {
      if (error instanceof ServerError) return undefined;
      probeResults.push(errorMessage(error));
    }
  }
  return { ip, port, met: [...new Set(probeResults)].join('; ') };
}

/**
 * The count takes a command per slot before Redis 8.2, and a move that is under way causes a round every two seconds. So
 * routine rounds leave it until the slots are closed; until then, the open slots are reported.
 * @returns undefined if the source must not put load on its servers
 */
export async function readStrandedKeys(
  node: NodeSnapshot,
  previous: NodeEvidence | undefined,
  { isRoutine, topology, connectionTo }: EvidenceRound,
): Promise<StrandedKeys | undefined> {
  if (!sourceCan(topology, 'probe')) return undefined;
  const previousKeys = previous?.strandedKeys;
  if (isRoutine && previousKeys?.kind === 'none' && openSlots(topology).length > 0) return previousKeys;
  return queryStrandedKeys(await connectionTo(node.id));
}

/** Each connection of our own sends one PING before it logs in. */
const OWN_NOAUTH_ERRORS = 2;

export function errorCountIncreases(
  current: ErrorCounts | undefined,
  previous: ErrorCounts | undefined,
): ErrorCounts | undefined {
  if (!current || !previous) return undefined;
  const increases = Object.entries(current).map(
    ([name, count]) => [name, count - (previous[name] ?? 0)] as const,
  );
  return Object.fromEntries(
    increases.filter(([name, increase]) => increase > (name === 'errorstat_NOAUTH' ? OWN_NOAUTH_ERRORS : 0)),
  );
}
