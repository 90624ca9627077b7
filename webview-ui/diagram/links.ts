import { peerReportOn } from '../../src/core/model/poll-results/peer-reports';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { masterOf, type Shard, shardMasterOf } from '../../src/core/model/topology';
import { el, type VNode } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';
import { isShownAsDown } from './node-icons';

/** Duration of the dashes' animation, s: the more bytes, the faster, up to what the eye can follow. */
const dashAnimationSeconds = (bytesPerSecond: number): number =>
  Math.max(0.5, 2.4 - Math.log10(bytesPerSecond + 1) * 0.4);

/**
 * Bytes per second below which nothing but the servers themselves writes: an idle master sends a PING of 14 bytes, and
 * passes on what each sentinel publishes every 2 s, 134 bytes with short addresses (measured on Redis 7.0.15).
 */
const idleReplicationBytesPerSecond = (sentinelCount: number): number => 15 + 200 * sentinelCount;

/**
 * The node from which a replica receives data right now. For a replica that was not queried, its peers' reports are
 * used.
 */
function replicationSourceOf(
  node: NodeSnapshot,
  shards: readonly Shard[],
  { snapshot }: RenderContext,
): NodeSnapshot | undefined {
  const peerReport = peerReportOn(node, snapshot);
  const shard = shards.find(({ replicas }) => replicas.includes(node));
  if (shard && peerReport?.role === 'replica' && peerReport.isUp && peerReport.isMasterLinkUp !== false)
    return shardMasterOf(shard, snapshot);
  const replication = node.pollResult.kind === 'data' ? node.pollResult.replication : undefined;
  const isLinked =
    replication?.role === 'replica' && (replication.linkStatus === 'up' || replication.syncInProgress);
  const source = isLinked ? masterOf(node, snapshot) : undefined;
  // The link to a master that is gone may look intact for some seconds.
  return source && !isShownAsDown(source, snapshot) ? source : undefined;
}

/**
 * An arrow to each replica from its source. Arrows run beside the cards, so they pass through no other node.
 * @param indents the cards from top to bottom, each with its indentation
 */
export function replicationArrows(
  indents: ReadonlyMap<NodeSnapshot, number>,
  shards: readonly Shard[],
  context: RenderContext,
): VNode[] {
  const rows = [...indents.keys()];
  const arrows = rows.flatMap((node, to) => {
    const source = replicationSourceOf(node, shards, context);
    const from = source ? rows.indexOf(source) : -1;
    return source && from >= 0 && from !== to ? { node, source, from, to } : [];
  });
  const sourcesByLane = [...new Set(arrows.map(({ source }) => source))];
  return arrows.map(({ node, source, from, to }) => {
    const rate = context.metricsHistory.seriesOf(source.id, 'bytesPerSecond')?.last?.value ?? 0;
    const isLongest = !arrows.some((other) => other.from === from && (other.to - to) * (to - from) > 0);
    return el(
      'i',
      {
        key: node.id,
        class: to < from ? 'flow up' : 'flow',
        css: {
          'grid-row': `${Math.min(from, to) + 1} / ${Math.max(from, to) + 1}`,
          '--indent': `${indents.get(node)}`,
          '--lane': `${sourcesByLane.indexOf(source)}`,
        },
      },
      // Moving dashes make the browser draw 60 frames a second; they do so only while clients write.
      isLongest &&
        rate > idleReplicationBytesPerSecond(context.structure.sentinels.length) &&
        el('i', { class: 'dashes', css: { '--pace': `${dashAnimationSeconds(rate).toFixed(1)}s` } }),
    );
  });
}
