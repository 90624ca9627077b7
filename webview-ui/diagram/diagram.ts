import { areAllNodesStopped } from '../../src/core/model/container-capabilities';
import { reportsMasterDown } from '../../src/core/model/health/outage';
import { observedPartitionOf } from '../../src/core/model/health/sides';
import { hidesFindings } from '../../src/core/model/manual-mode';
import { mergeSlotRanges, SLOT_COUNT, type SlotRange } from '../../src/core/model/slot-ranges';
import { keySlot } from '../../src/core/model/slots/key-slot';
import { isReadOnly } from '../../src/core/model/sources';
import { currentBuiltInStep } from '../../src/learn/goals/exercise-steps';
import { localize, t } from '../l10n';
import { currentSlotMovePlan, openSlotMoveForm } from '../migration/draft';
import { nodeTable } from '../node-table';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import { observedWidthOf } from '../rendering/measure';
import { announceSlot, slotAnnouncement } from '../slots/announcement';
import { shardColorClass } from '../slots/colors';
import { pollSlotHeatmapView } from '../slots/heat/heat';
import { busiestSlotsTable } from '../slots/heat/hottest';
import { slotHeatmapLegend } from '../slots/heat/legend';
import { ribbonModeSwitch } from '../slots/heat/switch';
import { slotLabel } from '../slots/labels';
import { type SlotRun, slotRunsOf } from '../slots/owners';
import { describePointedSlot, slotRibbon } from '../slots/ribbon';
import { ribbonZoomCenter, ZOOM_IN_FACTOR } from '../slots/ribbon-input';
import { slotRibbonViewState, zoomRibbonToSlots } from '../slots/view';
import { FULL_SLOT_WINDOW, zoomSlotWindow } from '../slots/window';
import type { RenderContext } from '../state/render-context';
import { iconButton, sectionHeading, textButton } from '../widgets/controls';
import { onDiagramKeyDown } from './keys';
import { partitionDiagram } from './partition';
import { sentinelDiagram } from './sentinels';
import { shardNodeCards } from './shard';
import { SHARD_CARD_GAP_PX, slotBands } from './slot-bands';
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
export function diagram(context: RenderContext): VNode {
  const { snapshot, showsNodeTable: asTable, pageActions } = context;
  const shape = snapshot.shape;
  const tableToggle = iconButton('table', t('Show as Table'), () => pageActions.showTable(!asTable), {
    kind: 'small',
    pressed: asTable,
  });
  const partition = asTable ? undefined : observedPartitionOf(snapshot);
  const children = partition
    ? [
        sectionHeading('shape-title', t('What each side sees'), undefined, tableToggle),
        partitionDiagram(partition, context),
      ]
    : shape === 'cluster' && !asTable
      ? clusterDiagram(context, tableToggle)
      : [
          sectionHeading(
            'shape-title',
            diagramTitle(context),
            !asTable &&
              shape === 'sentinel' &&
              !areAllNodesStopped(snapshot) &&
              dimHeadingNote(describeSentinelAgreement(context)),
            tableToggle,
          ),
          asTable
            ? nodeTable(context)
            : shape === 'sentinel'
              ? sentinelDiagram(context)
              : replicationDiagram(context),
        ];
  return el(
    'section',
    {
      key: 'shape',
      class: shape === 'cluster' && !hasFewCards(context) ? 'shape many-shards' : 'shape',
      'aria-labelledby': 'shape-title',
      afterRender: (section) => void observedWidthOf(section),
      on: { keydown: (event: KeyboardEvent) => onDiagramKeyDown(event, pageActions) },
    },
    ...children,
  );
}

const hasFewCards = ({ snapshot, structure }: RenderContext): boolean =>
  snapshot.exercise !== undefined || structure.shards.length <= 3;

function diagramTitle({ snapshot, showsNodeTable: asTable }: RenderContext): string {
  return snapshot.shape === 'sentinel' && !asTable ? t('Who is master') : t('Nodes');
}

const dimHeadingNote = (label: string): VNode => el('span', { key: 'aside', class: 'dim plain' }, label);

function describeSentinelAgreement({
  snapshot,
  structure,
  currentOutage: outage,
  healthOf,
}: RenderContext): string {
  const { sentinels } = structure;
  const lostMaster = outage?.lostMaster;
  if (!lostMaster || hidesFindings(snapshot)) return t('as each sentinel sees it');
  const reportingSentinels = sentinels.filter(reportsMasterDown);
  const quorum = sentinels.flatMap(({ pollResult }) =>
    pollResult.kind === 'sentinel' ? pollResult.masterViews : [],
  )[0]?.quorum;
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
const replicationDiagram = (context: RenderContext): VNode =>
  el(
    'div',
    { key: 'group', class: 'group' },
    ...context.structure.shards.map((shard) =>
      el('div', { key: shard.key, class: 'shard o0' }, shardNodeCards([shard], context)),
    ),
  );

/** The ribbon of all slots with the shards that serve them below. */
function clusterDiagram(context: RenderContext, tableToggle: VNode): readonly VNodeChild[] {
  const { structure, pageActions } = context;
  const { shards } = structure;
  const slotRuns = slotRunsOf(context);
  const heat = currentBuiltInStep(context.snapshot) ? undefined : pollSlotHeatmapView(context);
  const width = observedWidthOf(document.querySelector('.shape')) ?? DEFAULT_WIDTH;
  const cardsPerRow = (cardWidth: number) =>
    Math.max(1, Math.floor((width + SHARD_CARD_GAP_PX) / (cardWidth + SHARD_CARD_GAP_PX)));
  const [minWidth, minWrappedWidth] = context.snapshot.exercise
    ? [MIN_EXERCISE_CARD_WIDTH, MIN_EXERCISE_CARD_WIDTH]
    : [
        shards.length <= MAX_SINGLE_ROW_SHARDS ? MIN_SINGLE_ROW_CARD_WIDTH : MIN_CARD_WIDTH,
        MIN_WRAPPED_CARD_WIDTH,
      ];
  const rowCount =
    shards.length <= cardsPerRow(minWidth) ? 1 : Math.ceil(shards.length / cardsPerRow(minWrappedWidth));
  const masterIds = shards.map((s) => s.master?.id);
  const plan = currentSlotMovePlan(context);
  const moves = typeof plan === 'object' && plan.kind === 'move' ? plan.moves : [];
  const plannedSlots = moves.reduce<readonly SlotRange[]>(
    (all, { slots }) => mergeSlotRanges(all, slots),
    [],
  );
  const cards =
    rowCount === 1 || shards.length <= MAX_CARDS
      ? el(
          'div',
          {
            key: 'shards',
            class: `shards${rowCount > 1 ? ' apart' : ''}`,
            css: { '--columns': `${Math.ceil(shards.length / rowCount)}` },
          },
          ...shards.map((shard, i) =>
            el(
              'div',
              {
                key: shard.key,
                class: `shard ${shardColorClass(i)}`,
              },
              shardNodeCards([shard], context),
            ),
          ),
        )
      : shardTiles(context);
  // Nobody reports the slots then, which is no reason for an alarm.
  if (areAllNodesStopped(context.snapshot))
    return [sectionHeading('shape-title', t('Nodes'), undefined, tableToggle), cards];
  return [
    sectionHeading(
      'shape-title',
      t('Slots'),
      el(
        'span',
        { key: 'readout', class: 'readout dim plain', 'data-verbatim': '' },
        describePointedSlot(slotRuns, heat?.metricView, context.snapshot),
      ),
      heat && ribbonModeSwitch(heat),
      findKeyForm(slotRuns, context),
      ...zoomButtons(pageActions.redraw),
      tableToggle,
    ),
    heat?.isChosenByUser && heat.metricView && slotHeatmapLegend(heat.metricView),
    slotRibbon(slotRuns, plannedSlots, heat?.metricView, context),
    el('p', { class: 'unseen', key: 'spoken', 'aria-live': 'polite' }, slotAnnouncement()),
    rowCount === 1 && slotBands(slotRuns, moves, masterIds, width),
    cards,
    heat?.isChosenByUser && busiestSlotsTable(heat.metricView?.metricValues, slotRuns, pageActions.redraw),
  ];
}

/** Finds the slot of a key as servers do: if the key contains a {tag}, only that is hashed. Enter moves to the slot. */
function findKeyForm(runs: readonly SlotRun[], { snapshot, pageActions: { redraw } }: RenderContext): VNode {
  const slot = slotRibbonViewState.searchedKey === '' ? undefined : keySlot(slotRibbonViewState.searchedKey);
  return el(
    'form',
    {
      key: 'find',
      class: 'find',
      on: {
        submit: (event: SubmitEvent) => {
          event.preventDefault();
          if (slot === undefined) return;
          zoomRibbonToSlots(slot);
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
          slotRibbonViewState.searchedKey = (event.target as HTMLInputElement).value;
          slotRibbonViewState.cursorSlot =
            slotRibbonViewState.searchedKey === '' ? undefined : keySlot(slotRibbonViewState.searchedKey);
          if (slotRibbonViewState.cursorSlot !== undefined)
            announceSlot(slotLabel(runs, slotRibbonViewState.cursorSlot), redraw);
          redraw();
        },
      },
    }),
    slot !== undefined &&
      !isReadOnly(snapshot) &&
      textButton(
        t('Move…'),
        () => {
          openSlotMoveForm('moveSlot', undefined, slotRibbonViewState.searchedKey);
          redraw();
        },
        { key: 'move', kind: 'small' },
      ),
  );
}

function zoomButtons(redraw: () => void): readonly VNode[] {
  const zoomTo = (window: typeof FULL_SLOT_WINDOW) => () => {
    slotRibbonViewState.visibleSlots = window;
    redraw();
  };
  const zoomInButton = iconButton(
    'zoom-in',
    t('Zoom in'),
    zoomTo(zoomSlotWindow(slotRibbonViewState.visibleSlots, ZOOM_IN_FACTOR, ribbonZoomCenter())),
    {
      kind: 'small',
      disabled: slotRibbonViewState.visibleSlots.slotCount <= 32,
    },
  );
  return slotRibbonViewState.visibleSlots.slotCount === SLOT_COUNT
    ? [zoomInButton]
    : [textButton(t('All slots'), zoomTo(FULL_SLOT_WINDOW), { kind: 'small' }), zoomInButton];
}
