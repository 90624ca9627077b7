import pLimit from 'p-limit';
import { readLogTail } from '../docker/containers/logs';
import type { Engine } from '../docker/engine';
import { debugOnError } from '../model/failure';
import type { Log } from '../model/log';
import {
  parseReplicationLog,
  REPLICATION_LOG_LINE,
  type ReplicationLogs,
} from '../model/losses/replication-log';
import type { ServerLogEntry } from '../model/observed/evidence/log';
import { parseServerLog } from '../model/parse/parse-log';
import type { NodeSnapshot, TopologySnapshot } from '../model/snapshot';
import { hasContainer, otherNodesInContainer } from '../model/topology';

/** Only an engine has logs. */
export interface ContainerLogSource {
  readonly log: Log;
  connect?(): Promise<Engine>;
}

/** A replica without a master logs three lines a second, so this reaches back over an hour even then. */
const TAIL_LINES = 12_000;

const READ_TIMEOUT_MS = 10_000;

const CONCURRENT_READS = 8;

/** The lines of a node's log that match, oldest first. None if it cannot be read, which is logged. */
export async function readMatchingLogLines(
  source: ContainerLogSource,
  node: NodeSnapshot,
  pattern: RegExp,
): Promise<ServerLogEntry[]> {
  const read = async (): Promise<string | undefined> => {
    const engine = await source.connect?.();
    return (
      engine &&
      node.container &&
      readLogTail(engine, node.container.id, TAIL_LINES, AbortSignal.timeout(READ_TIMEOUT_MS))
    );
  };
  const log = await read().catch(debugOnError(source.log, `reading the log of ${node.name}`));
  return (log ?? '').split('\n').flatMap((line) => (pattern.test(line) ? parseServerLog(line) : []));
}

/** Reads the logs of the data nodes, also of those that are stopped. Never rejects. */
export async function readReplicationLogs(
  source: ContainerLogSource,
  topology: TopologySnapshot,
): Promise<ReplicationLogs> {
  // The lines of several servers in one container cannot be told apart.
  const nodes = topology.nodes.filter(
    (node) =>
      node.intendedRole !== 'sentinel' &&
      hasContainer(node) &&
      otherNodesInContainer(node, topology.nodes).length === 0,
  );
  return new Map(
    await pLimit(CONCURRENT_READS).map(
      nodes,
      async (node) =>
        [
          node.id,
          parseReplicationLog(await readMatchingLogLines(source, node, REPLICATION_LOG_LINE)),
        ] as const,
    ),
  );
}
