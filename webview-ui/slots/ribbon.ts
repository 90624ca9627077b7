import { nameWithin } from '../../src/core/model/node-names';
import { SLOT_COUNT, type SlotRange } from '../../src/core/model/slot-ranges';
import { UNTOLD } from '../../src/core/model/slots/slot-stats';
import { t } from '../l10n';
import { el, type VNode } from '../rendering/elements';
import { widthOf } from '../rendering/measure';
import type { Scene } from '../state/scene';
import { onDrag, onPress, onRelease, slotUnder } from './drag';
import { drawRibbon } from './draw-ribbon';
import { paintBars } from './heat/bars';
import type { HeatView } from './heat/heat';
import { scaleOf, valueWords } from './heat/metric';
import type { SlotRun } from './owners';
import { speak } from './spoken';
import { onKey, onWheel } from './steer';
import { view } from './view';
import { ownerWords, slotLabel, stretchAt } from './words';

/**
 * The ribbon of all slots: owners by position and name, unusual states hatched. For the keyboard and screen readers it
 * is a slider over slots: the number is announced immediately, and the owner once no more keys are pressed. Bars for
 * the chosen metric appear above it.
 * @param planned the slots that the open form would move
 */
export function ribbon(
  stretches: readonly SlotRun[],
  planned: readonly SlotRange[],
  looked: HeatView['looked'],
  { snapshot, act: { redraw } }: Scene,
): VNode {
  const cursor = view.cursor ?? view.window.first;
  const moved = () => {
    if (view.cursor !== undefined)
      speak(`${ownerWords(stretches, view.cursor)}${heatAt(looked, view.cursor)}`, redraw);
    redraw();
  };
  return el(
    'div',
    {
      class: 'ribbon',
      key: 'ribbon',
      role: 'slider',
      tabindex: '0',
      'aria-label': t('Slots: use the arrow keys to move, plus and minus to zoom'),
      'aria-orientation': 'horizontal',
      'aria-valuemin': 0,
      'aria-valuemax': SLOT_COUNT - 1,
      'aria-valuenow': cursor,
      'aria-valuetext': t('slot {0}', cursor),
      after: (frame) => void widthOf(frame),
      on: {
        keydown: (event: KeyboardEvent) => {
          if (event.ctrlKey || event.metaKey || event.altKey || !onKey(event, stretches)) return;
          event.preventDefault();
          moved();
        },
        wheel: (event: WheelEvent) => {
          if (!onWheel(event, slotUnder(event))) return;
          event.preventDefault();
          redraw();
        },
        pointerdown: onPress,
        pointermove: (event: PointerEvent) => {
          if (onDrag(event)) redraw();
          tell(event.currentTarget as Element, readout(stretches, looked, snapshot));
        },
        pointerup: (event: PointerEvent) => onRelease(event) && moved(),
        pointerleave: (event: PointerEvent) => {
          view.hovered = undefined;
          tell(event.currentTarget as Element, readout(stretches, looked, snapshot));
        },
      },
    },
    looked &&
      el(
        'p',
        { key: 'scale', class: 'heat-scale' },
        looked.heat && t('Scale: 0 to {0} per slot', valueWords(looked.metric, scaleOf(looked.heat))),
      ),
    looked &&
      el('canvas', {
        key: 'heat',
        class: 'heat-bars',
        'aria-hidden': 'true',
        after: (canvas) => paintBars(canvas as HTMLCanvasElement, looked.heat, stretches),
      }),
    el('canvas', {
      key: 'owners',
      'aria-hidden': 'true',
      after: (canvas) => drawRibbon(canvas as HTMLCanvasElement, stretches, planned),
    }),
  );
}

/** Describes the slot under the pointer or, if there is none, at the cursor. */
export function readout(
  stretches: readonly SlotRun[],
  looked: HeatView['looked'],
  topology: Scene['snapshot'],
): string {
  const slot = view.hovered ?? view.cursor;
  if (slot === undefined && looked?.round.kind === 'refused')
    return t('Slot statistics could not be read: {0}', looked.round.why);
  if (slot === undefined) return t('Hover over a slot, or press an arrow key');
  const label = slotLabel(stretches, slot);
  const owner = stretchAt(stretches, slot)?.owner;
  return `${owner ? label.replace(owner.name, nameWithin(owner, topology)) : label}${heatAt(looked, slot)}`;
}

/** " · 12 keys" */
function heatAt(looked: HeatView['looked'], slot: number): string {
  const { heat, isOutdated } = looked ?? {};
  return heat && !isOutdated ? ` · ${valueWords(heat.metric, heat.numbers[slot] ?? UNTOLD)}` : '';
}

/** Updates only the text below the ribbon: the pointer moves too often for a full render. */
function tell(ribbon: Element, words: string): void {
  const line = ribbon.closest('section')?.querySelector('.readout')?.firstChild;
  if (line) line.nodeValue = words;
}
