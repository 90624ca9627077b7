import { countSlots } from '../../src/core/model/slot-ranges';
import { formatLocalNumber, t } from '../l10n';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import type { MasterSlotsList } from './draft';

// The toolkit's controls take their name from `aria-label`. The visible label only makes clicks on it focus the
// control.

/** A label with its control below. */
export const labeledField = (id: string, label: string, control: VNode, ...children: VNodeChild[]): VNode =>
  el('div', { class: 'field', key: id }, el('label', { for: id }, label), control, ...children);

/** Several controls with a common label. */
export const fieldGroup = (key: string, label: string, ...controls: VNodeChild[]): VNode =>
  el('fieldset', { class: 'field', key }, el('legend', {}, label), ...controls);

interface TextFieldOptions {
  readonly id: string;
  readonly label: string;
  /** The initial value; from then on the control keeps its own. */
  readonly value: string;
  readonly placeholder?: string;
  readonly onInput: (value: string) => void;
}

export const textField = ({ id, label, value, placeholder, onInput }: TextFieldOptions): VNode =>
  el('vscode-text-field', {
    id,
    key: id,
    value,
    placeholder,
    'aria-label': label,
    spellcheck: 'false',
    on: { input: (event: Event) => onInput((event.target as HTMLInputElement).value) },
  });

export const masterSelect = (
  id: string,
  label: string,
  masters: MasterSlotsList,
  selectedValue: string | undefined,
  onChange: (id: string) => void,
): VNode =>
  el(
    'vscode-dropdown',
    {
      id,
      key: id,
      'aria-label': label,
      on: { change: (event: Event) => onChange((event.target as HTMLSelectElement).value) },
    },
    ...masters.map((m) =>
      el(
        'vscode-option',
        { key: m.id, value: m.id, selected: m.id === selectedValue },
        m.slots.length === 0
          ? t('{0} (no slots)', m.name)
          : t('{0} ({1} slots)', m.name, formatLocalNumber(countSlots(m.slots))),
      ),
    ),
  );

export const checkbox = (
  id: string,
  label: string,
  checked: boolean,
  onChange: (checked: boolean) => void,
): VNode =>
  el(
    'vscode-checkbox',
    {
      id,
      key: id,
      checked,
      on: { change: (event: Event) => onChange((event.target as HTMLInputElement).checked) },
    },
    label,
  );

export const radioGroup = <Value extends string>(
  id: string,
  label: string,
  options: readonly (readonly [value: Value, label: VNodeChild])[],
  selectedValue: Value,
  onChange: (value: Value) => void,
): VNode =>
  el(
    'div',
    { id, key: id, class: 'radios', role: 'radiogroup', 'aria-label': label },
    ...options.map(([value, optionLabel]) =>
      el(
        'label',
        { key: value },
        el('input', {
          type: 'radio',
          name: id,
          on: { change: () => onChange(value) },
          // The attribute has no effect once the user has clicked.
          afterRender: (input) => void Object.assign(input, { checked: value === selectedValue }),
        }),
        optionLabel,
      ),
    ),
  );
