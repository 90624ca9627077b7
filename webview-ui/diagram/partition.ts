import { partitionSideNameList } from '../../src/core/model/health/describe-split';
import {
  describeUncoveredSlots,
  type ObservedPartition,
  type PartitionSide,
  successorAcrossPartition,
} from '../../src/core/model/health/sides';
import { isMajority } from '../../src/core/model/sizes';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { type Shard, shardNodesOf } from '../../src/core/model/topology';
import { describeWriteCount } from '../../src/core/model/write-count';
import { localize, t } from '../l10n';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import { shardColorClass, shardColorIndexes } from '../slots/colors';
import type { RenderContext } from '../state/render-context';
import { actionLabel } from '../widgets/action-labels';
import { textButton } from '../widgets/controls';
import { withUnbreakableNames } from '../widgets/unbreakable-names';
import { nodeCard } from './node-card';
import { shardNodeCards } from './shard';
import { shardTiles } from './tiles';

/** A side with more shards than this shows them as tiles. */
const MAX_SHARDS = 6;

/** The two sides of a partition, each with what it believes and its nodes, and the line between them. */
export function partitionDiagram(partition: ObservedPartition, context: RenderContext): VNode {
  const [cutOffSide, otherSide] = partition.sides;
  return el(
    'div',
    { key: 'partition', class: 'partition' },
    sidePane('cut-off', t('Cut off'), cutOffSide, partition, context),
    el('p', { class: 'cut-line' }, t('Only clients can cross this line')),
    sidePane('rest', t('The other nodes'), otherSide, partition, context),
  );
}

function sidePane(
  key: string,
  title: string,
  partitionSide: PartitionSide,
  partition: ObservedPartition,
  context: RenderContext,
): VNode {
  const { snapshot, structure } = context;
  const isOnSide = (node: NodeSnapshot | undefined): boolean =>
    partitionSide.nodes.some((one) => one === node);
  const tints = shardColorIndexes(structure.shards, partition);
  const shards = structure.shards
    .map((shard, i): Shard & { readonly tint: string } => ({
      key: shard.key,
      master: isOnSide(shard.master) ? shard.master : undefined,
      replicas: shard.replicas.filter(isOnSide),
      tint: shardColorClass(snapshot.shape === 'cluster' ? (tints[i] ?? i) : 0),
    }))
    .filter((shard) => shardNodesOf(shard).length > 0);
  // A master on the other side is not down.
  const isBroken = (part: Shard): boolean =>
    structure.shards.some((whole) => whole.key === part.key && context.isShardBroken(whole));
  const sentinels = structure.sentinels.filter(isOnSide);
  return el(
    'div',
    { key, class: 'side', role: 'group', 'aria-labelledby': `side-${key}` },
    el(
      'div',
      { class: 'beliefs' },
      el('h3', { id: `side-${key}` }, title),
      sideViewList(partitionSide, partition, context),
    ),
    el(
      'div',
      { class: `members of-${snapshot.shape}` },
      ...(shards.length > MAX_SHARDS
        ? [shardTiles({ ...context, structure: { shards, sentinels }, isShardBroken: isBroken })]
        : shards.map((shard) =>
            el(
              'div',
              { key: shard.key, class: `shard ${shard.tint}${shard.master ? '' : ' masterless'}` },
              shardNodeCards([shard], context),
            ),
          )),
      ...partitionSide.nodes.map((node) => unreplicatedWritesNote(node, partition, context)),
      sentinels.length > 0 &&
        el(
          'ul',
          { key: 'sentinels', class: 'watchmen o0', 'aria-label': t('Sentinels') },
          ...sentinels.map((node) => nodeCard(node, context)),
        ),
    ),
  );
}

const namesOf = (nodes: readonly NodeSnapshot[]): string =>
  localize(partitionSideNameList(nodes)) || t('none');

function sideViewList(
  partitionSide: PartitionSide,
  { rivalMasters }: ObservedPartition,
  { snapshot }: RenderContext,
): VNode {
  const { masters, nodesSeenAsDown: down, voterCounts: votes } = partitionSide;
  const uncovered = describeUncoveredSlots(partitionSide);
  const isCluster = snapshot.shape === 'cluster';
  const row = (label: string, value: string, className?: string): VNodeChild[] => [
    el('dt', {}, label),
    el('dd', { class: className }, ...withUnbreakableNames(value)),
  ];
  // Of many masters, those matter about which the sides disagree.
  const disputedMasters = rivalMasters.flatMap((pair) => pair.masters);
  const orderedMasters = masters.toSorted(
    (a, b) => Number(disputedMasters.includes(b)) - Number(disputedMasters.includes(a)),
  );
  // After a failover, the sides of a cluster know different masters, so their counts do not add up.
  const votesLabel =
    votes &&
    (isCluster
      ? t('{0} of {1} known masters', votes.here, votes.all)
      : t('{0} of {1} sentinels', votes.here, votes.all));
  return el(
    'dl',
    {},
    ...row(isCluster ? t('Masters') : t('Master'), namesOf(orderedMasters), 'believed'),
    // Nodes report silence only after a timeout, and a master later forgets its silent replicas, so "none" would be false.
    ...row(t('No reply from'), down.length > 0 ? namesOf(down) : t('none reported')),
    ...(votesLabel
      ? row(
          isCluster ? t('Reaches') : t('Votes'),
          isMajority(votes.here, votes.all)
            ? t('a majority ({0})', votesLabel)
            : t('no majority ({0})', votesLabel),
        )
      : []),
    ...(uncovered ? row(t('Cluster down'), localize(uncovered)) : []),
  );
}

/** The count changes every second, so it is no live region. */
function unreplicatedWritesNote(
  node: NodeSnapshot,
  partition: ObservedPartition,
  { snapshot, runningDrill, pageActions }: RenderContext,
): VNodeChild {
  const successor = successorAcrossPartition(node, partition);
  if (!node.unreplicatedWrites || !successor) return undefined;
  const healsWithoutBackup = Boolean(snapshot.exercise ?? runningDrill);
  return el(
    'p',
    { key: `writes ${node.id}`, class: 'sole-writes' },
    el('strong', {}, localize(describeWriteCount(node.unreplicatedWrites))),
    ...withUnbreakableNames(
      t(
        'Stored only on {0}, and discarded when that node becomes a replica of {1}.',
        node.name,
        successor.name,
      ),
    ),
    !healsWithoutBackup &&
      el('span', { class: 'way-back' }, t('{0} makes a backup first.', actionLabel('heal'))),
    // Reading them holds up clients for a moment, which a drill would measure.
    !runningDrill &&
      el(
        'span',
        { class: 'way-back' },
        textButton(
          actionLabel('showLostWrites'),
          () => pageActions.runCommand({ name: 'topology', action: 'showLostWrites' }),
          { kind: 'second' },
        ),
      ),
  );
}
