import { cpuUsage, inspectContainer } from '../docker/containers/containers';
import type { Engine } from '../docker/engine';
import { readFile } from '../docker/files/files';
import { startsWithIn } from '../domain/diagnosis/owners-choice';
import { errorMessage } from '../domain/failure';
import { foreignSentinels } from '../domain/findings/sentinel/foreign-sentinels';
import { parseLog } from '../domain/logs/parse-log';
import type { ErrorCounts, NodeEvidence, StrandedKeys } from '../domain/observed/evidence';
import { settingsIn } from '../domain/observed/evidence';
import { readSentinelFile } from '../domain/parse/sentinel';
import type { NodeSnapshot, TopologySnapshot } from '../domain/snapshot';
import { sourceCan } from '../domain/sources';
import { holdsIn } from '../domain/take-down/records';
import { containerOf, observedRole, selfPeer, serversBeside } from '../domain/topology';
import { passwordFingerprint } from '../redis/query-access';
import { isMeantAsMaster, mayBeByChoice } from './choice-evidence';
import { clientEvidence } from './client-evidence';
import { certificateEvidence, containerEvidence, modulesEvidence } from './container-evidence';
import { directivesIn } from './discovery/configuration';
import { readStartup } from './discovery/startup';
import type { EvidenceRound } from './evidence-round';
import { leftContainerOf } from './left-containers';
import { hasNoLink, logEvidence, needsLog, readLogFile, readOutput } from './log-evidence';
import { lookupEvidence } from './lookup-evidence';
import { otherServer, serversNear, unreadConfig } from './mount-evidence';
import { portsSearchMisses } from './search-evidence';
import { probeWrites, serverEvidence, strandedKeysOf } from './server-evidence';

/**
 * Gathers the evidence that findings need about one node. Whatever is not available is omitted, and the cause is
 * logged.
 */
export async function gatherEvidence(
  node: NodeSnapshot,
  before: NodeEvidence | undefined,
  round: EvidenceRound,
): Promise<NodeEvidence> {
  const trying = async <T>(what: string, asking: () => Promise<T>): Promise<T | undefined> => {
    try {
      return await asking();
    } catch (error) {
      round.log.debug(`evidence of ${node.name}, ${what}: ${errorMessage(error)}`);
      return undefined;
    }
  };
  const { engine } = round;
  const isMaster = observedRole(node) === 'master';
  const mayProbe = sourceCan(round.topology, 'probe');
  const askStartup = (from: Engine) => trying('startup', () => readStartup(from, containerOf(node).id));
  // Reading a container's files is the slowest part, so it begins at once if it is certain to be needed.
  const startupOfMaster = engine && isMaster ? askStartup(engine) : undefined;
  const [inspected, server, writesPaused, strandedKeys] = await Promise.all([
    engine && trying('container', () => inspectContainer(engine, containerOf(node).id)),
    trying('server', () => serverEvidence(node, before, round)),
    isMaster
      ? mayProbe
        ? trying('pause', () => probeWrites(node, round))
        : ('unknown' as const)
      : undefined,
    isMaster && selfPeer(node)
      ? trying('keys', async () => (mayProbe ? strandedKeysOf(node, before, round) : undefined)).then(
          (found): StrandedKeys => found ?? { kind: 'unknown' },
        )
      : undefined,
  ]);
  const client = await trying('client', () =>
    clientEvidence(node, { ...round, target: round.targetTo(node.id), settings: server?.evidence.settings }),
  );
  const newErrors = risen(server?.evidence.errors, before?.errors);
  if (!engine) {
    const told = { at: round.now(), ...server?.evidence, newErrors, writesPaused, strandedKeys, client };
    const examined = { ...node, evidence: told };
    const { outputOf } = round;
    const hasNoOutput = node.pod?.state === 'waiting' && !node.pod.waitsFor;
    if (!outputOf || !node.pod || hasNoOutput || !needsLog(examined, round.topology)) return told;
    const output = await trying('log', () => outputOf(node.id));
    return {
      ...told,
      ...(output === undefined ? { isLogUnreadable: true } : logEvidence(examined, parseLog(output), [])),
    };
  }
  const hasSettings = server?.evidence.settings !== undefined || Boolean(server?.configFile);
  const startup =
    isMaster ||
    hasNoLink(node) ||
    !hasSettings ||
    sharesSentinelId(node, round.topology) ||
    mayBeByChoice(node, server?.evidence, round.topology)
      ? await (startupOfMaster ?? askStartup(engine))
      : undefined;
  const path = server?.configFile || startup?.configFile || pathInCommand(inspected?.Args);
  const basics: NodeEvidence = {
    at: round.now(),
    ...server?.evidence,
    newErrors,
    settings: server?.evidence.settings ?? (startup?.isServer ? settingsIn(startup.directives) : undefined),
    writesPaused,
    strandedKeys,
    client,
    startsAsMaster: startup?.persistence !== undefined && startup.follows === undefined,
    startsWith: startup?.isServer && !startup.several ? startsWithIn(startup.directives) : undefined,
    getsIdAtStart: startup?.getsIdAtStart,
    followsAtStart: isMaster ? startup?.follows : undefined,
    persistenceAtStart: isMaster ? startup?.persistence : undefined,
    container: inspected && containerEvidence(inspected, round.holders),
    sharesContainerWith: serversBeside(node, round.allNodes).map(({ name }) => name),
    ...(node.intended === 'sentinel' &&
      path !== undefined &&
      (await trying('file', () => sentinelFile(engine, node, path)))),
    modules:
      // Unknown for a server that does not respond.
      inspected && (server?.hasModules ?? node.answer.kind !== 'sentinel')
        ? await trying('modules', () => modulesEvidence(engine, inspected, node.answer.kind === 'data'))
        : undefined,
    searchMisses: server && (await trying('search', () => portsSearchMisses(engine, node, server.evidence))),
    certificate: round.certified
      ? await trying('certificate', () => certificateEvidence(engine, containerOf(node).id))
      : undefined,
    coreShare: isSilent(node)
      ? await trying('processor', () => processorUse(engine, node, round))
      : undefined,
  };
  const near = serversNear(node, basics, otherNodes(round), round).map((other) =>
    trying(`files of ${other.name}`, () => otherServer(engine, other, round)),
  );
  const evidence: NodeEvidence = {
    ...basics,
    otherServers: (await Promise.all(near)).flatMap((other) => other ?? []),
    unreadConfig:
      inspected && (await trying('mounts', () => unreadConfig(engine, inspected, path, startup, basics))),
    isMeantAsMaster: isMeantAsMaster(node, round.topology, round.rows),
    left: leftContainerOf(node, basics, round.rows),
    hold: holdsIn(round.records).find((hold) => hold.node === node.id),
    isPausedByUs: round.pauses.some(({ sentinels }) => sentinels.includes(node.container?.id ?? '')),
    foreignSentinels: node.answer.kind === 'sentinel' ? foreignSentinels(node, otherNodes(round)) : [],
    lookup:
      inspected &&
      (await trying('lookup', () =>
        lookupEvidence(engine, { ...node, evidence: basics }, inspected, round.topology, before?.lookup),
      )),
  };
  const examined = { ...node, evidence };
  if (!needsLog(examined, round.topology)) return evidence;
  // If the engine could not start the container, the log is from an earlier run.
  const [startError] = parseLog(inspected?.State.Running ? '' : (inspected?.State.Error ?? ''));
  if (startError) return { ...evidence, fatalLine: startError.message };
  const [output, file = []] = await Promise.all([
    trying('log', () => readOutput(engine, node)),
    trying('log file', () => readLogFile(engine, examined, inspected?.Config.WorkingDir ?? '')),
  ]);
  return output
    ? { ...evidence, ...logEvidence(examined, output, file) }
    : { ...evidence, isLogUnreadable: true };
}

/** A sentinel that monitors several masters is a node of several topologies. */
const otherNodes = ({ allNodes, topology }: EvidenceRound): NodeSnapshot[] =>
  allNodes.filter(
    ({ container, port }) =>
      !topology.nodes.some((own) => own.container?.id === container?.id && own.port === port),
  );

/** Each connection of our own sends one PING before it logs in. */
const OWN_ERRORS = 2;

function risen(now: ErrorCounts | undefined, before: ErrorCounts | undefined): ErrorCounts | undefined {
  if (!now || !before) return undefined;
  const rises = Object.entries(now).map(([name, count]) => [name, count - (before[name] ?? 0)] as const);
  return Object.fromEntries(
    rises.filter(([name, rise]) => rise > (name === 'errorstat_NOAUTH' ? OWN_ERRORS : 0)),
  );
}

async function sentinelFile(
  engine: Engine,
  node: NodeSnapshot,
  path: string,
): Promise<Pick<NodeEvidence, 'file' | 'settings'>> {
  const content = (await readFile(engine, containerOf(node).id, path))?.toString('utf8');
  if (content === undefined) return {};
  return {
    file: readSentinelFile(path, content, passwordFingerprint),
    settings: settingsIn(directivesIn(content)),
  };
}

const sharesSentinelId = ({ id, answer: own }: NodeSnapshot, { nodes }: TopologySnapshot): boolean =>
  own.kind === 'sentinel' &&
  nodes.some(
    (other) => other.id !== id && other.answer.kind === 'sentinel' && other.answer.myId === own.myId,
  );

/** The configuration file in a sentinel's command, for sentinels that do not respond. */
const pathInCommand = (args: readonly string[] | undefined): string | undefined =>
  args?.find((arg) => arg.startsWith('/') && arg.endsWith('.conf'));

const isSilent = ({ container, answer }: NodeSnapshot): boolean =>
  container?.state === 'running' && answer.kind === 'unreachable' && answer.reason === 'timeout';

/** Measuring takes two seconds, so it is left out if name lookups explain the silence. */
async function processorUse(engine: Engine, node: NodeSnapshot, { connectionTo }: EvidenceRound) {
  const { sentinelStalls } = await connectionTo(node.id);
  return sentinelStalls.isStalling ? undefined : cpuUsage(engine, containerOf(node).id);
}
