import { formatPercent, t } from '../../l10n';
import { el, type VNodeChild } from '../../rendering/elements';
import { describeSlotOwner, findSlotRunAt } from '../labels';
import type { SlotRun } from '../owners';
import { zoomRibbonToSlots } from '../view';
import { formatMetricValue, ribbonModeLabel, type SlotMetricValues } from './metric';

/** A slot with less than this share of the total does not stand out. */
const MIN_SHARE = 0.001;

/** The slots with the highest values as a table; each row leads to its slot. */
export function busiestSlotsTable(
  heat: SlotMetricValues | undefined,
  runs: readonly SlotRun[],
  redraw: () => void,
): VNodeChild {
  const busiestSlots = heat?.busiestSlots.filter(({ value }) => value / heat.sum >= MIN_SHARE) ?? [];
  if (!heat || busiestSlots.length === 0) return undefined;
  const headings = [t('Busiest slots'), t('Owner'), ribbonModeLabel(heat.metric), t('Share of all')];
  return el(
    'div',
    { key: 'hottest', class: 'scroller', role: 'region', tabindex: '0', 'aria-label': t('Busiest slots') },
    el(
      'table',
      {},
      el('thead', {}, el('tr', {}, ...headings.map((one) => el('th', { scope: 'col' }, one)))),
      el(
        'tbody',
        {},
        ...busiestSlots.map(({ slot, value }) => {
          const showSlot = () => {
            zoomRibbonToSlots(slot);
            redraw();
          };
          const label = `${t('Show slot {0}', slot)} · ${describeSlotOwner(runs, slot)}`;
          return el(
            'tr',
            { key: `${slot}` },
            el(
              'th',
              { scope: 'row' },
              el(
                'button',
                { class: 'name', type: 'button', 'aria-label': label, on: { click: showSlot } },
                `${slot}`,
              ),
            ),
            el('td', {}, findSlotRunAt(runs, slot)?.owner?.name ?? t('unassigned')),
            el('td', {}, formatMetricValue(heat.metric, value)),
            el('td', {}, formatPercent(value / heat.sum)),
          );
        }),
      ),
    ),
  );
}
