import { keySlot } from '../../src/core/model/slots/key-slot';
import { joinNames, t } from '../l10n';
import { type Child, el } from '../rendering/elements';
import {
  countOf,
  type FormDraft,
  isEmpty,
  type Masters,
  ownerOf,
  selectedTarget,
  sourceOf,
  thresholdOf,
  weightOf,
} from './draft';
import { checkbox, field, group, masterSelect, radioGroup, textField } from './fields';

/** The controls of a form. `changed` is called after each change of the draft. */
export function formFields(draft: FormDraft, masters: Masters, changed: () => void): readonly Child[] {
  switch (draft.form) {
    case 'reshard':
      return reshardFields(draft, masters, changed);
    case 'rebalance':
      return rebalanceFields(draft, masters, changed);
    case 'drain':
      return drainFields(draft, masters, changed);
    case 'moveSlot':
      return keyFields(draft, masters, changed);
  }
}

/** The target, the sources, and how many slots or which ones. */
function reshardFields(draft: FormDraft, masters: Masters, changed: () => void): readonly Child[] {
  const target = selectedTarget(draft, masters);
  const givers = masters.filter((m) => m !== target && !isEmpty(m));
  return [
    toField(draft, masters, changed),
    group(
      'move-from',
      t('From'),
      ...givers.map((m) =>
        checkbox(`from-${m.name}`, m.name, !draft.spared.includes(m.id), (checked) => {
          const others = draft.spared.filter((id) => id !== m.id);
          draft.spared = checked ? others : [...others, m.id];
          changed();
        }),
      ),
    ),
    group('move-what', t('Slots'), ...amountFields(draft, masters, changed)),
  ];
}

function amountFields(draft: FormDraft, masters: Masters, changed: () => void): readonly Child[] {
  const by = radioGroup(
    'move-by',
    t('Slots'),
    [
      ['count', t('a number of slots')],
      ['ranges', t('specific slots')],
    ],
    draft.by,
    (which) => {
      draft.by = which;
      changed();
    },
  );
  const count = textField({
    id: 'move-count',
    label: t('Number of slots'),
    value: countOf(draft, selectedTarget(draft, masters), masters),
    input: (value) => {
      draft.count = value;
      changed();
    },
  });
  const ranges = textField({
    id: 'move-ranges',
    label: t('Slots and ranges of slots'),
    value: draft.ranges,
    placeholder: '0-99, 7000',
    input: (value) => {
      draft.ranges = value;
      changed();
    },
  });
  return [by, draft.by === 'count' ? count : ranges];
}

/** A weight for each master, and the tolerance. */
function rebalanceFields(draft: FormDraft, masters: Masters, changed: () => void): readonly Child[] {
  return [
    group(
      'move-weights',
      t('Weights'),
      ...masters.map((m) => {
        const id = `weight-${m.name}`;
        const input = (value: string) => {
          draft.weights[m.id] = value;
          changed();
        };
        const control = textField({ id, label: m.name, value: weightOf(draft, m.id), input });
        return el('div', { class: 'weight', key: id }, el('label', { for: id }, m.name), control);
      }),
    ),
    field(
      'move-threshold',
      t('Tolerance (%)'),
      textField({
        id: 'move-threshold',
        label: t('Tolerance (%)'),
        value: thresholdOf(draft),
        input: (value) => {
          draft.threshold = value;
          changed();
        },
      }),
    ),
    emptyField(draft, masters, changed),
  ];
}

function drainFields(draft: FormDraft, masters: Masters, changed: () => void): readonly Child[] {
  const source = sourceOf(draft, masters);
  const label = t('Master to drain');
  const choose = (id: string) => {
    draft.source = id;
    changed();
  };
  const others = masters.filter((m) => m !== source);
  return [
    field('move-source', label, masterSelect('move-source', label, masters, source?.id, choose)),
    emptyField(draft, others, changed),
  ];
}

/** The key and the target. */
function keyFields(draft: FormDraft, masters: Masters, changed: () => void): readonly Child[] {
  const slot = draft.key === '' ? undefined : keySlot(draft.key);
  const owner = slot === undefined ? undefined : ownerOf(slot, masters);
  const control = textField({
    id: 'move-key',
    label: t('Key'),
    value: draft.key,
    placeholder: '{user:42}.cart',
    input: (value) => {
      draft.key = value;
      changed();
    },
  });
  const found = slot !== undefined && t('slot {0}, owner: {1}', slot, owner?.name ?? t('unassigned'));
  return [
    field('move-key', t('Key'), control, found && el('span', { class: 'hint', key: 'found' }, found)),
    toField(draft, masters, changed),
  ];
}

/** The target. */
function toField(draft: FormDraft, masters: Masters, changed: () => void): Child {
  const choose = (id: string) => {
    draft.target = id;
    changed();
  };
  const target = selectedTarget(draft, masters)?.id;
  return field('move-to', t('To'), masterSelect('move-to', t('To'), masters, target, choose));
}

/** Whether masters without slots receive some; omitted if there are none. */
function emptyField(draft: FormDraft, masters: Masters, changed: () => void): Child {
  const empty = masters.filter(isEmpty).map((m) => m.name);
  if (empty.length === 0) return undefined;
  const label = t('Also give slots to masters without slots: {0}', joinNames(empty));
  return checkbox('move-empty', label, draft.includeEmpty, (checked) => {
    draft.includeEmpty = checked;
    changed();
  });
}
