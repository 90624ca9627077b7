import { inspectContainer, readCpuUsage } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { readContainerFile } from '../../core/docker/files/files';
import { readStartup, type Startup } from '../../core/docker/servers/read-startup';
import { parseMaskedLog } from '../../core/known-passwords';
import { ownSlots, selfPeer } from '../../core/model/cluster-facts';
import { parseDirectives } from '../../core/model/config/directives';
import { holdsIn } from '../../core/model/copies/take-down-record';
import { errorMessage } from '../../core/model/failure';
import {
  type NodeEvidence,
  type ObservedSettings,
  pickObservedSettings,
  type StrandedKeys,
} from '../../core/model/observed/evidence';
import { parseSentinelFile } from '../../core/model/parse/sentinel';
import { pickStartupChoices } from '../../core/model/rules/owners-choice';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import {
  masterOf,
  observedRole,
  otherNodesInContainer,
  replicationOf,
  requireContainer,
} from '../../core/model/topology';
import { passwordFingerprint } from '../../core/redis/queries/query-access';
import { areNeighbors } from '../discovery/grouping/container-proximity';
import { isTimingOut } from '../findings/containers/containers';
import { findForeignSentinels } from '../findings/sentinel/foreign-sentinels';
import { createsOnlyMasters } from '../repair-plans/create-cluster';
import { readClientEvidence } from './client-evidence';
import {
  findUnreachableSearchPorts,
  readCertificateEvidence,
  readModulesEvidence,
  toContainerEvidence,
} from './container-evidence';
import type { EvidenceRound } from './evidence-round';
import { findLeftoverContainer } from './leftover-containers';
import { isMasterLinkDown, needsLog, readContainerOutput, readLogFile, toLogEvidence } from './log-evidence';
import { readLookupEvidence } from './lookup-evidence';
import { findServersSharingData, findUnreadConfig, readOtherServer } from './mount-evidence';
import type { InspectedContainer } from './mounts';
import {
  errorCountIncreases,
  probeWritePause,
  readServerEvidence,
  readStrandedKeys,
} from './server-evidence';

const UNKNOWN_STRANDED_KEYS: StrandedKeys = { kind: 'unknown' };

/** Returns a wrapper under which a failed query leaves out its own piece of evidence, and no other. */
function createTryRead(node: NodeSnapshot, round: EvidenceRound) {
  return async <T>(label: string, read: () => Promise<T>): Promise<T | undefined> => {
    try {
      return await read();
    } catch (error) {
      round.log.debug(`evidence of ${node.name}, ${label}: ${errorMessage(error)}`);
      return undefined;
    }
  };
}

/**
 * Gathers the evidence that findings need about one node. Whatever is not available is omitted, and the cause is
 * logged.
 */
export async function gatherEvidence(
  node: NodeSnapshot,
  previous: NodeEvidence | undefined,
  round: EvidenceRound,
): Promise<NodeEvidence> {
  const tryRead = createTryRead(node, round);
  const { engine, topology } = round;
  const isMaster = observedRole(node) === 'master';
  const tryReadStartup = (containerEngine: Engine) =>
    tryRead('startup', () => readStartup(containerEngine, requireContainer(node).id));
  // Reading a container's files is the slowest part, so it begins at once if it is certain to be needed.
  const startupOfMaster = engine && isMaster ? tryReadStartup(engine) : undefined;
  const [inspected, server, writesPaused, strandedKeys] = await Promise.all([
    engine && tryRead('container', () => inspectContainer(engine, requireContainer(node).id)),
    tryRead('server', () => readServerEvidence(node, previous, round)),
    isMaster ? tryRead('pause', () => probeWritePause(node, round)) : undefined,
    isMaster && selfPeer(node)
      ? tryRead('keys', () => readStrandedKeys(node, previous, round)).then(
          (keys) => keys ?? UNKNOWN_STRANDED_KEYS,
        )
      : undefined,
  ]);
  const client = await tryRead('client', () => readClientEvidence(node, server?.evidence.settings, round));
  const newErrors = errorCountIncreases(server?.evidence.errors, previous?.errors);
  if (!engine) {
    const serverOnlyEvidence = {
      at: round.now(),
      ...server?.evidence,
      newErrors,
      writesPaused,
      strandedKeys,
      client,
    };
    return {
      ...serverOnlyEvidence,
      ...(await readPodLogEvidence({ ...node, evidence: serverOnlyEvidence }, round)),
    };
  }
  const hasSettings = server?.evidence.settings !== undefined || Boolean(server?.configFile);
  const isFirstProcess = 'server' in node.answer && node.answer.server.processId === 1;
  const startup =
    isMaster ||
    isMasterLinkDown(node) ||
    !hasSettings ||
    !isFirstProcess ||
    sharesSentinelId(node, topology) ||
    hasPossiblyIntendedSetting(node, server?.evidence.settings, topology)
      ? await (startupOfMaster ?? tryReadStartup(engine))
      : undefined;
  const configPath = server?.configFile || startup?.configFile || configPathInArgs(inspected?.Args);
  const baseEvidence: NodeEvidence = {
    at: round.now(),
    ...server?.evidence,
    newErrors,
    settings:
      server?.evidence.settings ?? (startup?.isServer ? pickObservedSettings(startup.directives) : undefined),
    writesPaused,
    strandedKeys,
    client,
    startsAsMaster: startup?.persistence !== undefined && startup.follows === undefined,
    startsWith:
      startup?.isServer && !startup.mayStartSeveral ? pickStartupChoices(startup.directives) : undefined,
    isStartedByHand: startup && !isFirstProcess && !startsNode(startup, node),
    getsIdAtStart: startup?.getsIdAtStart,
    followsAtStart: isMaster ? startup?.follows : undefined,
    persistenceAtStart: isMaster ? startup?.persistence : undefined,
    container: inspected && toContainerEvidence(inspected, round, node.port),
    sharesContainerWith: otherNodesInContainer(node, round.allNodes).map(({ name }) => name),
    ...(node.intended === 'sentinel' &&
      configPath !== undefined &&
      (await tryRead('file', () => readSentinelFileEvidence(engine, node, configPath)))),
    modules:
      // Unknown for a server that does not respond.
      inspected && (server?.hasModules ?? node.answer.kind !== 'sentinel')
        ? await tryRead('modules', () => readModulesEvidence(engine, inspected, node.answer.kind === 'data'))
        : undefined,
    searchMisses:
      server && (await tryRead('search', () => findUnreachableSearchPorts(engine, node, server.evidence))),
    certificate: round.hasOurCertificates
      ? await tryRead('certificate', () => readCertificateEvidence(engine, requireContainer(node).id))
      : undefined,
    coreShare: isTimingOut(node)
      ? await tryRead('processor', () => measureCpuUsage(engine, node, round))
      : undefined,
  };
  const otherServerReads = findServersSharingData(
    node,
    baseEvidence,
    nodesOfOtherTopologies(round),
    round,
  ).map((other) => tryRead(`files of ${other.name}`, () => readOtherServer(engine, other, round)));
  const evidence: NodeEvidence = {
    ...baseEvidence,
    otherServers: (await Promise.all(otherServerReads)).flatMap((other) => other ?? []),
    unreadConfig:
      inspected &&
      (await tryRead('mounts', () => findUnreadConfig(engine, inspected, configPath, startup, baseEvidence))),
    isMeantAsMaster: isMeantAsMaster(node, round),
    left: findLeftoverContainer(node, baseEvidence, round.rows),
    hold: holdsIn(round.records).find((hold) => hold.node === node.id),
    isPausedByUs: round.pauses.some(({ sentinels }) => sentinels.includes(node.container?.id ?? '')),
    foreignSentinels:
      node.answer.kind === 'sentinel' ? findForeignSentinels(node, nodesOfOtherTopologies(round)) : [],
    lookup:
      inspected &&
      (await tryRead('lookup', () =>
        readLookupEvidence(
          { engine, node: { ...node, evidence: baseEvidence }, inspected, topology },
          previous?.lookup,
        ),
      )),
  };
  return {
    ...evidence,
    ...(await readContainerLogEvidence(engine, { ...node, evidence }, inspected, round)),
  };
}

async function readPodLogEvidence(node: NodeSnapshot, round: EvidenceRound): Promise<Partial<NodeEvidence>> {
  const { outputOf } = round;
  const hasNoOutput = node.pod?.state === 'waiting' && !node.pod.waitsFor;
  if (!outputOf || !node.pod || hasNoOutput || !needsLog(node, round.topology)) return {};
  const output = await createTryRead(node, round)('log', () => outputOf(node.id));
  return output === undefined ? { isLogUnreadable: true } : toLogEvidence(node, parseMaskedLog(output), []);
}

async function readContainerLogEvidence(
  engine: Engine,
  node: NodeSnapshot,
  inspected: InspectedContainer | undefined,
  round: EvidenceRound,
): Promise<Partial<NodeEvidence>> {
  if (!needsLog(node, round.topology)) return {};
  // If the engine could not start the container, the log is from an earlier run.
  const [startError] = parseMaskedLog(inspected?.State.Running ? '' : (inspected?.State.Error ?? ''));
  if (startError) return { fatalLine: startError.message };
  const tryRead = createTryRead(node, round);
  const [output, logFileEntries = []] = await Promise.all([
    tryRead('log', () => readContainerOutput(engine, node)),
    tryRead('log file', () => readLogFile(engine, node, inspected?.Config.WorkingDir ?? '')),
  ]);
  return output ? toLogEvidence(node, output, logFileEntries) : { isLogUnreadable: true };
}

/** A sentinel that monitors several masters is a node of several topologies. */
const nodesOfOtherTopologies = ({ allNodes, topology }: EvidenceRound): NodeSnapshot[] =>
  allNodes.filter(
    ({ container, port }) =>
      !topology.nodes.some((own) => own.container?.id === container?.id && own.port === port),
  );

/** Measuring takes two seconds, so it is left out if name lookups explain the silence. */
async function measureCpuUsage(engine: Engine, node: NodeSnapshot, { connectionTo }: EvidenceRound) {
  const { sentinelStalls } = await connectionTo(node.id);
  return sentinelStalls.isStalling ? undefined : readCpuUsage(engine, requireContainer(node).id);
}

const startsNode = (
  { isServer, mayStartSeveral, expectedPort, otherPort }: Startup,
  { port }: NodeSnapshot,
): boolean => isServer && (mayStartSeveral || port === expectedPort || port === otherPort);

async function readSentinelFileEvidence(
  engine: Engine,
  node: NodeSnapshot,
  path: string,
): Promise<Pick<NodeEvidence, 'file' | 'settings'>> {
  const content = (await readContainerFile(engine, requireContainer(node).id, path))?.toString('utf8');
  if (content === undefined) return {};
  return {
    file: parseSentinelFile(path, content, passwordFingerprint),
    settings: pickObservedSettings(parseDirectives(content)),
  };
}

const sharesSentinelId = ({ id, answer: ownAnswer }: NodeSnapshot, { nodes }: TopologySnapshot): boolean =>
  ownAnswer.kind === 'sentinel' &&
  nodes.some(
    (other) => other.id !== id && other.answer.kind === 'sentinel' && other.answer.myId === ownAnswer.myId,
  );

/** The configuration file in a sentinel's command, for sentinels that do not respond. */
const configPathInArgs = (args: readonly string[] | undefined): string | undefined =>
  args?.find((arg) => arg.startsWith('/') && arg.endsWith('.conf'));

/**
 * Whether a replica has a setting that a finding excuses if it was configured on purpose. Reading the startup of every
 * replica would be slow.
 */
function hasPossiblyIntendedSetting(
  node: NodeSnapshot,
  settings: ObservedSettings | undefined,
  topology: TopologySnapshot,
): boolean {
  const replication = replicationOf(node);
  if (topology.origin !== 'discovered' || replication?.role !== 'replica') return false;
  const upstream = masterOf(node, topology);
  return (
    !replication.readOnly ||
    settings?.['cluster-replica-no-failover'] === 'yes' ||
    (upstream !== undefined && observedRole(upstream) === 'replica')
  );
}

/** Whether a container beside a cluster node without slots creates the cluster without replicas. */
function isMeantAsMaster(node: NodeSnapshot, { topology, rows }: EvidenceRound): boolean | undefined {
  if (topology.origin !== 'discovered' || !selfPeer(node) || ownSlots(node).length > 0) return undefined;
  const nodeRow = rows.find(({ facts }) => facts.id === node.container?.id);
  return rows.some(
    (row) =>
      nodeRow !== undefined &&
      (row === nodeRow || areNeighbors(nodeRow, row)) &&
      createsOnlyMasters(row.command, topology.nodes.length),
  );
}
