import { inspectContainer, readCpuUsage } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { readServerStartup } from '../../core/docker/servers/read-startup';
import { myselfEntryOf } from '../../core/model/cluster-facts';
import { promotionBlocksIn } from '../../core/model/copies/shutdown-record';
import type { KeysOutsideOwnSlots } from '../../core/model/observed/evidence/cluster';
import type { NodeEvidence } from '../../core/model/observed/evidence/node-evidence';
import type { ServerEvidence } from '../../core/model/observed/evidence/server';
import { pickObservedSettings } from '../../core/model/observed/evidence/settings';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { observedRole, otherNodesInContainer, requireContainer } from '../../core/model/topology';
import { isRunningButTimingOut } from '../findings/containers/containers';
import { findForeignSentinels } from '../findings/sentinel/foreign-sentinels';
import { readRedisCliEvidence } from './client-evidence';
import { isIntendedAsClusterMaster, readStrandedKeys } from './cluster-evidence';
import {
  findUnreachableSearchPorts,
  readCertificateEvidence,
  readModulesEvidence,
  toContainerEvidence,
} from './container-evidence';
import { probeWhetherWritesPaused, readDataNodeEvidence } from './data-node-evidence';
import { errorCountIncreases } from './error-counts';
import type { EvidenceGatheringContext } from './evidence-round';
import { findInterruptedRecreationContainer } from './leftover-containers';
import { readContainerLogEvidence, readPodLogEvidence } from './log-evidence';
import { readMasterDnsLookupEvidence } from './lookup-evidence';
import { findServersSharingData, findUnreadConfigFile, readOtherServerDataFiles } from './mount-evidence';
import { readSentinelEvidence, readSentinelFileEvidence } from './sentinel-evidence';
import { needsStartupEvidence, toStartupEvidence } from './startup-evidence';
import { createFailSafeReader } from './try-read';

const UNKNOWN_STRANDED_KEYS: KeysOutsideOwnSlots = { kind: 'unknown' };

/**
 * Gathers the evidence that findings need about one node. Whatever is not available is omitted, and the cause is
 * logged.
 */
export async function gatherNodeEvidence(
  node: NodeSnapshot,
  previous: NodeEvidence | undefined,
  round: EvidenceGatheringContext,
): Promise<NodeEvidence> {
  const tryRead = createFailSafeReader(node, round);
  const { engine, topology } = round;
  const isMaster = observedRole(node) === 'master';
  const tryReadStartup = (containerEngine: Engine) =>
    tryRead('startup', () => readServerStartup(containerEngine, requireContainer(node).id));
  // Reading a container's files is the slowest part, so it begins at once if it is certain to be needed.
  const startupOfMaster = engine && isMaster ? tryReadStartup(engine) : undefined;
  const [inspectedContainer, sentinelResult, dataNodeEvidence, writesPaused, strandedKeys] =
    await Promise.all([
      engine && tryRead('container', () => inspectContainer(engine, requireContainer(node).id)),
      node.pollResult.kind === 'sentinel'
        ? tryRead('server', () => readSentinelEvidence(node, round))
        : undefined,
      node.pollResult.kind === 'data'
        ? tryRead('server', () => readDataNodeEvidence(node, previous, round))
        : undefined,
      isMaster ? tryRead('pause', () => probeWhetherWritesPaused(node, round)) : undefined,
      isMaster && myselfEntryOf(node)
        ? tryRead('keys', () => readStrandedKeys(node, previous, round)).then(
            (keys) => keys ?? UNKNOWN_STRANDED_KEYS,
          )
        : undefined,
    ]);
  const serverEvidence: ServerEvidence = dataNodeEvidence ?? sentinelResult?.evidence ?? {};
  const queriedEvidence: Omit<NodeEvidence, 'at'> = {
    ...sentinelResult?.evidence,
    ...dataNodeEvidence,
    newErrorCounts: errorCountIncreases(serverEvidence.errorCounts, previous?.errorCounts),
    writesPaused,
    keysOutsideOwnSlots: strandedKeys,
    cliAccess: await tryRead('client', () => readRedisCliEvidence(node, serverEvidence.settings, round)),
  };
  if (!engine) {
    const evidence: NodeEvidence = { at: round.now(), ...queriedEvidence };
    return { ...evidence, ...(await readPodLogEvidence({ ...node, evidence }, round)) };
  }
  const hasSettings = serverEvidence.settings !== undefined || Boolean(sentinelResult?.configFile);
  const startup =
    !hasSettings || needsStartupEvidence(node, serverEvidence.settings, topology)
      ? await (startupOfMaster ?? tryReadStartup(engine))
      : undefined;
  const configPath =
    sentinelResult?.configFile || startup?.configFile || configPathInArgs(inspectedContainer?.Args);
  // A server that does not respond may have modules, too.
  const mayHaveModules = dataNodeEvidence
    ? Boolean(dataNodeEvidence.loadedModules?.length)
    : node.pollResult.kind !== 'sentinel';
  const baseEvidence: NodeEvidence = {
    at: round.now(),
    ...queriedEvidence,
    settings:
      serverEvidence.settings ?? (startup?.isServer ? pickObservedSettings(startup.directives) : undefined),
    ...toStartupEvidence(node, startup),
    container: inspectedContainer && toContainerEvidence(inspectedContainer, round, node.port),
    sharesContainerWith: otherNodesInContainer(node, round.nodesOfAllTopologies).map(({ name }) => name),
    ...(node.intendedRole === 'sentinel' &&
      configPath !== undefined &&
      (await tryRead('file', () => readSentinelFileEvidence(engine, node, configPath)))),
    duplicateModules:
      inspectedContainer && mayHaveModules
        ? await tryRead('modules', () =>
            readModulesEvidence(engine, inspectedContainer, node.pollResult.kind === 'data'),
          )
        : undefined,
    portsUnreachableBySearch:
      dataNodeEvidence &&
      (await tryRead('search', () => findUnreachableSearchPorts(engine, node, dataNodeEvidence))),
    certificate: round.hasOurCertificates
      ? await tryRead('certificate', () => readCertificateEvidence(engine, requireContainer(node).id))
      : undefined,
    cpuCoresUsed: isRunningButTimingOut(node)
      ? await tryRead('processor', () => measureCpuUsage(engine, node, round))
      : undefined,
  };
  const otherServerReads = findServersSharingData(
    node,
    baseEvidence,
    nodesOfOtherTopologies(round),
    round,
  ).map((other) => tryRead(`files of ${other.name}`, () => readOtherServerDataFiles(engine, other, round)));
  const evidence: NodeEvidence = {
    ...baseEvidence,
    serversSharingDataFiles: (await Promise.all(otherServerReads)).flatMap((other) => other ?? []),
    unreadConfig:
      inspectedContainer &&
      (await tryRead('mounts', () =>
        findUnreadConfigFile(engine, inspectedContainer, configPath, startup, baseEvidence),
      )),
    isMeantAsMaster: isIntendedAsClusterMaster(node, round),
    interruptedRecreationContainer: findInterruptedRecreationContainer(node, baseEvidence, round.containers),
    promotionBlock: promotionBlocksIn(round.shutdownRecords).find(
      (promotionBlock) => promotionBlock.node === node.id,
    ),
    isPausedByUs: round.sentinelPauses.some(({ sentinels }) => sentinels.includes(node.container?.id ?? '')),
    foreignSentinels:
      node.pollResult.kind === 'sentinel' ? findForeignSentinels(node, nodesOfOtherTopologies(round)) : [],
    masterDnsLookup:
      inspectedContainer &&
      (await tryRead('lookup', () =>
        readMasterDnsLookupEvidence(
          { engine, node: { ...node, evidence: baseEvidence }, inspected: inspectedContainer, topology },
          previous?.masterDnsLookup,
        ),
      )),
  };
  return {
    ...evidence,
    ...(await readContainerLogEvidence(engine, { ...node, evidence }, inspectedContainer, round)),
  };
}

/** A sentinel that monitors several masters is a node of several topologies. */
const nodesOfOtherTopologies = ({
  nodesOfAllTopologies: allNodes,
  topology,
}: EvidenceGatheringContext): NodeSnapshot[] =>
  allNodes.filter(
    ({ container, port }) =>
      !topology.nodes.some(
        (topologyNode) => topologyNode.container?.id === container?.id && topologyNode.port === port,
      ),
  );

/** Measuring takes two seconds, so it is left out if name lookups explain the silence. */
async function measureCpuUsage(
  engine: Engine,
  node: NodeSnapshot,
  { connectionTo }: EvidenceGatheringContext,
) {
  const { sentinelStallDetector } = await connectionTo(node.id);
  return sentinelStallDetector.isStalling ? undefined : readCpuUsage(engine, requireContainer(node).id);
}

/** The configuration file in a sentinel's command, for sentinels that do not respond. */
const configPathInArgs = (args: readonly string[] | undefined): string | undefined =>
  args?.find((arg) => arg.startsWith('/') && arg.endsWith('.conf'));
