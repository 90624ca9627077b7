import { describeWrites } from '../../src/core/model/format';
import {
  describeUncoveredSlots,
  namesOn,
  type Side,
  type Split,
  successorOf,
} from '../../src/core/model/health/sides';
import { isMajority } from '../../src/core/model/sizes';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { membersOf, type Shard } from '../../src/core/model/topology';
import { localize, t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import { shardTints, tintClass } from '../slots/tints';
import type { Scene } from '../state/scene';
import { actionLabel } from '../widgets/action-labels';
import { textButton } from '../widgets/controls';
import { withWholeNames } from '../widgets/whole-names';
import { nodeCard } from './node-card';
import { shardRows } from './shard';
import { tiles } from './tiles';

/** A side with more shards than this shows them as tiles. */
const MAX_SHARDS = 6;

/** The two sides of a partition, each with what it believes and its nodes, and the line between them. */
export function partitionDiagram(split: Split, scene: Scene): VNode {
  const [cutOff, rest] = split.sides;
  return el(
    'div',
    { key: 'partition', class: 'partition' },
    side('cut-off', t('Cut off'), cutOff, split, scene),
    el('p', { class: 'cut-line' }, t('Only clients cross this line')),
    side('rest', t('The other nodes'), rest, split, scene),
  );
}

function side(key: string, title: string, of: Side, split: Split, scene: Scene): VNode {
  const { snapshot, structure } = scene;
  const isHere = (node: NodeSnapshot | undefined): boolean => of.nodes.some((one) => one === node);
  const tints = shardTints(structure.shards, split);
  const shards = structure.shards
    .map((shard, i): Shard & { readonly tint: string } => ({
      key: shard.key,
      master: isHere(shard.master) ? shard.master : undefined,
      replicas: shard.replicas.filter(isHere),
      tint: tintClass(snapshot.shape === 'cluster' ? (tints[i] ?? i) : 0),
    }))
    .filter((shard) => membersOf(shard).length > 0);
  // A master on the other side is not down.
  const isBroken = (part: Shard): boolean =>
    structure.shards.some((whole) => whole.key === part.key && scene.isBroken(whole));
  const sentinels = structure.sentinels.filter(isHere);
  return el(
    'div',
    { key, class: 'side', role: 'group', 'aria-labelledby': `side-${key}` },
    el('div', { class: 'beliefs' }, el('h3', { id: `side-${key}` }, title), beliefs(of, split, scene)),
    el(
      'div',
      { class: `members of-${snapshot.shape}` },
      ...(shards.length > MAX_SHARDS
        ? [tiles({ ...scene, structure: { shards, sentinels }, isBroken })]
        : shards.map((shard) =>
            el(
              'div',
              { key: shard.key, class: `shard ${shard.tint}${shard.master ? '' : ' masterless'}` },
              shardRows([shard], scene),
            ),
          )),
      ...of.nodes.map((node) => soleWrites(node, split, scene)),
      sentinels.length > 0 &&
        el(
          'ul',
          { key: 'sentinels', class: 'watchmen o0', 'aria-label': t('Sentinels') },
          ...sentinels.map((node) => nodeCard(node, scene)),
        ),
    ),
  );
}

const namesOf = (nodes: readonly NodeSnapshot[]): string => localize(namesOn(nodes)) || t('none');

function beliefs(of: Side, { rivals }: Split, { snapshot }: Scene): VNode {
  const { masters, down, votes } = of;
  const uncovered = describeUncoveredSlots(of);
  const isCluster = snapshot.shape === 'cluster';
  const row = (label: string, words: string, kind?: string): Child[] => [
    el('dt', {}, label),
    el('dd', { class: kind }, ...withWholeNames(words)),
  ];
  // Of many masters, those matter about which the sides disagree.
  const disputed = rivals.flatMap((pair) => pair.masters);
  const ordered = masters.toSorted((a, b) => Number(disputed.includes(b)) - Number(disputed.includes(a)));
  // After a failover, the sides of a cluster know different masters, so their counts do not add up.
  const count =
    votes &&
    (isCluster
      ? t('{0} of the {1} masters that it knows', votes.here, votes.all)
      : t('{0} of {1} sentinels', votes.here, votes.all));
  return el(
    'dl',
    {},
    ...row(isCluster ? t('Masters') : t('Master'), namesOf(ordered), 'believed'),
    ...row(t('Considers down'), namesOf(down)),
    ...(count
      ? row(
          isCluster ? t('Reaches') : t('Votes'),
          isMajority(votes.here, votes.all) ? t('a majority ({0})', count) : t('no majority ({0})', count),
        )
      : []),
    ...(uncovered ? row(t('Cluster down'), localize(uncovered)) : []),
  );
}

/** The count changes every second, so it is no live region. */
function soleWrites(node: NodeSnapshot, split: Split, { snapshot, runningDrill, act }: Scene): Child {
  const successor = successorOf(node, split);
  if (!node.soleWrites || !successor) return undefined;
  const isLeftToRedis = Boolean(snapshot.exercise ?? runningDrill);
  return el(
    'p',
    { key: `writes ${node.id}`, class: 'sole-writes' },
    el('strong', {}, localize(describeWrites(node.soleWrites))),
    ...withWholeNames(
      t('Only {0} has them. It discards them when it becomes a replica of {1}.', node.name, successor.name),
    ),
    !isLeftToRedis &&
      el('span', { class: 'way-back' }, t('{0} keeps them in a backup.', actionLabel('heal'))),
    // Reading them holds up clients for a moment, which a drill would measure.
    !runningDrill &&
      el(
        'span',
        { class: 'way-back' },
        textButton(
          actionLabel('showLostWrites'),
          () => act.call({ name: 'topology', action: 'showLostWrites' }),
          { kind: 'second' },
        ),
      ),
  );
}
