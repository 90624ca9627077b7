import { isStopped } from '../../src/core/model/capabilities';
import { reportsMasterDown } from '../../src/core/model/health/outage';
import { observedPartitionOf } from '../../src/core/model/health/sides';
import { hidesFindings } from '../../src/core/model/manual-mode';
import { mergeSlotRanges, SLOT_COUNT, type SlotRange } from '../../src/core/model/slot-ranges';
import { keySlot } from '../../src/core/model/slots/key-slot';
import { isReadOnly } from '../../src/core/model/sources';
import { currentBuiltInStep } from '../../src/learn/goals/exercise-steps';
import { localize, t } from '../l10n';
import { currentPlan, openForm } from '../migration/draft';
import { nodeTable } from '../node-table';
import { type Child, el, type VNode } from '../rendering/elements';
import { widthOf } from '../rendering/measure';
import { announceSlot, slotAnnouncement } from '../slots/announcement';
import { heatView } from '../slots/heat/heat';
import { hottestTable } from '../slots/heat/hottest';
import { heatLegend } from '../slots/heat/legend';
import { heatSwitch } from '../slots/heat/switch';
import { slotLabel } from '../slots/labels';
import { type SlotRun, slotRunsOf } from '../slots/owners';
import { ribbon, slotReadout } from '../slots/ribbon';
import { ZOOM_IN_FACTOR, zoomCenter } from '../slots/ribbon-input';
import { tintClass } from '../slots/tints';
import { ribbonView, showSlots } from '../slots/view';
import { ALL_SLOTS, zoomWindow } from '../slots/window';
import type { PageScene } from '../state/scene';
import { heading, iconButton, textButton } from '../widgets/controls';
import { onNodeKey } from './keys';
import { partitionDiagram } from './partition';
import { sentinelDiagram } from './sentinels';
import { shardRows } from './shard';
import { CARD_GAP, slotBands } from './slot-bands';
import { shardTiles } from './tiles';

/** Minimum width of a shard's card, px. Narrower cards would cut off every node's name. */
const MIN_CARD_WIDTH = 132;

/**
 * The minimum width in several rows, where nothing is gained by narrow cards, and figures would need two lines each.
 */
const MIN_WRAPPED_CARD_WIDTH = 170;

/** The cards of an exercise must all fit beside the side panel of a small window. */
const MIN_EXERCISE_CARD_WIDTH = 116;

/** Up to this many shards keep their single row, and with it their bands, in any but the narrowest window. */
const MAX_SINGLE_ROW_SHARDS = 4;
const MIN_SINGLE_ROW_CARD_WIDTH = 94;

/** More shards than this are shown as tiles if their cards do not fit next to each other. */
const MAX_CARDS = 12;
const DEFAULT_WIDTH = 700;

/** The topology as a diagram, or as a table with the same information in numbers. */
export function diagram(scene: PageScene): VNode {
  const { snapshot, asTable, pageActions } = scene;
  const shape = snapshot.shape;
  const toggle = iconButton('table', t('Show as Table'), () => pageActions.showTable(!asTable), {
    kind: 'small',
    pressed: asTable,
  });
  const split = asTable ? undefined : observedPartitionOf(snapshot);
  const children = split
    ? [
        heading('shape-title', t('What each side believes'), undefined, toggle),
        partitionDiagram(split, scene),
      ]
    : shape === 'cluster' && !asTable
      ? clusterDiagram(scene, toggle)
      : [
          heading(
            'shape-title',
            diagramTitle(scene),
            !asTable && shape === 'sentinel' && !isStopped(snapshot) && dimAside(describeAgreement(scene)),
            toggle,
          ),
          asTable
            ? nodeTable(scene)
            : shape === 'sentinel'
              ? sentinelDiagram(scene)
              : replicationDiagram(scene),
        ];
  return el(
    'section',
    {
      key: 'shape',
      class: shape === 'cluster' && !hasFewCards(scene) ? 'shape many-shards' : 'shape',
      'aria-labelledby': 'shape-title',
      after: (section) => void widthOf(section),
      on: { keydown: (event: KeyboardEvent) => onNodeKey(event, pageActions) },
    },
    ...children,
  );
}

const hasFewCards = ({ snapshot, structure }: PageScene): boolean =>
  snapshot.exercise !== undefined || structure.shards.length <= 3;

function diagramTitle({ snapshot, asTable }: PageScene): string {
  return snapshot.shape === 'sentinel' && !asTable ? t('Who is master') : t('Nodes');
}

const dimAside = (label: string): VNode => el('span', { key: 'aside', class: 'dim plain' }, label);

function describeAgreement({ snapshot, structure, outage, healthOf }: PageScene): string {
  const { sentinels } = structure;
  const lostMaster = outage?.lostMaster;
  if (!lostMaster || hidesFindings(snapshot)) return t('as each sentinel sees it');
  const reportingSentinels = sentinels.filter(reportsMasterDown);
  const quorum = sentinels.flatMap(({ answer }) => (answer.kind === 'sentinel' ? answer.views : []))[0]
    ?.quorum;
  if (quorum === undefined) return localize(healthOf(lostMaster).sentence);
  return t(
    '{0} of {1} report that {2} is down (quorum: {3})',
    reportingSentinels.length,
    sentinels.length,
    lostMaster.name,
    quorum,
  );
}

/** A master with its replicas. */
const replicationDiagram = (scene: PageScene): VNode =>
  el(
    'div',
    { key: 'group', class: 'group' },
    ...scene.structure.shards.map((shard) =>
      el('div', { key: shard.key, class: 'shard o0' }, shardRows([shard], scene)),
    ),
  );

/** The ribbon of all slots with the shards that serve them below. */
function clusterDiagram(scene: PageScene, toggle: VNode): readonly Child[] {
  const { structure, pageActions } = scene;
  const { shards } = structure;
  const runs = slotRunsOf(scene);
  const heat = currentBuiltInStep(scene.snapshot) ? undefined : heatView(scene);
  const width = widthOf(document.querySelector('.shape')) ?? DEFAULT_WIDTH;
  const cardsPerRow = (cardWidth: number) =>
    Math.max(1, Math.floor((width + CARD_GAP) / (cardWidth + CARD_GAP)));
  const [minWidth, minWrappedWidth] = scene.snapshot.exercise
    ? [MIN_EXERCISE_CARD_WIDTH, MIN_EXERCISE_CARD_WIDTH]
    : [
        shards.length <= MAX_SINGLE_ROW_SHARDS ? MIN_SINGLE_ROW_CARD_WIDTH : MIN_CARD_WIDTH,
        MIN_WRAPPED_CARD_WIDTH,
      ];
  const rows =
    shards.length <= cardsPerRow(minWidth) ? 1 : Math.ceil(shards.length / cardsPerRow(minWrappedWidth));
  const masterIds = shards.map((s) => s.master?.id);
  const plan = currentPlan(scene);
  const moves = typeof plan === 'object' && plan.kind === 'move' ? plan.moves : [];
  const plannedSlots = moves.reduce<readonly SlotRange[]>(
    (all, { slots }) => mergeSlotRanges(all, slots),
    [],
  );
  const cards =
    rows === 1 || shards.length <= MAX_CARDS
      ? el(
          'div',
          {
            key: 'shards',
            class: `shards${rows > 1 ? ' apart' : ''}`,
            css: { '--columns': `${Math.ceil(shards.length / rows)}` },
          },
          ...shards.map((shard, i) =>
            el(
              'div',
              {
                key: shard.key,
                class: `shard ${tintClass(i)}`,
              },
              shardRows([shard], scene),
            ),
          ),
        )
      : shardTiles(scene);
  // Nobody reports the slots then, which is no reason for an alarm.
  if (isStopped(scene.snapshot)) return [heading('shape-title', t('Nodes'), undefined, toggle), cards];
  return [
    heading(
      'shape-title',
      t('Slots'),
      el(
        'span',
        { key: 'readout', class: 'readout dim plain', 'data-verbatim': '' },
        slotReadout(runs, heat?.metricView, scene.snapshot),
      ),
      heat && heatSwitch(heat),
      findKeyForm(runs, scene),
      ...zoomButtons(pageActions.redraw),
      toggle,
    ),
    heat?.isChosen && heat.metricView && heatLegend(heat.metricView),
    ribbon(runs, plannedSlots, heat?.metricView, scene),
    el('p', { class: 'unseen', key: 'spoken', 'aria-live': 'polite' }, slotAnnouncement()),
    rows === 1 && slotBands(runs, moves, masterIds, width),
    cards,
    heat?.isChosen && hottestTable(heat.metricView?.heat, runs, pageActions.redraw),
  ];
}

/** Finds the slot of a key as servers do: if the key contains a {tag}, only that is hashed. Enter moves to the slot. */
function findKeyForm(runs: readonly SlotRun[], { snapshot, pageActions: { redraw } }: PageScene): VNode {
  const slot = ribbonView.key === '' ? undefined : keySlot(ribbonView.key);
  return el(
    'form',
    {
      key: 'find',
      class: 'find',
      on: {
        submit: (event: SubmitEvent) => {
          event.preventDefault();
          if (slot === undefined) return;
          showSlots(slot);
          redraw();
        },
      },
    },
    el('input', {
      id: 'find-key',
      type: 'text',
      autocomplete: 'off',
      spellcheck: 'false',
      'aria-label': t('Find the slot of a key'),
      placeholder: t('Find a key'),
      on: {
        input: (event: InputEvent) => {
          ribbonView.key = (event.target as HTMLInputElement).value;
          ribbonView.cursor = ribbonView.key === '' ? undefined : keySlot(ribbonView.key);
          if (ribbonView.cursor !== undefined) announceSlot(slotLabel(runs, ribbonView.cursor), redraw);
          redraw();
        },
      },
    }),
    slot !== undefined &&
      !isReadOnly(snapshot) &&
      textButton(
        t('Move…'),
        () => {
          openForm('moveSlot', undefined, ribbonView.key);
          redraw();
        },
        { key: 'move', kind: 'small' },
      ),
  );
}

function zoomButtons(redraw: () => void): readonly VNode[] {
  const zoomTo = (window: typeof ALL_SLOTS) => () => {
    ribbonView.window = window;
    redraw();
  };
  const zoomInButton = iconButton(
    'zoom-in',
    t('Zoom in'),
    zoomTo(zoomWindow(ribbonView.window, ZOOM_IN_FACTOR, zoomCenter())),
    {
      kind: 'small',
      disabled: ribbonView.window.count <= 32,
    },
  );
  return ribbonView.window.count === SLOT_COUNT
    ? [zoomInButton]
    : [textButton(t('All slots'), zoomTo(ALL_SLOTS), { kind: 'small' }), zoomInButton];
}
