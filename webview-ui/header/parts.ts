import { type Child, el, type VNode } from '../rendering/elements';
import type { IconName } from '../widgets/icons';
import { withUnbreakableNames } from '../widgets/whole-names';

/** The topology's overall state. `outage`: clients are affected, the only reason for a red header. */
export type HeaderTone = 'ok' | 'warning' | 'error' | 'outage' | 'busy' | 'off';

export interface HeaderContent {
  readonly tone: HeaderTone;
  /** Replaces the icon of the tone. */
  readonly iconName?: IconName;
  readonly sentence: string;
  /** The full text if `sentence` is shortened. */
  readonly title?: string;
  readonly aside?: readonly Child[];
  readonly cells: VNode;
}

/** Labels with text, each a third of the row wide. */
export const textCells = (...pairs: readonly (readonly [label: string, words: string])[]): VNode =>
  el(
    'dl',
    { key: 'told', class: 'cells told' },
    ...pairs.map(([label, value]) =>
      el(
        'div',
        { key: label, class: 'cell' },
        el('dt', {}, label),
        el('dd', { title: value }, ...withUnbreakableNames(value)),
      ),
    ),
  );

/** A label with a figure. */
export const figureCell = (label: string, value: string, unit = '', ...children: Child[]): VNode =>
  el(
    'div',
    { key: label, class: 'cell' },
    el('dt', {}, label),
    el('dd', {}, value, unit !== '' && el('small', {}, unit), ...children),
  );
