import { type Child, el, type VNode } from '../rendering/elements';
import type { IconName } from '../widgets/icons';
import { withWholeNames } from '../widgets/whole-names';

/** The topology's overall state. `outage`: clients are affected, the only reason for a red header. */
export type Tone = 'ok' | 'warning' | 'error' | 'outage' | 'busy' | 'off';

/** What the header says. */
export interface Header {
  readonly tone: Tone;
  /** Replaces the icon of the tone. */
  readonly sign?: IconName;
  readonly says: string;
  /** The full text if `says` is shortened. */
  readonly title?: string;
  readonly aside?: readonly Child[];
  readonly cells: VNode;
}

/** Labels with text, each a third of the row wide. */
export const told = (...pairs: readonly (readonly [label: string, words: string])[]): VNode =>
  el(
    'dl',
    { key: 'told', class: 'cells told' },
    ...pairs.map(([label, words]) =>
      el(
        'div',
        { key: label, class: 'cell' },
        el('dt', {}, label),
        el('dd', { title: words }, ...withWholeNames(words)),
      ),
    ),
  );

/** A label with a figure. */
export const cell = (label: string, value: string, unit = '', ...more: Child[]): VNode =>
  el(
    'div',
    { key: label, class: 'cell' },
    el('dt', {}, label),
    el('dd', {}, value, unit !== '' && el('small', {}, unit), ...more),
  );
