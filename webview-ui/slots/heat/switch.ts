import { t } from '../../l10n';
import { el, type VNode } from '../../rendering/elements';
import type { SlotHeatmapView } from './heat';
import { ribbonModeLabel } from './metric';

/** Switches between owners alone and the available metrics. */
export function ribbonModeSwitch({ availableModes: choices, mode, setMode }: SlotHeatmapView): VNode {
  return el(
    'div',
    { class: 'filters', role: 'group', 'aria-label': t('Ribbon content'), key: 'heat-switch' },
    ...choices.map((choice) =>
      el(
        'button',
        {
          class: 'btn small',
          type: 'button',
          key: choice,
          'aria-pressed': choice === mode ? 'true' : 'false',
          on: { click: () => setMode(choice) },
        },
        ribbonModeLabel(choice),
      ),
    ),
  );
}
