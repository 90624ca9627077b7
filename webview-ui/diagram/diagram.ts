import { isStopped } from '../../src/core/model/capabilities';
import { currentStep, hidesFindings } from '../../src/core/model/exercise-steps';
import { reportsMasterDown } from '../../src/core/model/health/outage';
import { splitOf } from '../../src/core/model/health/sides';
import { SLOT_COUNT, type SlotRange, uniteSlots } from '../../src/core/model/slot-ranges';
import { keySlot } from '../../src/core/model/slots/key-slot';
import { isReadOnly } from '../../src/core/model/sources';
import { localize, t } from '../l10n';
import { openForm, openPlan } from '../migration/draft';
import { nodeTable } from '../node-table';
import { type Child, el, type VNode } from '../rendering/elements';
import { widthOf } from '../rendering/measure';
import { heatView } from '../slots/heat/heat';
import { hottestTable } from '../slots/heat/hottest';
import { heatSwitch } from '../slots/heat/switch';
import { heatWords } from '../slots/heat/words';
import { type SlotRun, stretches } from '../slots/owners';
import { readout, ribbon } from '../slots/ribbon';
import { speak, spoken } from '../slots/spoken';
import { CLOSER, middle } from '../slots/steer';
import { tintClass } from '../slots/tints';
import { showSlots, view } from '../slots/view';
import { ALL, zoomed } from '../slots/window';
import { slotLabel } from '../slots/words';
import type { Scene } from '../state/scene';
import { heading, iconButton, textButton } from '../widgets/controls';
import { onNodeKey } from './keys';
import { partitionDiagram } from './partition';
import { sentinelDiagram } from './sentinels';
import { shardRows } from './shard';
import { GAP, slotBands } from './slot-bands';
import { tiles } from './tiles';

/** Minimum width of a shard's card, px. Narrower cards would cut off every node's name. */
const MIN_CARD = 132;

/** The same in several rows, where nothing is gained by narrow cards, and figures would need two lines each. */
const MIN_CARD_APART = 170;

/** The cards of an exercise must all fit beside the side panel of a small window. */
const MIN_EXERCISE_CARD = 116;

/** So many shards keep their single row, and with it their bands, in any but the narrowest window. */
const FEW_SHARDS = 4;
const MIN_FEW_CARDS = 94;

/** More shards than this are shown as tiles if their cards do not fit next to each other. */
const MAX_CARDS = 12;
const USUAL_WIDTH = 700;

/** The topology as a diagram, or as a table with the same information in numbers. */
export function diagram(scene: Scene): VNode {
  const { snapshot, asTable, act } = scene;
  const shape = snapshot.shape;
  const toggle = iconButton('table', t('Show as Table'), () => act.showTable(!asTable), {
    kind: 'small',
    pressed: asTable,
  });
  const split = asTable ? undefined : splitOf(snapshot);
  const children = split
    ? [
        heading('shape-title', t('What each side believes'), undefined, toggle),
        partitionDiagram(split, scene),
      ]
    : shape === 'cluster' && !asTable
      ? cluster(scene, toggle)
      : [
          heading(
            'shape-title',
            title(scene),
            !asTable && shape === 'sentinel' && !isStopped(snapshot) && dim(agreement(scene)),
            toggle,
          ),
          asTable ? nodeTable(scene) : shape === 'sentinel' ? sentinelDiagram(scene) : group(scene),
        ];
  return el(
    'section',
    {
      key: 'shape',
      class: shape === 'cluster' && !hasFewCards(scene) ? 'shape many-shards' : 'shape',
      'aria-labelledby': 'shape-title',
      after: (section) => void widthOf(section),
      on: { keydown: (event: KeyboardEvent) => onNodeKey(event, act) },
    },
    ...children,
  );
}

const hasFewCards = ({ snapshot, structure }: Scene): boolean =>
  snapshot.exercise !== undefined || structure.shards.length <= 3;

function title({ snapshot, asTable }: Scene): string {
  return snapshot.shape === 'sentinel' && !asTable ? t('Who is master') : t('Nodes');
}

const dim = (words: string): VNode => el('span', { key: 'aside', class: 'dim plain' }, words);

function agreement({ snapshot, structure, outage, healthOf }: Scene): string {
  const { sentinels } = structure;
  const lost = outage?.lost;
  if (!lost || hidesFindings(snapshot)) return t('as each sentinel sees it');
  const down = sentinels.filter(reportsMasterDown);
  const quorum = sentinels.flatMap(({ answer }) => (answer.kind === 'sentinel' ? answer.views : []))[0]
    ?.quorum;
  if (quorum === undefined) return localize(healthOf(lost).sentence);
  return t(
    '{0} of {1} report that {2} is down (quorum: {3})',
    down.length,
    sentinels.length,
    lost.name,
    quorum,
  );
}

/** A master with its replicas. */
const group = (scene: Scene): VNode =>
  el(
    'div',
    { key: 'group', class: 'group' },
    ...scene.structure.shards.map((shard) =>
      el('div', { key: shard.key, class: 'shard o0' }, shardRows([shard], scene)),
    ),
  );

/** The ribbon of all slots with the shards that serve them below. */
function cluster(scene: Scene, toggle: VNode): readonly Child[] {
  const { structure, act } = scene;
  const { shards } = structure;
  const runs = stretches(scene);
  const heat = currentStep(scene.snapshot) ? undefined : heatView(scene);
  const width = widthOf(document.querySelector('.shape')) ?? USUAL_WIDTH;
  const fitting = (least: number) => Math.max(1, Math.floor((width + GAP) / (least + GAP)));
  const [least, apart] = scene.snapshot.exercise
    ? [MIN_EXERCISE_CARD, MIN_EXERCISE_CARD]
    : [shards.length <= FEW_SHARDS ? MIN_FEW_CARDS : MIN_CARD, MIN_CARD_APART];
  const rows = shards.length <= fitting(least) ? 1 : Math.ceil(shards.length / fitting(apart));
  const masterIds = shards.map((s) => s.master?.id);
  const plan = openPlan(scene);
  const moves = typeof plan === 'object' && plan.kind === 'move' ? plan.moves : [];
  const planned = moves.reduce<readonly SlotRange[]>((all, { slots }) => uniteSlots(all, slots), []);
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
      : tiles(scene);
  // Nobody reports the slots then, which is no reason for an alarm.
  if (isStopped(scene.snapshot)) return [heading('shape-title', t('Nodes'), undefined, toggle), cards];
  return [
    heading(
      'shape-title',
      t('Slots'),
      el(
        'span',
        { key: 'readout', class: 'readout dim plain', 'data-verbatim': '' },
        readout(runs, heat?.looked, scene.snapshot),
      ),
      heat && heatSwitch(heat),
      findKey(runs, scene),
      ...zoom(act.redraw),
      toggle,
    ),
    heat?.isChosen && heat.looked && heatWords(heat.looked),
    ribbon(runs, planned, heat?.looked, scene),
    el('p', { class: 'unseen', key: 'spoken', 'aria-live': 'polite' }, spoken()),
    rows === 1 && slotBands(runs, moves, masterIds, width),
    cards,
    heat?.isChosen && hottestTable(heat.looked?.heat, runs, act.redraw),
  ];
}

/** Finds the slot of a key as servers do: if the key contains a {tag}, only that is hashed. Enter moves to the slot. */
function findKey(runs: readonly SlotRun[], { snapshot, act: { redraw } }: Scene): VNode {
  const slot = view.key === '' ? undefined : keySlot(view.key);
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
          view.key = (event.target as HTMLInputElement).value;
          view.cursor = view.key === '' ? undefined : keySlot(view.key);
          if (view.cursor !== undefined) speak(slotLabel(runs, view.cursor), redraw);
          redraw();
        },
      },
    }),
    slot !== undefined &&
      !isReadOnly(snapshot) &&
      textButton(
        t('Move…'),
        () => {
          openForm('moveSlot', undefined, view.key);
          redraw();
        },
        { key: 'move', kind: 'small' },
      ),
  );
}

function zoom(redraw: () => void): readonly VNode[] {
  const to = (window: typeof ALL) => () => {
    view.window = window;
    redraw();
  };
  const closer = iconButton('zoom-in', t('Zoom in'), to(zoomed(view.window, CLOSER, middle())), {
    kind: 'small',
    disabled: view.window.count <= 32,
  });
  return view.window.count === SLOT_COUNT
    ? [closer]
    : [textButton(t('All slots'), to(ALL), { kind: 'small' }), closer];
}
