import { countSlots } from '../../src/core/model/slot-ranges';
import { number, t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import type { Masters } from './draft';

// The toolkit's controls take their name from `aria-label`. The visible label only makes clicks on it focus the
// control.

/** A label with its control below. */
export const field = (id: string, label: string, control: VNode, ...more: Child[]): VNode =>
  el('div', { class: 'field', key: id }, el('label', { for: id }, label), control, ...more);

/** Several controls with a common label. */
export const group = (key: string, label: string, ...controls: Child[]): VNode =>
  el('fieldset', { class: 'field', key }, el('legend', {}, label), ...controls);

interface Typed {
  readonly id: string;
  readonly label: string;
  /** The initial value; from then on the control keeps its own. */
  readonly value: string;
  readonly placeholder?: string;
  readonly input: (value: string) => void;
}

export const textField = ({ id, label, value, placeholder, input }: Typed): VNode =>
  el('vscode-text-field', {
    id,
    key: id,
    value,
    placeholder,
    'aria-label': label,
    spellcheck: 'false',
    on: { input: (event: Event) => input((event.target as HTMLInputElement).value) },
  });

export const masterSelect = (
  id: string,
  label: string,
  masters: Masters,
  chosen: string | undefined,
  change: (id: string) => void,
): VNode =>
  el(
    'vscode-dropdown',
    {
      id,
      key: id,
      'aria-label': label,
      on: { change: (event: Event) => change((event.target as HTMLSelectElement).value) },
    },
    ...masters.map((m) =>
      el(
        'vscode-option',
        { key: m.id, value: m.id, selected: m.id === chosen },
        m.slots.length === 0
          ? t('{0} (no slots)', m.name)
          : t('{0} ({1} slots)', m.name, number(countSlots(m.slots))),
      ),
    ),
  );

export const checkbox = (
  id: string,
  label: string,
  checked: boolean,
  change: (checked: boolean) => void,
): VNode =>
  el(
    'vscode-checkbox',
    {
      id,
      key: id,
      checked,
      on: { change: (event: Event) => change((event.target as HTMLInputElement).checked) },
    },
    label,
  );

export const radioGroup = <Value extends string>(
  id: string,
  label: string,
  options: readonly (readonly [value: Value, label: Child])[],
  chosen: Value,
  change: (value: Value) => void,
): VNode =>
  el(
    'div',
    { id, key: id, class: 'radios', role: 'radiogroup', 'aria-label': label },
    ...options.map(([value, words]) =>
      el(
        'label',
        { key: value },
        el('input', {
          type: 'radio',
          name: id,
          on: { change: () => change(value) },
          // The attribute has no effect once the user has clicked.
          after: (input) => void Object.assign(input, { checked: value === chosen }),
        }),
        words,
      ),
    ),
  );
