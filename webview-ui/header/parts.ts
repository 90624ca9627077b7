import { el, type VNode, type VNodeChild } from '../rendering/elements';
import type { IconName } from '../widgets/icons';
import { withUnbreakableNames } from '../widgets/unbreakable-names';

/** The topology's overall state. `outage`: clients are affected, the only reason for a red header. */
export type HeaderTone = 'ok' | 'warning' | 'error' | 'outage' | 'busy' | 'off';

export interface HeaderContent {
  readonly tone: HeaderTone;
  /** Replaces the icon of the tone. */
  readonly iconName?: IconName;
  readonly headline: string;
  /** The full text if `headline` is shortened. */
  readonly tooltip?: string;
  readonly trailingControls?: readonly VNodeChild[];
  readonly cells: VNode;
}

/** Labels with text, each a third of the row wide. */
export const labeledTextCells = (...pairs: readonly (readonly [label: string, words: string])[]): VNode =>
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
export const labeledValueCell = (label: string, value: string, unit = '', ...children: VNodeChild[]): VNode =>
  el(
    'div',
    { key: label, class: 'cell' },
    el('dt', {}, label),
    el('dd', {}, value, unit !== '' && el('small', {}, unit), ...children),
  );
