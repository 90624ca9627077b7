import { posix } from 'node:path';
import { readLogTail } from '../../core/docker/containers/logs';
import type { Engine } from '../../core/docker/engine';
import { exec } from '../../core/docker/exec/exec';
import { readFile } from '../../core/docker/files/files';
import { maskedEntries } from '../../core/known-passwords';
import { fatalLine, lastFatalLine, linkErrorLine } from '../../core/logs/log-causes';
import { MAX_LOG_LINES } from '../../core/logs/parse-log';
import type { LogEntry, NodeEvidence } from '../../core/model/observed/evidence';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { containerOf, masterOf } from '../../core/model/topology';
import { isRestarting } from '../findings/containers/exits';
import { missesPeer } from '../findings/sentinel/sentinel-reach';

export const hasNoLink = ({ answer }: NodeSnapshot): boolean =>
  answer.kind === 'data' && answer.replication.role === 'replica' && answer.replication.link === 'down';

/** Whether something is wrong with a node that its log may explain. @param node with its other evidence */
export function needsLog(node: NodeSnapshot, topology: TopologySnapshot): boolean {
  const { answer, container, evidence } = node;
  if (container?.state === 'paused' || container?.machineIsAway) return false;
  if (isRestarting(node) || hasNoLink(node)) return true;
  if (answer.kind === 'sentinel')
    return answer.tilt || missesPeer(node) || evidence?.file?.wasSaved === false;
  if (answer.kind !== 'data') return answer.kind !== 'pending';
  const { replication, server } = answer;
  const hasResynced =
    replication.role === 'master' && (evidence?.counters?.fullSyncs ?? 0) > replication.replicas.length;
  const hasLostReplica = topology.nodes.some(
    (other) => hasNoLink(other) && masterOf(other, topology)?.id === node.id,
  );
  return server.failedSave !== undefined || hasResynced || hasLostReplica;
}

/** The end of a container's output. @throws Failure */
export const readOutput = async (engine: Engine, node: NodeSnapshot): Promise<LogEntry[]> =>
  maskedEntries(await readLogTail(engine, containerOf(node).id, MAX_LOG_LINES));

/** The end of the file that a server logs to; empty if it logs to its output. @throws Failure */
export async function readLogFile(
  engine: Engine,
  { container, evidence }: NodeSnapshot,
  workingDir: string,
): Promise<LogEntry[]> {
  const { logfile, dir = '' } = evidence?.settings ?? {};
  if (!container || !logfile || /^\/(dev|proc)\//.test(logfile)) return [];
  const path = posix.resolve('/', workingDir, dir, logfile);
  // The engine hands out only whole files, and readFile refuses large ones.
  if (container?.state === 'running') {
    const { stdout } = await exec(engine, container.id, ['tail', '-n', String(MAX_LOG_LINES), path]);
    return maskedEntries(stdout);
  }
  const content = await readFile(engine, container.id, path);
  return maskedEntries(content?.toString('utf8') ?? '');
}

/** What a node's output and log file say about its problem. */
export function logEvidence(
  node: NodeSnapshot,
  output: readonly LogEntry[],
  file: readonly LogEntry[],
): Pick<NodeEvidence, 'log' | 'fatalLine' | 'linkError'> {
  const log = file.length > 0 ? file : output;
  const findFatal = isRestarting(node) ? lastFatalLine : fatalLine;
  return {
    log,
    // Errors in the configuration go to the output even if there is a log file.
    fatalLine:
      'server' in node.answer && !isRestarting(node) ? undefined : (findFatal(file) ?? findFatal(output)),
    linkError: hasNoLink(node) ? linkErrorLine(log) : undefined,
  };
}
