import { machineOf, type Published, publishedAt } from '../../src/core/model/addresses/addresses';
import { selfPeer } from '../../src/core/model/cluster-facts';
import { formatBytes, formatDuration, shortId } from '../../src/core/model/format';
import { countSlots, formatSlots } from '../../src/core/model/slot-ranges';
import type { Answer, NodeSnapshot } from '../../src/core/model/snapshot';
import { text } from '../../src/core/model/text';
import { addressOf, lagBytes, masterOf, seenByMaster } from '../../src/core/model/topology';
import { clock, localizeAll, number, t } from '../l10n';
import { roleWord, stateWords } from '../node-table';
import type { Scene } from '../state/scene';
import { serverVersion } from '../versions';
import { formerWords, shortReplicationId } from './history-words';
import { masterFigures, replicaFigures } from './replication-figures';
import { type Fact, sentinelFacts } from './sentinel-views';

type Data = Extract<Answer, { kind: 'data' }>;

/** Everything known about a node, most frequently needed facts first. */
export function nodeFacts(node: NodeSnapshot, scene: Scene): readonly Fact[] {
  const { answer } = node;
  return [
    { what: t('Role'), value: roleWord(node, scene), detail: ofMaster(node, scene) },
    { what: t('State'), value: stateWords(node, scene) },
    ...addresses(node, scene),
    ...container(node),
    ...server(node),
    ...(answer.kind === 'data' ? [...replication(node, answer, scene), ...load(answer)] : []),
    ...clusterFacts(node),
    ...sentinelFacts(node, scene),
  ];
}

function ofMaster(node: NodeSnapshot, { snapshot }: Scene): string | undefined {
  const master = masterOf(node, snapshot);
  if (master) return t('of {0}', master.name);
  const r = node.answer.kind === 'data' ? node.answer.replication : undefined;
  return r?.role === 'replica' ? t('of {0}', `${r.masterHost}:${r.masterPort}`) : undefined;
}

function addresses(node: NodeSnapshot, { snapshot }: Scene): Fact[] {
  const { container, port } = node;
  const published = publishedAt(snapshot.engine, container);
  const inHost = container?.networkName === 'host' ? t('port {0} on its host', port) : undefined;
  return [
    ...(container?.machine === undefined ? [] : [{ what: t('Machine'), value: container?.machine }]),
    {
      what: t('Address'),
      value:
        addressOf(node) ??
        inHost ??
        (!container
          ? t('unknown')
          : container.cutOffFrom === undefined
            ? t('no address while stopped')
            : t('no address while disconnected')),
    },
    ...(published ? [publishedFact(published, snapshot.engine, container?.machine)] : []),
    // Engines report published ports only while the container is running.
    ...(!published && container?.state === 'running'
      ? [{ what: t('Published port'), value: t('not published') }]
      : []),
  ];
}

function publishedFact({ address, onlyOn }: Published, engine: string, machine: string | undefined): Fact {
  if (onlyOn !== undefined)
    return { what: t('Published as'), value: address, detail: t('(reachable only from {0})', onlyOn) };
  const isHere = (machine ?? machineOf(engine)) === undefined;
  return { what: isHere ? t('On this machine') : t('Published as'), value: address };
}

function container({ container, pod }: NodeSnapshot): Fact[] {
  if (pod)
    return [
      { what: t('Pod'), value: pod.name, detail: t('{0}, restarts: {1}', pod.status, pod.restartCount) },
      { what: t('Container'), value: pod.container, seldom: true },
      { what: t('Machine'), value: pod.machine ?? t('none'), seldom: true },
      { what: t('Image'), value: pod.image, seldom: true },
    ];
  if (!container) return [];
  return [
    { what: t('Container'), value: container.name, detail: shortId(container.id), seldom: true },
    { what: t('Docker status'), value: timeless(container.status), seldom: true },
    { what: t('Image'), value: container.image, seldom: true },
  ];
}

/** The engine's status without "3 seconds ago", which would soon be wrong. */
function timeless(status: string): string {
  return /^\w+( \(\d+\))?/.exec(status)?.[0] ?? status;
}

function server(node: NodeSnapshot): Fact[] {
  const version = serverVersion(node);
  if (version === undefined || (node.answer.kind !== 'data' && node.answer.kind !== 'sentinel')) return [];
  const { uptimeSeconds } = node.answer.server;
  const up = uptimeSeconds === undefined ? undefined : t('up {0}', formatDuration(uptimeSeconds * 1000));
  return [{ what: t('Server'), value: version, detail: up, seldom: true }];
}

function replication(node: NodeSnapshot, { replication: r }: Data, scene: Scene): Fact[] {
  const { snapshot } = scene;
  const began = scene.history.of(node.id, 'historyBegan')?.last;
  const since = began && t('since {0}', clock(began.at));
  const history: Fact = {
    what: t('Replication id'),
    value: shortReplicationId(r.replicationId),
    detail: localizeAll(
      [since, formerWords(r)].flatMap((words) => (words ? text('{0}', words) : [])),
      ', ',
    ),
    seldom: true,
  };
  const offset = { what: t('Offset'), value: number(r.offset) };
  if (r.role === 'master') {
    const of = t('out of {0}', formatBytes(r.backlogSize));
    return [
      offset,
      { what: t('Backlog'), value: reachWords(masterFigures(node, scene)?.reach) },
      { what: t('Backlog in use'), value: formatBytes(r.backlogHeld), detail: of, seldom: true },
      history,
    ];
  }
  const lag = lagBytes(node, snapshot);
  const seen = seenByMaster(node, snapshot);
  const heard = r.lastIoSeconds === undefined ? undefined : t('last contact {0} s ago', r.lastIoSeconds);
  return [
    { what: t('Link'), value: r.link === 'up' ? t('up') : t('down'), detail: heard && `(${heard})` },
    resumes(node, scene),
    offset,
    lag === undefined || !seen
      ? { what: t('Lag'), value: t('not reported by its master') }
      : { what: t('Lag'), value: formatBytes(lag), detail: t('(acknowledged {0} s ago)', seen.lagSeconds) },
    history,
  ];
}

/** s */
const USUAL_BACKLOG_TTL = 3600;

/** How long a replica may be offline and still resume replication without a full copy. */
function reachWords(seconds: number | undefined): string {
  if (seconds === undefined) return t('measuring how long a replica can be offline…');
  return seconds > USUAL_BACKLOG_TTL
    ? t('a replica can be offline for an hour without a full sync (with the default repl-backlog-ttl)')
    : t('a replica can be offline for up to {0} without a full sync', formatDuration(seconds * 1000));
}

function resumes(node: NodeSnapshot, scene: Scene): Fact {
  const shard = scene.structure.shards.find((one) => one.replicas.includes(node));
  const { resumes } = replicaFigures(node, masterFigures(shard?.master, scene), scene);
  const words =
    resumes === 'partial' ? t('partial synchronization') : resumes ? t('full synchronization') : t('unknown');
  return { what: t('If it reconnects now'), value: words, seldom: true };
}

function load({ server: s }: Data): Fact[] {
  const used = s.usedMemory === undefined ? t('unknown') : formatBytes(s.usedMemory);
  const limit = s.maxMemory > 0 ? t('out of {0}', formatBytes(s.maxMemory)) : `(${t('no limit')})`;
  return [
    { what: t('Memory'), value: used, detail: limit },
    { what: t('Keys'), value: number(s.keys) },
    { what: t('Operations'), value: t('{0} per second', number(s.opsPerSecond)), seldom: true },
    { what: t('Clients'), value: number(s.connectedClients), seldom: true },
  ];
}

function clusterFacts(node: NodeSnapshot): Fact[] {
  const self = selfPeer(node);
  if (!self) return [];
  const slots = self.slots.length === 0 ? t('none') : formatSlots(self.slots, 8);
  const count = self.slots.length === 0 ? undefined : `(${number(countSlots(self.slots))})`;
  return [
    { what: t('Slots'), value: slots, detail: count },
    { what: t('Config epoch'), value: number(self.configEpoch), seldom: true },
    { what: t('Node id'), value: self.id.slice(0, 12), seldom: true },
  ];
}
