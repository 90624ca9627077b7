import { posix } from 'node:path';
import type { Engine } from '../../core/docker/engine';
import { readFileModifiedTime, readRegularFile } from '../../core/docker/files/files';
import { wouldStoppedHostLookupBlock } from '../../core/docker/networks/name-lookups';
import { isIpAddress } from '../../core/model/addresses/addresses';
import type { MasterDnsLookupEvidence } from '../../core/model/observed/evidence/engine';
import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../core/model/snapshot';
import { findNodeAt, replicationOf, sentinelViewsOf } from '../../core/model/topology';
import { isNodeHostname, settingValueOf } from '../links/link-ends';
import type { InspectedContainer } from './mounts';

interface DnsLookupContext {
  readonly engine: Engine;
  /** With its other evidence. */
  readonly node: NodeSnapshot;
  readonly inspected: InspectedContainer;
  readonly topology: TopologySnapshot;
}

type MasterHost = Pick<MasterDnsLookupEvidence, 'name' | 'isGuess'>;

/** The hosts that some text gives a sentinel for a master: in `monitor` lines, and in variables such as Bitnami's. */
function masterHostsIn(content: string, { masterName }: SentinelView): string[] {
  const uncommentedText = content.replace(/^[ \t]*#.*$/gm, '');
  const monitorLines = [...uncommentedText.matchAll(/\bmonitor +(\S+) +([\w.:-]+) /g)].filter(
    ([, name = '']) => name === masterName || name.includes('$'),
  );
  const variables = [...uncommentedText.matchAll(/_(?:MASTER|PRIMARY)_HOST=([\w.:-]+)$/gm)];
  return [...monitorLines.map(([, , host = '']) => host), ...variables.map(([, host = '']) => host)];
}

/** A command names few files, and each takes two requests. */
const MAX_FILES_TO_READ = 4;

/**
 * The master hosts that a sentinel was started with, from its command and from the files that the command names. The
 * sentinel's own file is skipped, because the sentinel has rewritten it. So is any file that has changed since the
 * start.
 */
async function readConfiguredMasterHosts(
  { engine, node, inspected }: DnsLookupContext,
  view: SentinelView,
): Promise<string[]> {
  const { Id, Path, Args, Config, State } = inspected;
  const command = [Path, ...Args].join('\n');
  const hosts = masterHostsIn([command, ...(Config.Env ?? [])].join('\n'), view);
  const namedPaths = command
    .split(/[\s;&|<>"']+/)
    .filter((arg) => /\.(conf|sh)\b/.test(arg))
    .map((arg) => posix.resolve(Config.WorkingDir || '/', arg));
  const paths = [...new Set(namedPaths)].filter((path) => path !== node.evidence?.sentinelConfigFile?.path);
  for (const path of paths.slice(0, MAX_FILES_TO_READ)) {
    const changedAt = await readFileModifiedTime(engine, Id, path);
    if (changedAt === undefined || changedAt > Date.parse(State.StartedAt)) continue;
    hosts.push(
      ...masterHostsIn((await readRegularFile(engine, Id, path))?.content.toString('utf8') ?? '', view),
    );
  }
  return [...new Set(hosts)];
}

/** Finds the master's host for a sentinel that shows an IP address, but may have a host name. */
async function findHiddenMasterHost(context: DnsLookupContext, view: SentinelView): Promise<MasterHost> {
  const master = findNodeAt(context.topology, view.masterIp, view.masterPort);
  const guess = { name: master?.container?.name ?? view.masterName, isGuess: true };
  if (view.configEpoch > 0) {
    // After a failover, the sentinel that led it knows the new master by its `replica-announce-ip`, the others by its IP.
    // So we rule out a hidden host name only if that setting is known to be unset or an IP.
    const announcedHost = master && settingValueOf(master, 'replica-announce-ip');
    return master?.evidence?.config && (!announcedHost || isIpAddress(announcedHost))
      ? { name: view.masterIp }
      : guess;
  }
  const [configuredHost, secondHost] = await readConfiguredMasterHosts(context, view);
  if (configuredHost === undefined || secondHost !== undefined) return guess;
  return isIpAddress(configuredHost) && configuredHost !== view.masterIp ? guess : { name: configuredHost };
}

/** The host by which a sentinel, or a replica that the sentinels are to promote, knows its master. */
async function findMasterHost(context: DnsLookupContext): Promise<MasterHost | undefined> {
  const { node, topology } = context;
  const [view] = sentinelViewsOf(node);
  if (view)
    return node.evidence?.mayHideHostnames && isIpAddress(view.masterIp)
      ? findHiddenMasterHost(context, view)
      : { name: view.masterIp };
  const replication = topology.shape === 'sentinel' ? replicationOf(node) : undefined;
  return replication?.role === 'replica' ? { name: replication.masterHost } : undefined;
}

/**
 * Tests what would happen to a sentinel or a replica if its master's name stopped resolving. Undefined if the node
 * shows an IP address and cannot have a hidden host name.
 * @param previous the last result, which is reused for a while
 * @throws Failure
 */
export async function readMasterDnsLookupEvidence(
  context: DnsLookupContext,
  previous: MasterDnsLookupEvidence | undefined,
): Promise<MasterDnsLookupEvidence | undefined> {
  const { engine, node, inspected, topology } = context;
  const host = await findMasterHost(context);
  if (host === undefined || host.name === '') return undefined;
  const answeredAt = 'at' in node.pollResult ? node.pollResult.at : 0;
  if (isIpAddress(host.name))
    return node.evidence?.mayHideHostnames ? { ...host, at: answeredAt, wouldBlock: undefined } : undefined;
  // The test takes two seconds, and is about a master that still runs.
  if (topology.nodes.some((one) => one.container?.state === 'exited' && isNodeHostname(one, host.name)))
    return undefined;
  // The machine may have gone offline or online since.
  if (previous?.name === host.name && answeredAt - previous.at < MAX_LOOKUP_AGE_MS)
    return { ...previous, isGuess: host.isGuess };
  return {
    ...host,
    at: answeredAt,
    wouldBlock: await wouldStoppedHostLookupBlock(engine, inspected.Id, host.name),
  };
}

const MAX_LOOKUP_AGE_MS = 50_000;
