import { posix } from 'node:path';
import type { Engine } from '../../core/docker/engine';
import { modifiedAt, readPlainFile } from '../../core/docker/files/files';
import { wouldLookupBlock } from '../../core/docker/networks/name-lookups';
import { isAddress } from '../../core/model/addresses/addresses';
import type { LookupEvidence } from '../../core/model/observed/evidence';
import type { NodeSnapshot, SentinelView, TopologySnapshot } from '../../core/model/snapshot';
import { nodeAt, replicationOf, viewsOf } from '../../core/model/topology';
import { hasName, setting } from '../links/ends';
import type { Inspected } from './container-evidence';

interface Examined {
  readonly engine: Engine;
  /** With its other evidence. */
  readonly node: NodeSnapshot;
  readonly inspected: Inspected;
  readonly topology: TopologySnapshot;
}

type MasterHost = Pick<LookupEvidence, 'name' | 'isGuess'>;

/** The hosts that some text gives a sentinel for a master: in `monitor` lines, and in variables such as Bitnami's. */
function hostsIn(content: string, { masterName }: SentinelView): string[] {
  const code = content.replace(/^[ \t]*#.*$/gm, '');
  const lines = [...code.matchAll(/\bmonitor +(\S+) +([\w.:-]+) /g)].filter(
    ([, name = '']) => name === masterName || name.includes('$'),
  );
  const variables = [...code.matchAll(/_(?:MASTER|PRIMARY)_HOST=([\w.:-]+)$/gm)];
  return [...lines.map(([, , host = '']) => host), ...variables.map(([, host = '']) => host)];
}

/** A command names few files, and each takes two requests. */
const MAX_FILES = 4;

/**
 * The hosts that a sentinel was started with, from its command and from the files that this names. The sentinel has
 * rewritten its own file, and one that has changed since it started says nothing about it.
 */
async function givenHosts({ engine, node, inspected }: Examined, view: SentinelView): Promise<string[]> {
  const { Id, Path, Args, Config, State } = inspected;
  const command = [Path, ...Args].join('\n');
  const hosts = hostsIn([command, ...(Config.Env ?? [])].join('\n'), view);
  const named = command
    .split(/[\s;&|<>"']+/)
    .filter((word) => /\.(conf|sh)\b/.test(word))
    .map((word) => posix.resolve(Config.WorkingDir || '/', word));
  const paths = [...new Set(named)].filter((path) => path !== node.evidence?.file?.path);
  for (const path of paths.slice(0, MAX_FILES)) {
    const changedAt = await modifiedAt(engine, Id, path);
    if (changedAt === undefined || changedAt > Date.parse(State.StartedAt)) continue;
    hosts.push(...hostsIn((await readPlainFile(engine, Id, path))?.content.toString('utf8') ?? '', view));
  }
  return [...new Set(hosts)];
}

/** For a sentinel that shows an address, but may have a host name. */
async function hiddenHost(examined: Examined, view: SentinelView): Promise<MasterHost> {
  const master = nodeAt(examined.topology, view.masterIp, view.masterPort);
  const guess = { name: master?.container?.name ?? view.masterName, isGuess: true };
  if (view.configEpoch > 0) {
    // After a failover, the sentinel that led it knows the new master by its `replica-announce-ip`, the others by its IP.
    // So we rule out a hidden host name only if that setting is known to be unset or an IP.
    const announced = master && setting(master, 'replica-announce-ip');
    return master?.evidence?.config && (!announced || isAddress(announced)) ? { name: view.masterIp } : guess;
  }
  const [given, another] = await givenHosts(examined, view);
  if (given === undefined || another !== undefined) return guess;
  return isAddress(given) && given !== view.masterIp ? guess : { name: given };
}

/** What a sentinel, or a replica that the sentinels are to promote, calls its master. */
async function masterHostOf(examined: Examined): Promise<MasterHost | undefined> {
  const { node, topology } = examined;
  const [view] = viewsOf(node);
  if (view)
    return node.evidence?.mayHideHostnames && isAddress(view.masterIp)
      ? hiddenHost(examined, view)
      : { name: view.masterIp };
  const facts = topology.shape === 'sentinel' ? replicationOf(node) : undefined;
  return facts?.role === 'replica' ? { name: facts.masterHost } : undefined;
}

/**
 * What would happen to a sentinel or a replica if its master's name went away. Undefined if it shows an address, and can
 * have nothing else.
 * @param before what was found earlier, which is not tried again for a while
 * @throws Failure
 */
export async function lookupEvidence(
  examined: Examined,
  before: LookupEvidence | undefined,
): Promise<LookupEvidence | undefined> {
  const { engine, node, inspected, topology } = examined;
  const host = await masterHostOf(examined);
  if (host === undefined || host.name === '') return undefined;
  const at = 'at' in node.answer ? node.answer.at : 0;
  if (isAddress(host.name))
    return node.evidence?.mayHideHostnames ? { ...host, at, blocks: undefined } : undefined;
  // The test takes two seconds, and is about a master that still runs.
  if (topology.nodes.some((one) => one.container?.state === 'exited' && hasName(one, host.name)))
    return undefined;
  // The machine may have gone offline or online since.
  if (before?.name === host.name && at - before.at < REPEAT_MS) return { ...before, isGuess: host.isGuess };
  return { ...host, at, blocks: await wouldLookupBlock(engine, inspected.Id, host.name) };
}

const REPEAT_MS = 50_000;
