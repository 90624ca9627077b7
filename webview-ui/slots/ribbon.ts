import { shortNodeName } from '../../src/core/model/node-names';
import { SLOT_COUNT, type SlotRange } from '../../src/core/model/slot-ranges';
import { UNKNOWN_SLOT_VALUE } from '../../src/core/model/slots/slot-stats';
import { t } from '../l10n';
import { el, type VNode } from '../rendering/elements';
import { observedWidthOf } from '../rendering/measure';
import type { RenderContext } from '../state/render-context';
import { announceSlot } from './announcement';
import { onRibbonDrag, onRibbonPress, onRibbonRelease, slotUnderPointer } from './drag';
import { drawSlotRibbon } from './draw-ribbon';
import { drawSlotMetricBars } from './heat/bars';
import type { SlotHeatmapView } from './heat/heat';
import { formatMetricValue, fullBarValueOf } from './heat/metric';
import { describeSlotOwner, findSlotRunAt, slotLabel } from './labels';
import type { SlotRun } from './owners';
import { onRibbonKey, onRibbonWheel } from './ribbon-input';
import { slotRibbonViewState } from './view';

/**
 * The ribbon of all slots: owners by position and name, unusual states hatched. For the keyboard and screen readers it
 * is a slider over slots: the number is announced immediately, and the owner once no more keys are pressed. Bars for
 * the chosen metric appear above it.
 * @param plannedSlots the slots that the open form would move
 */
export function slotRibbon(
  runs: readonly SlotRun[],
  plannedSlots: readonly SlotRange[],
  metricView: SlotHeatmapView['metricView'],
  { snapshot, pageActions: { redraw } }: RenderContext,
): VNode {
  const cursor = slotRibbonViewState.cursorSlot ?? slotRibbonViewState.visibleSlots.firstSlot;
  const onCursorMoved = () => {
    if (slotRibbonViewState.cursorSlot !== undefined)
      announceSlot(
        `${describeSlotOwner(runs, slotRibbonViewState.cursorSlot)}${heatSuffixAt(metricView, slotRibbonViewState.cursorSlot)}`,
        redraw,
      );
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
      afterRender: (frame) => void observedWidthOf(frame),
      on: {
        keydown: (event: KeyboardEvent) => {
          if (event.ctrlKey || event.metaKey || event.altKey || !onRibbonKey(event, runs)) return;
          event.preventDefault();
          onCursorMoved();
        },
        wheel: (event: WheelEvent) => {
          if (!onRibbonWheel(event, slotUnderPointer(event))) return;
          event.preventDefault();
          redraw();
        },
        pointerdown: onRibbonPress,
        pointermove: (event: PointerEvent) => {
          if (onRibbonDrag(event)) redraw();
          updateReadout(event.currentTarget as Element, describePointedSlot(runs, metricView, snapshot));
        },
        pointerup: (event: PointerEvent) => onRibbonRelease(event) && onCursorMoved(),
        pointerleave: (event: PointerEvent) => {
          slotRibbonViewState.hoveredSlot = undefined;
          updateReadout(event.currentTarget as Element, describePointedSlot(runs, metricView, snapshot));
        },
      },
    },
    metricView &&
      el(
        'p',
        { key: 'scale', class: 'heat-scale' },
        metricView.metricValues &&
          t(
            'Scale: 0 to {0} per slot',
            formatMetricValue(metricView.metric, fullBarValueOf(metricView.metricValues)),
          ),
      ),
    metricView &&
      el('canvas', {
        key: 'heat',
        class: 'heat-bars',
        'aria-hidden': 'true',
        afterRender: (canvas) =>
          drawSlotMetricBars(canvas as HTMLCanvasElement, metricView.metricValues, runs),
      }),
    el('canvas', {
      key: 'owners',
      'aria-hidden': 'true',
      afterRender: (canvas) => drawSlotRibbon(canvas as HTMLCanvasElement, runs, plannedSlots),
    }),
  );
}

/** Describes the slot under the pointer or, if there is none, at the cursor. */
export function describePointedSlot(
  runs: readonly SlotRun[],
  metricView: SlotHeatmapView['metricView'],
  topology: RenderContext['snapshot'],
): string {
  const slot = slotRibbonViewState.hoveredSlot ?? slotRibbonViewState.cursorSlot;
  if (slot === undefined && metricView?.stats.kind === 'refused')
    return t('Slot statistics could not be read: {0}', metricView.stats.why);
  if (slot === undefined) return t('Hover over a slot, or press an arrow key');
  const label = slotLabel(runs, slot);
  const owner = findSlotRunAt(runs, slot)?.owner;
  return `${owner ? label.replace(owner.name, shortNodeName(owner, topology)) : label}${heatSuffixAt(metricView, slot)}`;
}

/** " · 12 keys" */
function heatSuffixAt(metricView: SlotHeatmapView['metricView'], slot: number): string {
  const { metricValues, isOutdated } = metricView ?? {};
  return metricValues && !isOutdated
    ? ` · ${formatMetricValue(metricValues.metric, metricValues.valuesBySlot[slot] ?? UNKNOWN_SLOT_VALUE)}`
    : '';
}

/** Updates only the text below the ribbon: the pointer moves too often for a full render. */
function updateReadout(ribbon: Element, text: string): void {
  const line = ribbon.closest('section')?.querySelector('.readout')?.firstChild;
  if (line) line.nodeValue = text;
}
