import { isIP } from 'node:net';
import type { Engine } from '../../core/docker/engine';
import { openTunnel } from '../../core/docker/exec/exec';
import { ownSlots, selfPeer } from '../../core/model/cluster-facts';
import { errorMessage } from '../../core/model/failure';
import type {
  ConfigEvidence,
  Counters,
  ErrorCounts,
  MisannouncedEvidence,
  NodeEvidence,
  StrandedKeys,
} from '../../core/model/observed/evidence';
import { includesSlot } from '../../core/model/slot-ranges';
import { keySlot } from '../../core/model/slots/key-slot';
import { openSlots } from '../../core/model/slots/slot-owners';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { sourceCan } from '../../core/model/sources';
import { containerOf, hostOf, keysOf } from '../../core/model/topology';
import { NodeConnection } from '../../core/redis/connection';
import { dialTcp } from '../../core/redis/dial';
import { areWritesPaused, askMissingCommands } from '../../core/redis/queries/query-access';
import {
  askDataEvidence,
  askMayHideHostnames,
  askSentinelEvidence,
  countKeysIn,
} from '../../core/redis/queries/query-evidence';
import { askStrandedKeys } from '../../core/redis/queries/query-stranded-keys';
import { ServerError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import type { EvidenceRound } from './evidence-round';

/** The period over which counters are compared, ms. */
export const WINDOW_MS = 60_000;

/** Whether a master has paused writes; undefined if it has no slot to ask about. */
export async function probeWrites(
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

export async function serverEvidence(
  node: NodeSnapshot,
  before: NodeEvidence | undefined,
  round: EvidenceRound,
): Promise<{ evidence: Partial<NodeEvidence>; configFile?: string; hasModules?: boolean }> {
  if (node.answer.kind === 'sentinel') {
    const connection = await round.connectionTo(node.id);
    const { configFile, ...evidence } = await connection.sentinelStalls.briefly(() =>
      askSentinelEvidence(connection),
    );
    const mayHideHostnames =
      round.topology.origin !== 'created' &&
      (await connection.sentinelStalls.briefly(() => askMayHideHostnames(connection)));
    return { evidence: { ...evidence, mayHideHostnames }, configFile };
  }
  if (node.answer.kind !== 'data') return { evidence: {} };
  const connection = await round.connectionTo(node.id);
  const [asked, missingCommands] = await Promise.all([
    askDataEvidence(connection, round.now),
    askMissingCommands(connection),
  ]);
  const { config, counters, loadedModules = [] } = asked;
  const isCluster = node.answer.cluster !== undefined;
  return {
    hasModules: loadedModules.length > 0,
    evidence: {
      ...asked,
      missingCommands,
      // Counters from before the buffer limit changed say nothing about the new limit.
      earlier: sameLimit(config, before?.config) ? earlierThan(counters, before) : undefined,
      strayKeys: isCluster ? await strayKeysOf(node, connection, round) : undefined,
      addressReachable: isCluster && round.engine ? await isReachable(node, round.engine) : undefined,
      misannounced:
        config && Object.keys(config.announced).length > 0 ? await misannounced(node, round) : undefined,
      engineIsAway: round.engine && !round.engine.local,
    },
  };
}

/** The slots that a source which must not put load on its servers may count. Each takes a command. */
export const FEW_SLOTS = 100;

async function strayKeysOf(
  node: NodeSnapshot,
  connection: NodeConnection,
  { doubtfulSlots, topology }: EvidenceRound,
): Promise<NodeEvidence['strayKeys']> {
  if (sourceCan(topology, 'probe') || doubtfulSlots.length <= FEW_SLOTS)
    return countKeysIn(connection, doubtfulSlots);
  return keysOf(node) === 0 ? [] : undefined;
}

/**
 * The counters to compare with, about a minute old. Evidence is gathered most often when something is wrong, and too
 * little happens between two rounds. Counters of another replication history cannot be compared.
 */
function earlierThan(now: Counters, before: NodeEvidence | undefined): Counters | undefined {
  const { counters, earlier } = before ?? {};
  const holds = earlier && now.at - earlier.at < WINDOW_MS && earlier.replicationId === now.replicationId;
  return holds ? earlier : counters;
}

const sameLimit = (now: ConfigEvidence | undefined, before: ConfigEvidence | undefined): boolean =>
  now === undefined || before === undefined || now.replicaBufferLimit === before.replicaBufferLimit;

/**
 * Whether this machine can reach a cluster node as a client running here would have to: at the address in redirections.
 * As what a node says about its own address may be outdated, its container's address will do, too.
 */
async function isReachable(node: NodeSnapshot, engine: Engine): Promise<boolean | undefined> {
  if (!engine.local) return false;
  let reachable: boolean | undefined;
  for (const at of [{ ip: hostOf(node), port: node.port }, selfPeer(node)]) {
    if (!at?.ip || reachable) continue;
    try {
      (await dialTcp(at.ip, at.port)).destroy();
      reachable = true;
    } catch {
      reachable = false;
    }
  }
  return reachable;
}

/**
 * What is found at the address to which a cluster node sends clients, or undefined if it may be the node itself. It is
 * tried from this machine and from another container, and one success is enough. No password is sent to an unknown
 * server, so a server that requires one cannot be identified.
 */
async function misannounced(
  node: NodeSnapshot,
  { engine, targetTo, topology }: EvidenceRound,
): Promise<MisannouncedEvidence | undefined> {
  const { id, ip = '', port = 0 } = selfPeer(node) ?? {};
  const target = targetTo(node.id);
  if (!engine || !target || isIP(ip) === 0) return undefined;
  const { key, name, tls } = target;
  const own = containerOf(node);
  const neighbour = topology.nodes.find(
    ({ container }) => container?.state === 'running' && container.id !== own.id,
  );
  const tunnel = () => openTunnel(engine, containerOf(neighbour ?? node).id, port, ip);
  const met: string[] = [];
  for (const way of [
    { published: { host: ip, port }, tunnel: undefined },
    { published: undefined, tunnel },
  ]) {
    using connection = new NodeConnection({ key, name, ...(tls && { tls }), ...way });
    try {
      const found = await connection.run(['CLUSTER', 'MYID'], timeLimits.reply);
      if (found === id) return undefined;
      met.push(`CLUSTER MYID ${found}`);
    } catch (error) {
      if (error instanceof ServerError) return undefined;
      met.push(errorMessage(error));
    }
  }
  return { ip, port, met: [...new Set(met)].join('; ') };
}

/**
 * The count takes a command per slot before Redis 8.2, and a move that is under way causes a round every two seconds. So
 * routine rounds leave it until the slots are closed; until then, the open slots are reported.
 * @returns undefined if the source must not put load on its servers
 */
export async function strandedKeysOf(
  node: NodeSnapshot,
  before: NodeEvidence | undefined,
  { isRoutine, topology, connectionTo }: EvidenceRound,
): Promise<StrandedKeys | undefined> {
  if (!sourceCan(topology, 'probe')) return undefined;
  const known = before?.strandedKeys;
  if (isRoutine && known?.kind === 'none' && openSlots(topology).length > 0) return known;
  return askStrandedKeys(await connectionTo(node.id));
}

/** Each connection of our own sends one PING before it logs in. */
const OWN_ERRORS = 2;

export function risenErrors(
  now: ErrorCounts | undefined,
  before: ErrorCounts | undefined,
): ErrorCounts | undefined {
  if (!now || !before) return undefined;
  const rises = Object.entries(now).map(([name, count]) => [name, count - (before[name] ?? 0)] as const);
  return Object.fromEntries(
    rises.filter(([name, rise]) => rise > (name === 'errorstat_NOAUTH' ? OWN_ERRORS : 0)),
  );
}
