import { BUILT_IN } from '../../core/docker/connection/endpoint';
import { cpuUsage, inspectContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { readFile } from '../../core/docker/files/files';
import { maskedEntries } from '../../core/known-passwords';
import { ownSlots, selfPeer } from '../../core/model/cluster-facts';
import { directivesIn } from '../../core/model/config/directives';
import { CA_CERTIFICATE, DATA_DIR } from '../../core/model/config/node-paths';
import { holdsIn } from '../../core/model/copies/take-down-record';
import { errorMessage } from '../../core/model/failure';
import {
  type ClientEvidence,
  type NodeEvidence,
  type Settings,
  type StrandedKeys,
  settingsIn,
} from '../../core/model/observed/evidence';
import { readSentinelFile } from '../../core/model/parse/sentinel';
import { startsWithIn } from '../../core/model/rules/owners-choice';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { containerOf, masterOf, observedRole, replicationOf, serversBeside } from '../../core/model/topology';
import { leftContainerOf } from '../../core/monitor/listing/left-containers';
import { passwordFingerprint } from '../../core/redis/queries/query-access';
import { type TlsFilePaths, tlsWords } from '../../core/startup/configuration';
import { readStartup, type Startup } from '../../core/startup/read-startup';
import { areNeighbors } from '../discovery/grouping/compose';
import { timesOut } from '../findings/containers/containers';
import { foreignSentinels } from '../findings/sentinel/foreign-sentinels';
import { createsOnlyMasters } from '../repair/plans/create-cluster';
import {
  certificateEvidence,
  containerEvidence,
  type Inspected,
  modulesEvidence,
  otherServer,
  portsSearchMisses,
  serversNear,
  unreadConfig,
} from './container-evidence';
import type { EvidenceRound } from './evidence-round';
import { hasNoLink, logEvidence, needsLog, readLogFile, readOutput } from './log-evidence';
import { lookupEvidence } from './lookup-evidence';
import { probeWrites, risenErrors, serverEvidence, strandedKeysOf } from './server-evidence';

/** How the user reaches a node from a shell, as we do. @throws Failure */
export async function clientEvidence(
  node: NodeSnapshot,
  settings: Settings | undefined,
  { engine, targetTo, certified }: EvidenceRound,
): Promise<ClientEvidence> {
  const target = targetTo(node.id);
  const login = await target?.login?.();
  const known = { user: login?.user, needsPassword: login !== undefined };
  if (!engine) {
    const { passwordInPod, clientOptions: options = [] } = target ?? {};
    const inPod = passwordInPod ? { needsPassword: false, passwordInPod } : {};
    return { ...known, ...inPod, docker: undefined, options };
  }
  const container = containerOf(node);
  let tls: Pick<TlsFilePaths, 'authority' | 'own'> | undefined;
  if (certified) tls = { authority: `${DATA_DIR}/${CA_CERTIFICATE}`, own: undefined };
  else if (node.tls) tls = (await readStartup(engine, container.id)).tls?.files;
  return {
    ...known,
    docker: dockerCommand(engine, container.machine),
    engineOptions: engineOptions(engine),
    options: [
      ...hostOption(settings?.bind),
      '-p',
      String(node.port),
      ...(login?.user === undefined ? [] : ['--user', login.user]),
      ...(tls ? tlsWords(tls) : []),
    ],
  };
}

/** The client connects to 127.0.0.1 by default, where a server may not listen. */
function hostOption(bind = ''): string[] {
  const hosts = bind.split(' ').map((host) => host.replace(/^-/, ''));
  const isLocal = hosts.some((host) => ['', '*', '0.0.0.0', '127.0.0.1', 'localhost'].includes(host));
  return isLocal ? [] : ['-h', hosts[0] === '::*' ? '::1' : (hosts[0] ?? '')];
}

/** Names the engine unless `docker` chooses the same by itself. */
function dockerCommand(engine: Engine, machine: string | undefined): string[] {
  const member =
    machine === undefined
      ? engine
      : engine.members[engine.machineFacts.findIndex(({ name }) => name === machine)];
  const { source, host, name, tls } = (member ?? engine).endpoint;
  if (source !== 'setting' && source !== 'built-in' && machine === undefined) return ['docker'];
  // `docker -H` would lack the TLS certificates, which are stored with the Docker context.
  return tls && name !== host ? ['docker', '--context', name] : ['docker', '-H', host];
}

function engineOptions({ endpoint: { source, name } }: Engine): string[] {
  return source === BUILT_IN ? ['--engine', BUILT_IN] : source === 'setting' ? ['--engine', name] : [];
}

const UNKNOWN: StrandedKeys = { kind: 'unknown' };

/** Makes a failed question leave out its own piece of evidence, and no other. */
function tryingFor(node: NodeSnapshot, round: EvidenceRound) {
  return async <T>(what: string, asking: () => Promise<T>): Promise<T | undefined> => {
    try {
      return await asking();
    } catch (error) {
      round.log.debug(`evidence of ${node.name}, ${what}: ${errorMessage(error)}`);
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
  before: NodeEvidence | undefined,
  round: EvidenceRound,
): Promise<NodeEvidence> {
  const trying = tryingFor(node, round);
  const { engine, topology } = round;
  const isMaster = observedRole(node) === 'master';
  const askStartup = (from: Engine) => trying('startup', () => readStartup(from, containerOf(node).id));
  // Reading a container's files is the slowest part, so it begins at once if it is certain to be needed.
  const startupOfMaster = engine && isMaster ? askStartup(engine) : undefined;
  const [inspected, server, writesPaused, strandedKeys] = await Promise.all([
    engine && trying('container', () => inspectContainer(engine, containerOf(node).id)),
    trying('server', () => serverEvidence(node, before, round)),
    isMaster ? trying('pause', () => probeWrites(node, round)) : undefined,
    isMaster && selfPeer(node)
      ? trying('keys', () => strandedKeysOf(node, before, round)).then((found) => found ?? UNKNOWN)
      : undefined,
  ]);
  const client = await trying('client', () => clientEvidence(node, server?.evidence.settings, round));
  const newErrors = risenErrors(server?.evidence.errors, before?.errors);
  if (!engine) {
    const told = { at: round.now(), ...server?.evidence, newErrors, writesPaused, strandedKeys, client };
    return { ...told, ...(await podLogEvidence({ ...node, evidence: told }, round)) };
  }
  const hasSettings = server?.evidence.settings !== undefined || Boolean(server?.configFile);
  const isFirstProcess = 'server' in node.answer && node.answer.server.processId === 1;
  const startup =
    isMaster ||
    hasNoLink(node) ||
    !hasSettings ||
    !isFirstProcess ||
    sharesSentinelId(node, topology) ||
    mayBeByChoice(node, server?.evidence.settings, topology)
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
    isStartedByHand: startup && !isFirstProcess && !startsNode(startup, node),
    getsIdAtStart: startup?.getsIdAtStart,
    followsAtStart: isMaster ? startup?.follows : undefined,
    persistenceAtStart: isMaster ? startup?.persistence : undefined,
    container: inspected && containerEvidence(inspected, round, node.port),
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
    coreShare: timesOut(node)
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
    isMeantAsMaster: isMeantAsMaster(node, round),
    left: leftContainerOf(node, basics, round.rows),
    hold: holdsIn(round.records).find((hold) => hold.node === node.id),
    isPausedByUs: round.pauses.some(({ sentinels }) => sentinels.includes(node.container?.id ?? '')),
    foreignSentinels: node.answer.kind === 'sentinel' ? foreignSentinels(node, otherNodes(round)) : [],
    lookup:
      inspected &&
      (await trying('lookup', () =>
        lookupEvidence({ engine, node: { ...node, evidence: basics }, inspected, topology }, before?.lookup),
      )),
  };
  return { ...evidence, ...(await containerLogEvidence(engine, { ...node, evidence }, inspected, round)) };
}

async function podLogEvidence(node: NodeSnapshot, round: EvidenceRound): Promise<Partial<NodeEvidence>> {
  const { outputOf } = round;
  const hasNoOutput = node.pod?.state === 'waiting' && !node.pod.waitsFor;
  if (!outputOf || !node.pod || hasNoOutput || !needsLog(node, round.topology)) return {};
  const output = await tryingFor(node, round)('log', () => outputOf(node.id));
  return output === undefined ? { isLogUnreadable: true } : logEvidence(node, maskedEntries(output), []);
}

async function containerLogEvidence(
  engine: Engine,
  node: NodeSnapshot,
  inspected: Inspected | undefined,
  round: EvidenceRound,
): Promise<Partial<NodeEvidence>> {
  if (!needsLog(node, round.topology)) return {};
  // If the engine could not start the container, the log is from an earlier run.
  const [startError] = maskedEntries(inspected?.State.Running ? '' : (inspected?.State.Error ?? ''));
  if (startError) return { fatalLine: startError.message };
  const trying = tryingFor(node, round);
  const [output, file = []] = await Promise.all([
    trying('log', () => readOutput(engine, node)),
    trying('log file', () => readLogFile(engine, node, inspected?.Config.WorkingDir ?? '')),
  ]);
  return output ? logEvidence(node, output, file) : { isLogUnreadable: true };
}

/** A sentinel that monitors several masters is a node of several topologies. */
const otherNodes = ({ allNodes, topology }: EvidenceRound): NodeSnapshot[] =>
  allNodes.filter(
    ({ container, port }) =>
      !topology.nodes.some((own) => own.container?.id === container?.id && own.port === port),
  );

/** Measuring takes two seconds, so it is left out if name lookups explain the silence. */
async function processorUse(engine: Engine, node: NodeSnapshot, { connectionTo }: EvidenceRound) {
  const { sentinelStalls } = await connectionTo(node.id);
  return sentinelStalls.isStalling ? undefined : cpuUsage(engine, containerOf(node).id);
}

const startsNode = (
  { isServer, several, expectedPort, otherPort }: Startup,
  { port }: NodeSnapshot,
): boolean => isServer && (several || port === expectedPort || port === otherPort);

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

/** Whether a replica has a setting about which a finding asks who made it. Reading that for every replica would be slow. */
function mayBeByChoice(
  node: NodeSnapshot,
  settings: Settings | undefined,
  topology: TopologySnapshot,
): boolean {
  const facts = replicationOf(node);
  if (topology.origin !== 'discovered' || facts?.role !== 'replica') return false;
  const above = masterOf(node, topology);
  return (
    !facts.readOnly ||
    settings?.['cluster-replica-no-failover'] === 'yes' ||
    (above !== undefined && observedRole(above) === 'replica')
  );
}

/** Whether a container beside a cluster node without slots creates the cluster without replicas. */
function isMeantAsMaster(node: NodeSnapshot, { topology, rows }: EvidenceRound): boolean | undefined {
  if (topology.origin !== 'discovered' || !selfPeer(node) || ownSlots(node).length > 0) return undefined;
  const own = rows.find(({ facts }) => facts.id === node.container?.id);
  return rows.some(
    (row) =>
      own !== undefined &&
      (row === own || areNeighbors(own, row)) &&
      createsOnlyMasters(row.command, topology.nodes.length),
  );
}
