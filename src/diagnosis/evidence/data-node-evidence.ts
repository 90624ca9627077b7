import { claimedSlotsOf, myselfEntryOf } from '../../core/model/cluster-facts';
import type { ClusterEvidence } from '../../core/model/observed/evidence/cluster';
import type {
  ConfigEvidence,
  DataNodeEvidence,
  ReplicationCounters,
} from '../../core/model/observed/evidence/data-node';
import type { ServerEvidence } from '../../core/model/observed/evidence/server';
import { includesSlot } from '../../core/model/slot-ranges';
import { keySlot } from '../../core/model/slots/key-slot';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { sourceHasAbility } from '../../core/model/sources';
import { areWritesPaused, queryDisabledFailoverCommands } from '../../core/redis/queries/query-access';
import { queryDataEvidence } from '../../core/redis/queries/query-evidence';
import { readClusterEvidence } from './cluster-evidence';
import type { EvidenceGatheringContext } from './evidence-round';

/** The period over which counters are compared. */
const COUNTER_WINDOW_DURATION_MS = 60_000;

/** Queries a master or replica, with or without cluster mode. @throws NoRouteError, NoReplyError, ServerError */
export async function readDataNodeEvidence(
  node: NodeSnapshot,
  previous: DataNodeEvidence | undefined,
  round: EvidenceGatheringContext,
): Promise<ServerEvidence & DataNodeEvidence & ClusterEvidence> {
  const connection = await round.connectionTo(node.id);
  const [dataEvidence, missingCommands] = await Promise.all([
    queryDataEvidence(connection, round.now),
    queryDisabledFailoverCommands(connection),
  ]);
  const { config, counters } = dataEvidence;
  const isCluster = node.pollResult.kind === 'data' && node.pollResult.cluster !== undefined;
  return {
    ...dataEvidence,
    missingCommands,
    // Counters from before the buffer limit changed say nothing about the new limit.
    earlierCounters: hasSameBufferLimit(config, previous?.config)
      ? pickBaselineCounters(counters, previous)
      : undefined,
    isEngineRemote: round.engine && !round.engine.isLocal,
    ...(isCluster && (await readClusterEvidence(node, connection, config, round))),
  };
}

/**
 * The counters to compare with, about a minute old. Evidence is gathered most often when something is wrong, and too
 * little happens between two rounds. Counters of another replication history cannot be compared.
 */
function pickBaselineCounters(
  current: ReplicationCounters,
  previous: DataNodeEvidence | undefined,
): ReplicationCounters | undefined {
  const { counters, earlierCounters: earlier } = previous ?? {};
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

/** Whether a master has paused writes; undefined if it has no slot to ask about. */
export async function probeWhetherWritesPaused(
  node: NodeSnapshot,
  round: EvidenceGatheringContext,
): Promise<DataNodeEvidence['writesPaused']> {
  if (!sourceHasAbility(round.topology, 'probe')) return 'unknown';
  const target = round.targetTo(node.id);
  const slots = myselfEntryOf(node) && claimedSlotsOf(node);
  if (!target || slots?.length === 0) return undefined;
  for (let i = 0; ; i++) {
    const key = `topology-lab:never-written:{${i}}`;
    if (!slots || includesSlot(slots, keySlot(key)))
      return areWritesPaused(await round.connectionTo(node.id), target, key);
  }
}
