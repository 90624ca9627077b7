import { shortNodeName } from '../../src/core/model/node-names';
import { countSlots, formatSlots } from '../../src/core/model/slot-ranges';
import type { SlotMove } from '../../src/core/model/slots/migration-progress';
import type { SlotMoveForm } from '../../src/protocol';
import { slotsByMaster } from '../../src/topologies/slots/plans/moves';
import { formatLocalNumber, localize, t } from '../l10n';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';
import { iconButton, sectionHeading, textButton } from '../widgets/controls';
import { statusIcon } from '../widgets/status-icon';
import { closeSlotMoveForm, currentSlotMovePlan, type MasterSlotsList, type SlotMoveDraft } from './draft';
import { getOrRequestEstimate, migrationEstimateBox } from './estimate';
import { slotMoveFormFields } from './form-fields';
import { requestMigrationStart } from './progress';

function formTitle(form: SlotMoveForm): string {
  switch (form) {
    case 'reshard':
      return t('Move slots to one master');
    case 'rebalance':
      return t('Rebalance slots');
    case 'drain':
      return t('Drain a master');
    case 'moveSlot':
      return t('Move the slot of a key');
  }
}

/** The form and the resulting plan; the diagram beside it previews where the slots will be. */
export function migrationForm(draft: SlotMoveDraft, context: RenderContext): VNode {
  const masters = slotsByMaster(context.snapshot).map((master) => ({
    ...master,
    name: shortNodeName(master, context.snapshot),
  }));
  const { redraw } = context.pageActions;
  const onChange = () => {
    draft.refused = undefined;
    redraw();
  };
  return el(
    'section',
    {
      class: 'migration',
      key: `form ${draft.serial}`,
      'aria-labelledby': 'migration-title',
      on: { keydown: (event: KeyboardEvent) => event.key === 'Escape' && closeSlotMoveForm(redraw) },
      afterRender: (section) => focusNewForm(section, draft),
    },
    sectionHeading(
      'migration-title',
      formTitle(draft.form),
      undefined,
      iconButton('close', t('Close'), () => closeSlotMoveForm(redraw), { kind: 'small' }),
    ),
    el('div', { class: 'form', key: 'fields' }, ...slotMoveFormFields(draft, masters, onChange)),
    ...planSection(draft, masters, context),
  );
}

let lastFocusedFormSerial = 0;

/**
 * Moves the focus to a form that was just opened. Waits for the next frame, because the form is not in the document
 * yet.
 */
function focusNewForm(section: Element, { serial }: SlotMoveDraft): void {
  if (lastFocusedFormSerial === serial) return;
  lastFocusedFormSerial = serial;
  requestAnimationFrame(() => {
    section.scrollIntoView({ block: 'nearest' });
    section.querySelector<HTMLElement>('vscode-dropdown, vscode-text-field')?.focus({ preventScroll: true });
  });
}

function planSection(
  draft: SlotMoveDraft,
  masters: MasterSlotsList,
  context: RenderContext,
): readonly VNodeChild[] {
  const plan = currentSlotMovePlan(context);
  if (plan === undefined || typeof plan === 'string')
    return [statusLine('pending', plan ?? ''), formButtons(draft, [], context)];
  if (plan.kind !== 'move')
    return [
      statusLine(plan.kind === 'nothing' ? 'ok' : 'warning', localize(plan.why)),
      formButtons(draft, [], context),
    ];
  const { redraw } = context.pageActions;
  const drainedMasters = plan.slotCountChanges.filter(({ before, after }) => before > 0 && after === 0);
  return [
    migrationEstimateBox(getOrRequestEstimate(plan.moves, draft, context.pageActions), draft, redraw),
    // Servers do this to a master that loses its last slot (`cluster-allow-replica-migration`).
    ...drainedMasters.map(({ id, name }) =>
      el(
        'p',
        { key: `emptied ${id}` },
        statusIcon('warning'),
        t(
          '{0} will have no slots left, and will become a replica of a master that received its slots, unless cluster-allow-replica-migration is off.',
          name,
        ),
      ),
    ),
    moveList(plan.moves, masters),
    formButtons(draft, plan.moves, context),
  ];
}

const statusLine = (level: 'ok' | 'warning' | 'pending', message: string): VNode =>
  el('p', { class: 'verdict', role: 'status', key: 'verdict' }, statusIcon(level), message);

const MAX_LISTED_SLOT_RANGES = 12;

/** Which slots move from where to where. */
function moveList(moves: readonly SlotMove[], masters: MasterSlotsList): VNode {
  const nameOf = (id: string) => masters.find((m) => m.id === id)?.name ?? id;
  return el(
    'details',
    { key: 'moves' },
    el('summary', {}, t('Slots that will be moved')),
    el(
      'ul',
      { class: 'moves' },
      ...moves.map(({ from, to, slots }) =>
        el(
          'li',
          { key: `${from} ${to}` },
          t('{0} → {1}: {2} slots', nameOf(from), nameOf(to), formatLocalNumber(countSlots(slots))),
          el('span', { class: 'dim' }, ` ${formatSlots(slots, MAX_LISTED_SLOT_RANGES)}`),
        ),
      ),
    ),
  );
}

function formButtons(
  draft: SlotMoveDraft,
  moves: readonly SlotMove[],
  { pageActions }: RenderContext,
): VNode {
  const slotCount = moves.reduce((sum, { slots }) => sum + countSlots(slots), 0);
  const label =
    slotCount === 0
      ? t('Move Slots')
      : slotCount === 1
        ? t('Move 1 Slot')
        : t('Move {0} Slots', formatLocalNumber(slotCount));
  return el(
    'div',
    { class: 'strip', key: 'buttons' },
    textButton(label, () => requestMigrationStart(draft, moves, pageActions), {
      key: 'start',
      kind: 'primary',
      disabled: slotCount === 0 || draft.starting,
    }),
    textButton(t('Cancel'), () => closeSlotMoveForm(pageActions.redraw), { key: 'cancel' }),
    draft.refused !== undefined &&
      el('p', { class: 'failed', role: 'alert', key: 'refused' }, statusIcon('error'), draft.refused),
  );
}
