import { posix } from 'node:path';
import { readLogTail } from '../../core/docker/containers/logs';
import type { Engine } from '../../core/docker/engine';
import { execInContainer } from '../../core/docker/exec/exec';
import { readContainerFile } from '../../core/docker/files/files';
import { parseMaskedLog } from '../../core/known-passwords';
import type { LogEvidence, ServerLogEntry } from '../../core/model/observed/evidence/log';
import { MAX_LOG_LINES } from '../../core/model/parse/parse-log';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { masterOf, requireContainer } from '../../core/model/topology';
import { isInRestartLoop } from '../findings/restarting';
import { hasUnreachablePeer } from '../findings/sentinel/sentinel-reach';
import { findFatalLine, findLastFatalLine, findLinkErrorLine } from '../logs/log-causes';
import type { EvidenceGatheringContext } from './evidence-round';
import type { InspectedContainer } from './mounts';
import { createFailSafeReader } from './try-read';

export const isMasterLinkDown = ({ pollResult }: NodeSnapshot): boolean =>
  pollResult.kind === 'data' &&
  pollResult.replication.role === 'replica' &&
  pollResult.replication.linkStatus === 'down';

/** @param node with its other evidence */
export async function readPodLogEvidence(
  node: NodeSnapshot,
  round: EvidenceGatheringContext,
): Promise<LogEvidence> {
  const { readLogOf: outputOf } = round;
  const hasNoOutput = node.pod?.state === 'waiting' && !node.pod.pendingInitContainer;
  if (!outputOf || !node.pod || hasNoOutput || !mayLogExplainProblem(node, round.topology)) return {};
  const output = await createFailSafeReader(node, round)('log', () => outputOf(node.id));
  return output === undefined ? { isLogUnreadable: true } : toLogEvidence(node, parseMaskedLog(output), []);
}

/** @param node with its other evidence */
export async function readContainerLogEvidence(
  engine: Engine,
  node: NodeSnapshot,
  inspected: InspectedContainer | undefined,
  round: EvidenceGatheringContext,
): Promise<LogEvidence> {
  if (!mayLogExplainProblem(node, round.topology)) return {};
  // If the engine could not start the container, the log is from an earlier run.
  const [startError] = parseMaskedLog(inspected?.State.Running ? '' : (inspected?.State.Error ?? ''));
  if (startError) return { fatalLine: startError.message };
  const tryRead = createFailSafeReader(node, round);
  const [output, logFileEntries = []] = await Promise.all([
    tryRead('log', () => readContainerOutput(engine, node)),
    tryRead('log file', () => readLogFile(engine, node, inspected?.Config.WorkingDir ?? '')),
  ]);
  return output ? toLogEvidence(node, output, logFileEntries) : { isLogUnreadable: true };
}

/** Whether something is wrong with a node that its log may explain. @param node with its other evidence */
function mayLogExplainProblem(node: NodeSnapshot, topology: TopologySnapshot): boolean {
  const { pollResult, container, evidence } = node;
  if (container?.state === 'paused' || container?.isMachineUnreachable) return false;
  if (isInRestartLoop(node) || isMasterLinkDown(node)) return true;
  if (pollResult.kind === 'sentinel')
    return (
      pollResult.isInTilt || hasUnreachablePeer(node) || evidence?.sentinelConfigFile?.wasSaved === false
    );
  if (pollResult.kind !== 'data') return pollResult.kind !== 'pending';
  const { replication, server } = pollResult;
  const hasResynced =
    replication.role === 'master' && (evidence?.counters?.fullSyncs ?? 0) > replication.replicas.length;
  const hasLostReplica = topology.nodes.some(
    (other) => isMasterLinkDown(other) && masterOf(other, topology)?.id === node.id,
  );
  return server.failedSaveInfoField !== undefined || hasResynced || hasLostReplica;
}

/** The end of a container's output. @throws Failure */
const readContainerOutput = async (engine: Engine, node: NodeSnapshot): Promise<ServerLogEntry[]> =>
  parseMaskedLog(await readLogTail(engine, requireContainer(node).id, MAX_LOG_LINES));

/** The end of the file that a server logs to; empty if it logs to its output. @throws Failure */
async function readLogFile(
  engine: Engine,
  { container, evidence }: NodeSnapshot,
  workingDir: string,
): Promise<ServerLogEntry[]> {
  const { logfile, dir = '' } = evidence?.settings ?? {};
  if (!container || !logfile || /^\/(dev|proc)\//.test(logfile)) return [];
  const path = posix.resolve('/', workingDir, dir, logfile);
  // The engine hands out only whole files, and readFile refuses large ones.
  if (container?.state === 'running') {
    const { stdout } = await execInContainer(engine, container.id, [
      'tail',
      '-n',
      String(MAX_LOG_LINES),
      path,
    ]);
    return parseMaskedLog(stdout);
  }
  const content = await readContainerFile(engine, container.id, path);
  return parseMaskedLog(content?.toString('utf8') ?? '');
}

/** Extracts what a node's output and log file say about its problem. */
function toLogEvidence(
  node: NodeSnapshot,
  output: readonly ServerLogEntry[],
  logFileEntries: readonly ServerLogEntry[],
): LogEvidence {
  const log = logFileEntries.length > 0 ? logFileEntries : output;
  const findFatalMessage = isInRestartLoop(node) ? findLastFatalLine : findFatalLine;
  return {
    log,
    // Errors in the configuration go to the output even if there is a log file.
    fatalLine:
      'server' in node.pollResult && !isInRestartLoop(node)
        ? undefined
        : (findFatalMessage(logFileEntries) ?? findFatalMessage(output)),
    linkError: isMasterLinkDown(node) ? findLinkErrorLine(log) : undefined,
  };
}
