import { type PublishedAddress, publishedAt, remoteHostOf } from '../../src/core/model/addresses/addresses';
import { selfPeer } from '../../src/core/model/cluster-facts';
import { formatBytes, formatDuration, shortId } from '../../src/core/model/format';
import { countSlots, formatSlots } from '../../src/core/model/slot-ranges';
import type { NodeAnswer, NodeSnapshot } from '../../src/core/model/snapshot';
import { text } from '../../src/core/model/text';
import { lagBytes, masterOf, nodeAddressOf, replicaEntryOnMaster } from '../../src/core/model/topology';
import { formatNumber, formatTimeOfDay, localizeAll, t } from '../l10n';
import { roleLabel, stateLabel } from '../node-table';
import type { PageScene } from '../state/scene';
import { serverVersion } from '../versions';
import { masterFigures, replicaFigures } from './replication-figures';
import { describeFormerId, shortReplicationId } from './replication-ids';
import { type NodeFact, sentinelFacts } from './sentinel-views';

type DataNodeAnswer = Extract<NodeAnswer, { kind: 'data' }>;

/** Everything known about a node, most frequently needed facts first. */
export function nodeFacts(node: NodeSnapshot, scene: PageScene): readonly NodeFact[] {
  const { answer } = node;
  return [
    { what: t('Role'), value: roleLabel(node, scene), detail: masterDetail(node, scene) },
    { what: t('State'), value: stateLabel(node, scene) },
    ...addressFacts(node, scene),
    ...containerFacts(node),
    ...serverFacts(node),
    ...(answer.kind === 'data' ? [...replicationFacts(node, answer, scene), ...loadFacts(answer)] : []),
    ...clusterFacts(node),
    ...sentinelFacts(node, scene),
  ];
}

function masterDetail(node: NodeSnapshot, { snapshot }: PageScene): string | undefined {
  const master = masterOf(node, snapshot);
  if (master) return t('of {0}', master.name);
  const replication = node.answer.kind === 'data' ? node.answer.replication : undefined;
  return replication?.role === 'replica'
    ? t('of {0}', `${replication.masterHost}:${replication.masterPort}`)
    : undefined;
}

function addressFacts(node: NodeSnapshot, { snapshot }: PageScene): NodeFact[] {
  const { container, port } = node;
  const published = publishedAt(snapshot.engine, container);
  const hostNetworkAddress = container?.networkName === 'host' ? t('port {0} on its host', port) : undefined;
  return [
    ...(container?.machine === undefined ? [] : [{ what: t('Machine'), value: container?.machine }]),
    {
      what: t('Address'),
      value:
        nodeAddressOf(node) ??
        hostNetworkAddress ??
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

function publishedFact(
  { address, onlyOn }: PublishedAddress,
  engine: string,
  machine: string | undefined,
): NodeFact {
  if (onlyOn !== undefined)
    return { what: t('Published as'), value: address, detail: t('(reachable only from {0})', onlyOn) };
  const isHere = (machine ?? remoteHostOf(engine)) === undefined;
  return { what: isHere ? t('On this machine') : t('Published as'), value: address };
}

function containerFacts({ container, pod }: NodeSnapshot): NodeFact[] {
  if (pod)
    return [
      { what: t('Pod'), value: pod.name, detail: t('{0}, restarts: {1}', pod.status, pod.restartCount) },
      { what: t('Container'), value: pod.container, isRare: true },
      { what: t('Machine'), value: pod.machine ?? t('none'), isRare: true },
      { what: t('Image'), value: pod.image, isRare: true },
    ];
  if (!container) return [];
  return [
    { what: t('Container'), value: container.name, detail: shortId(container.id), isRare: true },
    { what: t('Docker status'), value: statusWithoutAge(container.status), isRare: true },
    { what: t('Image'), value: container.image, isRare: true },
  ];
}

/** The engine's status without "3 seconds ago", which would soon be wrong. */
function statusWithoutAge(status: string): string {
  return /^\w+( \(\d+\))?/.exec(status)?.[0] ?? status;
}

function serverFacts(node: NodeSnapshot): NodeFact[] {
  const version = serverVersion(node);
  if (version === undefined || (node.answer.kind !== 'data' && node.answer.kind !== 'sentinel')) return [];
  const { uptimeSeconds } = node.answer.server;
  const uptime = uptimeSeconds === undefined ? undefined : t('up {0}', formatDuration(uptimeSeconds * 1000));
  return [{ what: t('Server'), value: version, detail: uptime, isRare: true }];
}

function replicationFacts(node: NodeSnapshot, { replication }: DataNodeAnswer, scene: PageScene): NodeFact[] {
  const { snapshot } = scene;
  const historyStart = scene.history.of(node.id, 'historyBegan')?.last;
  const since = historyStart && t('since {0}', formatTimeOfDay(historyStart.at));
  const history: NodeFact = {
    what: t('Replication id'),
    value: shortReplicationId(replication.replicationId),
    detail: localizeAll(
      [since, describeFormerId(replication)].flatMap((phrase) => (phrase ? text('{0}', phrase) : [])),
      ', ',
    ),
    isRare: true,
  };
  const offset = { what: t('Offset'), value: formatNumber(replication.offset) };
  if (replication.role === 'master') {
    const capacity = t('out of {0}', formatBytes(replication.backlogSize));
    return [
      offset,
      { what: t('Backlog'), value: describeOfflineTolerance(masterFigures(node, scene)?.maxOfflineSeconds) },
      {
        what: t('Backlog in use'),
        value: formatBytes(replication.backlogHeld),
        detail: capacity,
        isRare: true,
      },
      history,
    ];
  }
  const lag = lagBytes(node, snapshot);
  const masterView = replicaEntryOnMaster(node, snapshot);
  const lastContact =
    replication.lastIoSeconds === undefined
      ? undefined
      : t('last contact {0} s ago', replication.lastIoSeconds);
  return [
    {
      what: t('Link'),
      value: replication.link === 'up' ? t('up') : t('down'),
      detail: lastContact && `(${lastContact})`,
    },
    resyncFact(node, scene),
    offset,
    lag === undefined || !masterView
      ? { what: t('Lag'), value: t('not reported by its master') }
      : {
          what: t('Lag'),
          value: formatBytes(lag),
          detail: t('(acknowledged {0} s ago)', masterView.lagSeconds),
        },
    history,
  ];
}

/** The default of repl-backlog-ttl, in seconds. */
const DEFAULT_BACKLOG_TTL_SECONDS = 3600;

/** How long a replica may be offline and still resume replication without a full copy. */
function describeOfflineTolerance(seconds: number | undefined): string {
  if (seconds === undefined) return t('measuring how long a replica can be offline…');
  return seconds > DEFAULT_BACKLOG_TTL_SECONDS
    ? t('a replica can be offline for an hour without a full sync (with the default repl-backlog-ttl)')
    : t('a replica can be offline for up to {0} without a full sync', formatDuration(seconds * 1000));
}

function resyncFact(node: NodeSnapshot, scene: PageScene): NodeFact {
  const shard = scene.structure.shards.find((one) => one.replicas.includes(node));
  const { resumption } = replicaFigures(node, masterFigures(shard?.master, scene), scene);
  const label =
    resumption === 'partial'
      ? t('partial synchronization')
      : resumption
        ? t('full synchronization')
        : t('unknown');
  return { what: t('If it reconnects now'), value: label, isRare: true };
}

function loadFacts({ server }: DataNodeAnswer): NodeFact[] {
  const used = server.usedMemory === undefined ? t('unknown') : formatBytes(server.usedMemory);
  const limit = server.maxMemory > 0 ? t('out of {0}', formatBytes(server.maxMemory)) : `(${t('no limit')})`;
  return [
    { what: t('Memory'), value: used, detail: limit },
    { what: t('Keys'), value: formatNumber(server.keys) },
    { what: t('Operations'), value: t('{0} per second', formatNumber(server.opsPerSecond)), isRare: true },
    { what: t('Clients'), value: formatNumber(server.connectedClients), isRare: true },
  ];
}

function clusterFacts(node: NodeSnapshot): NodeFact[] {
  const self = selfPeer(node);
  if (!self) return [];
  const slots = self.slots.length === 0 ? t('none') : formatSlots(self.slots, 8);
  const count = self.slots.length === 0 ? undefined : `(${formatNumber(countSlots(self.slots))})`;
  return [
    { what: t('Slots'), value: slots, detail: count },
    { what: t('Config epoch'), value: formatNumber(self.configEpoch), isRare: true },
    { what: t('Node id'), value: self.id.slice(0, 12), isRare: true },
  ];
}
