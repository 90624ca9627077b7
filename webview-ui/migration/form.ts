import { shortNodeName } from '../../src/core/model/node-names';
import { countSlots, formatSlots } from '../../src/core/model/slot-ranges';
import type { SlotMove } from '../../src/core/model/slots/migration-progress';
import type { MoveForm } from '../../src/protocol';
import { slotsByMaster } from '../../src/topologies/slots/plans/moves';
import { formatNumber, localize, t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import type { PageScene } from '../state/scene';
import { heading, iconButton, textButton } from '../widgets/controls';
import { statusIcon } from '../widgets/marks';
import { closeForm, currentPlan, type FormDraft, type Masters } from './draft';
import { estimateLines, estimateOf } from './estimate';
import { formFields } from './form-fields';
import { startMigration } from './progress';

function formTitle(form: MoveForm): string {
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
export function migrationForm(draft: FormDraft, scene: PageScene): VNode {
  const masters = slotsByMaster(scene.snapshot).map((master) => ({
    ...master,
    name: shortNodeName(master, scene.snapshot),
  }));
  const { redraw } = scene.pageActions;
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
      on: { keydown: (event: KeyboardEvent) => event.key === 'Escape' && closeForm(redraw) },
      after: (section) => focusNewForm(section, draft),
    },
    heading(
      'migration-title',
      formTitle(draft.form),
      undefined,
      iconButton('close', t('Close'), () => closeForm(redraw), { kind: 'small' }),
    ),
    el('div', { class: 'form', key: 'fields' }, ...formFields(draft, masters, onChange)),
    ...planSection(draft, masters, scene),
  );
}

let focusedSerial = 0;

/**
 * Moves the focus to a form that was just opened. Waits for the next frame, because the form is not in the document
 * yet.
 */
function focusNewForm(section: Element, { serial }: FormDraft): void {
  if (focusedSerial === serial) return;
  focusedSerial = serial;
  requestAnimationFrame(() => {
    section.scrollIntoView({ block: 'nearest' });
    section.querySelector<HTMLElement>('vscode-dropdown, vscode-text-field')?.focus({ preventScroll: true });
  });
}

function planSection(draft: FormDraft, masters: Masters, scene: PageScene): readonly Child[] {
  const planned = currentPlan(scene);
  if (planned === undefined || typeof planned === 'string')
    return [statusLine('pending', planned ?? ''), formButtons(draft, [], scene)];
  if (planned.kind !== 'move')
    return [
      statusLine(planned.kind === 'nothing' ? 'ok' : 'warning', localize(planned.why)),
      formButtons(draft, [], scene),
    ];
  const { redraw } = scene.pageActions;
  const drainedMasters = planned.shares.filter(({ before, after }) => before > 0 && after === 0);
  return [
    estimateLines(estimateOf(planned.moves, draft, scene.pageActions), draft, redraw),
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
    moveList(planned.moves, masters),
    formButtons(draft, planned.moves, scene),
  ];
}

const statusLine = (level: 'ok' | 'warning' | 'pending', message: string): VNode =>
  el('p', { class: 'verdict', role: 'status', key: 'verdict' }, statusIcon(level), message);

const MAX_RANGES = 12;

/** Which slots move from where to where. */
function moveList(moves: readonly SlotMove[], masters: Masters): VNode {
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
          t('{0} → {1}: {2} slots', nameOf(from), nameOf(to), formatNumber(countSlots(slots))),
          el('span', { class: 'dim' }, ` ${formatSlots(slots, MAX_RANGES)}`),
        ),
      ),
    ),
  );
}

function formButtons(draft: FormDraft, moves: readonly SlotMove[], { pageActions }: PageScene): VNode {
  const count = moves.reduce((sum, { slots }) => sum + countSlots(slots), 0);
  const label =
    count === 0 ? t('Move Slots') : count === 1 ? t('Move 1 Slot') : t('Move {0} Slots', formatNumber(count));
  return el(
    'div',
    { class: 'strip', key: 'buttons' },
    textButton(label, () => startMigration(draft, moves, pageActions), {
      key: 'start',
      kind: 'primary',
      disabled: count === 0 || draft.starting,
    }),
    textButton(t('Cancel'), () => closeForm(pageActions.redraw), { key: 'cancel' }),
    draft.refused !== undefined &&
      el('p', { class: 'failed', role: 'alert', key: 'refused' }, statusIcon('error'), draft.refused),
  );
}
