import { formatPercent, t } from '../../l10n';
import { type Child, el } from '../../rendering/elements';
import { describeSlotOwner, findRunAt } from '../labels';
import type { SlotRun } from '../owners';
import { showSlots } from '../view';
import { formatMetricValue, modeLabel, type SlotMetricValues } from './metric';

/** A slot with less than this share of the total does not stand out. */
const MIN_SHARE = 0.001;

/** The slots with the highest values as a table; each row leads to its slot. */
export function hottestTable(
  heat: SlotMetricValues | undefined,
  runs: readonly SlotRun[],
  redraw: () => void,
): Child {
  const top = heat?.top.filter(({ value }) => value / heat.sum >= MIN_SHARE) ?? [];
  if (!heat || top.length === 0) return undefined;
  const headings = [t('Busiest slots'), t('Owner'), modeLabel(heat.metric), t('Share of all')];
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
        ...top.map(({ slot, value }) => {
          const showSlot = () => {
            showSlots(slot);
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
            el('td', {}, findRunAt(runs, slot)?.owner?.name ?? t('unassigned')),
            el('td', {}, formatMetricValue(heat.metric, value)),
            el('td', {}, formatPercent(value / heat.sum)),
          );
        }),
      ),
    ),
  );
}
