import {
  findPublishedAddress,
  type PublishedAddress,
  remoteHostOf,
} from '../../src/core/model/addresses/addresses';
import { myselfEntryOf } from '../../src/core/model/cluster-facts';
import { formatBytes, formatDuration, shortId } from '../../src/core/model/format';
import { countSlots, formatSlots } from '../../src/core/model/slot-ranges';
import type { NodeSnapshot, PollResult } from '../../src/core/model/snapshot';
import { text } from '../../src/core/model/text';
import { lagBytes, masterOf, nodeAddressOf, replicaEntryOnMaster } from '../../src/core/model/topology';
import { formatLocalNumber, formatTimeOfDay, localizeAndJoin, t } from '../l10n';
import { nodeRoleLabel, nodeStateLabel } from '../node-table';
import type { RenderContext } from '../state/render-context';
import { serverVersionLabel } from '../versions';
import { connectionUnit } from '../widgets/connection-unit';
import { describePreviousReplicationId, shortReplicationId } from './replication-ids';
import { masterReplicationStats, replicaLagStats } from './replication-stats';
import { type NodeFact, sentinelFacts } from './sentinel-views';

type DataNodePollResult = Extract<PollResult, { kind: 'data' }>;

/** Everything known about a node, most frequently needed facts first. */
export function nodeFacts(node: NodeSnapshot, context: RenderContext): readonly NodeFact[] {
  const { pollResult } = node;
  return [
    { label: t('Role'), value: nodeRoleLabel(node, context), detail: masterDetail(node, context) },
    { label: t('State'), value: nodeStateLabel(node, context) },
    ...addressFacts(node, context),
    ...containerFacts(node),
    ...serverFacts(node),
    ...(pollResult.kind === 'data'
      ? [...replicationFacts(node, pollResult, context), ...loadFacts(pollResult)]
      : []),
    ...clusterFacts(node),
    ...sentinelFacts(node, context),
  ];
}

function masterDetail(node: NodeSnapshot, { snapshot }: RenderContext): string | undefined {
  const master = masterOf(node, snapshot);
  if (master) return t('of {0}', master.name);
  const replication = node.pollResult.kind === 'data' ? node.pollResult.replication : undefined;
  return replication?.role === 'replica'
    ? t('of {0}', `${replication.masterHost}:${replication.masterPort}`)
    : undefined;
}

function addressFacts(node: NodeSnapshot, { snapshot }: RenderContext): NodeFact[] {
  const { container, port } = node;
  const published = findPublishedAddress(snapshot.engineId, container);
  const hostNetworkAddress = container?.networkName === 'host' ? t('port {0} on its host', port) : undefined;
  return [
    ...(container?.machine === undefined ? [] : [{ label: t('Machine'), value: container?.machine }]),
    {
      label: t('Address'),
      value:
        nodeAddressOf(node) ??
        hostNetworkAddress ??
        (!container
          ? t('unknown')
          : container.disconnectedFromNetwork === undefined
            ? t('no address while stopped')
            : t('no address while disconnected')),
    },
    ...(published ? [publishedFact(published, snapshot.engineId, container?.machine)] : []),
    // Engines report published ports only while the container is running.
    ...(!published && container?.state === 'running'
      ? [{ label: t('Published port'), value: t('not published') }]
      : []),
  ];
}

function publishedFact(
  { address, onlyOnMachine: onlyOn }: PublishedAddress,
  engine: string,
  machine: string | undefined,
): NodeFact {
  if (onlyOn !== undefined)
    return { label: t('Published as'), value: address, detail: t('(reachable only from {0})', onlyOn) };
  const isOnThisMachine = (machine ?? remoteHostOf(engine)) === undefined;
  return { label: isOnThisMachine ? t('On this machine') : t('Published as'), value: address };
}

function containerFacts({ container, pod }: NodeSnapshot): NodeFact[] {
  if (pod)
    return [
      { label: t('Pod'), value: pod.name, detail: t('{0}, restarts: {1}', pod.status, pod.restartCount) },
      { label: t('Container'), value: pod.container, isRarelyNeeded: true },
      { label: t('Machine'), value: pod.machine ?? t('none'), isRarelyNeeded: true },
      { label: t('Image'), value: pod.image, isRarelyNeeded: true },
    ];
  if (!container) return [];
  return [
    { label: t('Container'), value: container.name, detail: shortId(container.id), isRarelyNeeded: true },
    { label: t('Docker status'), value: statusWithoutAge(container.status), isRarelyNeeded: true },
    { label: t('Image'), value: container.image, isRarelyNeeded: true },
  ];
}

/** The engine's status without "3 seconds ago", which would soon be wrong. */
function statusWithoutAge(status: string): string {
  return /^\w+( \(\d+\))?/.exec(status)?.[0] ?? status;
}

function serverFacts(node: NodeSnapshot): NodeFact[] {
  const version = serverVersionLabel(node);
  if (version === undefined || (node.pollResult.kind !== 'data' && node.pollResult.kind !== 'sentinel'))
    return [];
  const { uptimeSeconds } = node.pollResult.server;
  const uptime = uptimeSeconds === undefined ? undefined : t('up {0}', formatDuration(uptimeSeconds * 1000));
  return [{ label: t('Server'), value: version, detail: uptime, isRarelyNeeded: true }];
}

function replicationFacts(
  node: NodeSnapshot,
  { replication }: DataNodePollResult,
  context: RenderContext,
): NodeFact[] {
  const { snapshot } = context;
  const historyStart = context.metricsHistory.seriesOf(node.id, 'historyBegan')?.last;
  const sinceLabel = historyStart && t('since {0}', formatTimeOfDay(historyStart.at));
  const replicationIdFact: NodeFact = {
    label: t('Replication id'),
    value: shortReplicationId(replication.replicationId),
    detail: localizeAndJoin(
      [sinceLabel, describePreviousReplicationId(replication)].flatMap((phrase) =>
        phrase ? text('{0}', phrase) : [],
      ),
      ', ',
    ),
    isRarelyNeeded: true,
  };
  const offsetFact = { label: t('Offset'), value: formatLocalNumber(replication.offset) };
  if (replication.role === 'master') {
    const capacity = t('out of {0}', formatBytes(replication.backlogSize));
    return [
      offsetFact,
      {
        label: t('Backlog'),
        value: describeOfflineTolerance(masterReplicationStats(node, context)?.maxOfflineSeconds),
      },
      {
        label: t('Backlog in use'),
        value: formatBytes(replication.backlogUsedBytes),
        detail: capacity,
        isRarelyNeeded: true,
      },
      replicationIdFact,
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
      label: t('Link'),
      value: replication.linkStatus === 'up' ? t('up') : t('down'),
      detail: lastContact && `(${lastContact})`,
    },
    resyncFact(node, context),
    offsetFact,
    lag === undefined || !masterView
      ? { label: t('Lag'), value: t('not reported by its master') }
      : {
          label: t('Lag'),
          value: formatBytes(lag),
          detail: t('(acknowledged {0} s ago)', masterView.lagSeconds),
        },
    replicationIdFact,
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

function resyncFact(node: NodeSnapshot, context: RenderContext): NodeFact {
  const shard = context.structure.shards.find((one) => one.replicas.includes(node));
  const { predictedResync } = replicaLagStats(node, masterReplicationStats(shard?.master, context), context);
  const label =
    predictedResync === 'partial'
      ? t('partial synchronization')
      : predictedResync
        ? t('full synchronization')
        : t('unknown');
  return { label: t('If it reconnects now'), value: label, isRarelyNeeded: true };
}

function loadFacts({ server }: DataNodePollResult): NodeFact[] {
  const usedMemoryLabel = server.usedMemory === undefined ? t('unknown') : formatBytes(server.usedMemory);
  const limit = server.maxMemory > 0 ? t('out of {0}', formatBytes(server.maxMemory)) : `(${t('no limit')})`;
  return [
    { label: t('Memory'), value: usedMemoryLabel, detail: limit },
    { label: t('Keys'), value: formatLocalNumber(server.keyCount) },
    {
      label: t('Operations'),
      value: t('{0} per second', formatLocalNumber(server.opsPerSecond)),
      isRarelyNeeded: true,
    },
    {
      label: t('Your programs'),
      value: formatLocalNumber(server.connectedClients),
      detail: connectionUnit(server.connectedClients),
      isRarelyNeeded: true,
    },
  ];
}

function clusterFacts(node: NodeSnapshot): NodeFact[] {
  const self = myselfEntryOf(node);
  if (!self) return [];
  const slots = self.slots.length === 0 ? t('none') : formatSlots(self.slots, 8);
  const count = self.slots.length === 0 ? undefined : `(${formatLocalNumber(countSlots(self.slots))})`;
  return [
    { label: t('Slots'), value: slots, detail: count },
    { label: t('Config epoch'), value: formatLocalNumber(self.configEpoch), isRarelyNeeded: true },
    { label: t('Node id'), value: self.id.slice(0, 12), isRarelyNeeded: true },
  ];
}
