import { keySlot } from '../../src/core/model/slots/key-slot';
import { joinNames, t } from '../l10n';
import { el, type VNodeChild } from '../rendering/elements';
import {
  findSlotOwner,
  hasNoSlots,
  type MasterSlotsList,
  type SlotMoveDraft,
  selectedSourceMaster,
  selectedTargetMaster,
  slotCountInputOf,
  thresholdInputOf,
  weightInputOf,
} from './draft';
import { checkbox, fieldGroup, labeledField, masterSelect, radioGroup, textField } from './fields';

/** The controls of a form. `onChange` is called after each change of the draft. */
export function slotMoveFormFields(
  draft: SlotMoveDraft,
  masters: MasterSlotsList,
  onChange: () => void,
): readonly VNodeChild[] {
  switch (draft.form) {
    case 'reshard':
      return reshardFields(draft, masters, onChange);
    case 'rebalance':
      return rebalanceFields(draft, masters, onChange);
    case 'drain':
      return drainFields(draft, masters, onChange);
    case 'moveSlot':
      return keyFields(draft, masters, onChange);
  }
}

/** The target, the sources, and how many slots or which ones. */
function reshardFields(
  draft: SlotMoveDraft,
  masters: MasterSlotsList,
  onChange: () => void,
): readonly VNodeChild[] {
  const target = selectedTargetMaster(draft, masters);
  const sources = masters.filter((m) => m !== target && !hasNoSlots(m));
  return [
    targetField(draft, masters, onChange),
    fieldGroup(
      'move-from',
      t('From'),
      ...sources.map((m) =>
        checkbox(`from-${m.name}`, m.name, !draft.spared.includes(m.id), (checked) => {
          const otherSparedIds = draft.spared.filter((id) => id !== m.id);
          draft.spared = checked ? otherSparedIds : [...otherSparedIds, m.id];
          onChange();
        }),
      ),
    ),
    fieldGroup('move-what', t('Slots'), ...amountFields(draft, masters, onChange)),
  ];
}

function amountFields(
  draft: SlotMoveDraft,
  masters: MasterSlotsList,
  onChange: () => void,
): readonly VNodeChild[] {
  const modeRadios = radioGroup(
    'move-by',
    t('Slots'),
    [
      ['count', t('a number of slots')],
      ['ranges', t('specific slots')],
    ],
    draft.by,
    (mode) => {
      draft.by = mode;
      onChange();
    },
  );
  const countField = textField({
    id: 'move-count',
    label: t('Number of slots'),
    value: slotCountInputOf(draft, selectedTargetMaster(draft, masters), masters),
    onInput: (value) => {
      draft.count = value;
      onChange();
    },
  });
  const rangesField = textField({
    id: 'move-ranges',
    label: t('Slots and ranges of slots'),
    value: draft.ranges,
    placeholder: '0-99, 7000',
    onInput: (value) => {
      draft.ranges = value;
      onChange();
    },
  });
  return [modeRadios, draft.by === 'count' ? countField : rangesField];
}

/** A weight for each master, and the tolerance. */
function rebalanceFields(
  draft: SlotMoveDraft,
  masters: MasterSlotsList,
  onChange: () => void,
): readonly VNodeChild[] {
  return [
    fieldGroup(
      'move-weights',
      t('Weights'),
      ...masters.map((m) => {
        const id = `weight-${m.name}`;
        const onInput = (value: string) => {
          draft.weights[m.id] = value;
          onChange();
        };
        const control = textField({ id, label: m.name, value: weightInputOf(draft, m.id), onInput });
        return el('div', { class: 'weight', key: id }, el('label', { for: id }, m.name), control);
      }),
    ),
    labeledField(
      'move-threshold',
      t('Tolerance (%)'),
      textField({
        id: 'move-threshold',
        label: t('Tolerance (%)'),
        value: thresholdInputOf(draft),
        onInput: (value) => {
          draft.threshold = value;
          onChange();
        },
      }),
    ),
    includeEmptyField(draft, masters, onChange),
  ];
}

function drainFields(
  draft: SlotMoveDraft,
  masters: MasterSlotsList,
  onChange: () => void,
): readonly VNodeChild[] {
  const source = selectedSourceMaster(draft, masters);
  const label = t('Master to drain');
  const onSelect = (id: string) => {
    draft.source = id;
    onChange();
  };
  const others = masters.filter((m) => m !== source);
  return [
    labeledField('move-source', label, masterSelect('move-source', label, masters, source?.id, onSelect)),
    includeEmptyField(draft, others, onChange),
  ];
}

/** The key and the target. */
function keyFields(
  draft: SlotMoveDraft,
  masters: MasterSlotsList,
  onChange: () => void,
): readonly VNodeChild[] {
  const slot = draft.key === '' ? undefined : keySlot(draft.key);
  const owner = slot === undefined ? undefined : findSlotOwner(slot, masters);
  const control = textField({
    id: 'move-key',
    label: t('Key'),
    value: draft.key,
    placeholder: '{user:42}.cart',
    onInput: (value) => {
      draft.key = value;
      onChange();
    },
  });
  const slotHint = slot !== undefined && t('slot {0}, owner: {1}', slot, owner?.name ?? t('unassigned'));
  return [
    labeledField(
      'move-key',
      t('Key'),
      control,
      slotHint && el('span', { class: 'hint', key: 'found' }, slotHint),
    ),
    targetField(draft, masters, onChange),
  ];
}

function targetField(draft: SlotMoveDraft, masters: MasterSlotsList, onChange: () => void): VNodeChild {
  const onSelect = (id: string) => {
    draft.target = id;
    onChange();
  };
  const target = selectedTargetMaster(draft, masters)?.id;
  return labeledField('move-to', t('To'), masterSelect('move-to', t('To'), masters, target, onSelect));
}

/** Whether masters without slots receive some; omitted if there are none. */
function includeEmptyField(draft: SlotMoveDraft, masters: MasterSlotsList, onChange: () => void): VNodeChild {
  const emptyMasterNames = masters.filter(hasNoSlots).map((m) => m.name);
  if (emptyMasterNames.length === 0) return undefined;
  const label = t('Also give slots to masters without slots: {0}', joinNames(emptyMasterNames));
  return checkbox('move-empty', label, draft.includeEmpty, (checked) => {
    draft.includeEmpty = checked;
    onChange();
  });
}
