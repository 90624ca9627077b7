import { inspectContainer, readCpuUsage } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { readStartup } from '../../core/docker/servers/read-startup';
import { selfPeer } from '../../core/model/cluster-facts';
import { holdsIn } from '../../core/model/copies/take-down-record';
import type { StrandedKeys } from '../../core/model/observed/evidence/cluster';
import type { NodeEvidence } from '../../core/model/observed/evidence/node-evidence';
import type { ServerEvidence } from '../../core/model/observed/evidence/server';
import { pickObservedSettings } from '../../core/model/observed/evidence/settings';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { observedRole, otherNodesInContainer, requireContainer } from '../../core/model/topology';
import { isTimingOut } from '../findings/containers/containers';
import { findForeignSentinels } from '../findings/sentinel/foreign-sentinels';
import { readClientEvidence } from './client-evidence';
import { isMeantAsMaster, readStrandedKeys } from './cluster-evidence';
import {
  findUnreachableSearchPorts,
  readCertificateEvidence,
  readModulesEvidence,
  toContainerEvidence,
} from './container-evidence';
import { probeWritePause, readDataNodeEvidence } from './data-node-evidence';
import { errorCountIncreases } from './error-counts';
import type { EvidenceRound } from './evidence-round';
import { findLeftoverContainer } from './leftover-containers';
import { readContainerLogEvidence, readPodLogEvidence } from './log-evidence';
import { readLookupEvidence } from './lookup-evidence';
import { findServersSharingData, findUnreadConfig, readOtherServer } from './mount-evidence';
import { readSentinelEvidence, readSentinelFileEvidence } from './sentinel-evidence';
import { needsStartup, toStartupEvidence } from './startup-evidence';
import { createTryRead } from './try-read';

const UNKNOWN_STRANDED_KEYS: StrandedKeys = { kind: 'unknown' };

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
  const [inspected, sentinel, dataNode, writesPaused, strandedKeys] = await Promise.all([
    engine && tryRead('container', () => inspectContainer(engine, requireContainer(node).id)),
    node.answer.kind === 'sentinel' ? tryRead('server', () => readSentinelEvidence(node, round)) : undefined,
    node.answer.kind === 'data'
      ? tryRead('server', () => readDataNodeEvidence(node, previous, round))
      : undefined,
    isMaster ? tryRead('pause', () => probeWritePause(node, round)) : undefined,
    isMaster && selfPeer(node)
      ? tryRead('keys', () => readStrandedKeys(node, previous, round)).then(
          (keys) => keys ?? UNKNOWN_STRANDED_KEYS,
        )
      : undefined,
  ]);
  const server: ServerEvidence = dataNode ?? sentinel?.evidence ?? {};
  const queriedEvidence: Omit<NodeEvidence, 'at'> = {
    ...sentinel?.evidence,
    ...dataNode,
    newErrors: errorCountIncreases(server.errors, previous?.errors),
    writesPaused,
    strandedKeys,
    client: await tryRead('client', () => readClientEvidence(node, server.settings, round)),
  };
  if (!engine) {
    const evidence: NodeEvidence = { at: round.now(), ...queriedEvidence };
    return { ...evidence, ...(await readPodLogEvidence({ ...node, evidence }, round)) };
  }
  const hasSettings = server.settings !== undefined || Boolean(sentinel?.configFile);
  const startup =
    !hasSettings || needsStartup(node, server.settings, topology)
      ? await (startupOfMaster ?? tryReadStartup(engine))
      : undefined;
  const configPath = sentinel?.configFile || startup?.configFile || configPathInArgs(inspected?.Args);
  // A server that does not respond may have modules, too.
  const mayHaveModules = dataNode ? Boolean(dataNode.loadedModules?.length) : node.answer.kind !== 'sentinel';
  const baseEvidence: NodeEvidence = {
    at: round.now(),
    ...queriedEvidence,
    settings: server.settings ?? (startup?.isServer ? pickObservedSettings(startup.directives) : undefined),
    ...toStartupEvidence(node, startup),
    container: inspected && toContainerEvidence(inspected, round, node.port),
    sharesContainerWith: otherNodesInContainer(node, round.allNodes).map(({ name }) => name),
    ...(node.intended === 'sentinel' &&
      configPath !== undefined &&
      (await tryRead('file', () => readSentinelFileEvidence(engine, node, configPath)))),
    modules:
      inspected && mayHaveModules
        ? await tryRead('modules', () => readModulesEvidence(engine, inspected, node.answer.kind === 'data'))
        : undefined,
    searchMisses:
      dataNode && (await tryRead('search', () => findUnreachableSearchPorts(engine, node, dataNode))),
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

/** The configuration file in a sentinel's command, for sentinels that do not respond. */
const configPathInArgs = (args: readonly string[] | undefined): string | undefined =>
  args?.find((arg) => arg.startsWith('/') && arg.endsWith('.conf'));
