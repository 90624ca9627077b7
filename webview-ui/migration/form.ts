import { nameWithin } from '../../src/core/model/node-names';
import { countSlots, formatSlots } from '../../src/core/model/slot-ranges';
import type { Move } from '../../src/core/model/slots/migration-progress';
import type { MoveForm } from '../../src/protocol';
import { slotsByMaster } from '../../src/topologies/slots/plans/moves';
import { localize, number, t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import type { Scene } from '../state/scene';
import { heading, iconButton, textButton } from '../widgets/controls';
import { statusIcon } from '../widgets/marks';
import { closeForm, type FormDraft, type Masters, openPlan } from './draft';
import { estimateLines, estimateOf } from './estimate';
import { formFields } from './form-fields';
import { start } from './progress';

function title(form: MoveForm): string {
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
export function form(draft: FormDraft, scene: Scene): VNode {
  const masters = slotsByMaster(scene.snapshot).map((master) => ({
    ...master,
    name: nameWithin(master, scene.snapshot),
  }));
  const { redraw } = scene.act;
  const changed = () => {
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
      after: (section) => enter(section, draft),
    },
    heading(
      'migration-title',
      title(draft.form),
      undefined,
      iconButton('close', t('Close'), () => closeForm(redraw), { kind: 'small' }),
    ),
    el('div', { class: 'form', key: 'fields' }, ...formFields(draft, masters, changed)),
    ...plan(draft, masters, scene),
  );
}

let entered = 0;

/**
 * Moves the focus to a form that was just opened. Waits for the next frame, because the form is not in the document
 * yet.
 */
function enter(section: Element, { serial }: FormDraft): void {
  if (entered === serial) return;
  entered = serial;
  requestAnimationFrame(() => {
    section.scrollIntoView({ block: 'nearest' });
    section.querySelector<HTMLElement>('vscode-dropdown, vscode-text-field')?.focus({ preventScroll: true });
  });
}

function plan(draft: FormDraft, masters: Masters, scene: Scene): readonly Child[] {
  const planned = openPlan(scene);
  if (planned === undefined || typeof planned === 'string')
    return [sentence('pending', planned ?? ''), buttons(draft, [], scene)];
  if (planned.kind !== 'move')
    return [
      sentence(planned.kind === 'nothing' ? 'ok' : 'warning', localize(planned.why)),
      buttons(draft, [], scene),
    ];
  const { redraw } = scene.act;
  const emptied = planned.shares.filter(({ before, after }) => before > 0 && after === 0);
  return [
    estimateLines(estimateOf(planned.moves, draft, scene.act), draft, redraw),
    // Servers do this to a master that loses its last slot (`cluster-allow-replica-migration`).
    ...emptied.map(({ id, name }) =>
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
    buttons(draft, planned.moves, scene),
  ];
}

const sentence = (level: 'ok' | 'warning' | 'pending', words: string): VNode =>
  el('p', { class: 'verdict', role: 'status', key: 'verdict' }, statusIcon(level), words);

const MAX_RANGES = 12;

/** Which slots move from where to where. */
function moveList(moves: readonly Move[], masters: Masters): VNode {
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
          t('{0} → {1}: {2} slots', nameOf(from), nameOf(to), number(countSlots(slots))),
          el('span', { class: 'dim' }, ` ${formatSlots(slots, MAX_RANGES)}`),
        ),
      ),
    ),
  );
}

function buttons(draft: FormDraft, moves: readonly Move[], { act }: Scene): VNode {
  const count = moves.reduce((sum, { slots }) => sum + countSlots(slots), 0);
  const label =
    count === 0 ? t('Move Slots') : count === 1 ? t('Move 1 Slot') : t('Move {0} Slots', number(count));
  return el(
    'div',
    { class: 'strip', key: 'buttons' },
    textButton(label, () => start(draft, moves, act), {
      key: 'start',
      kind: 'primary',
      disabled: count === 0 || draft.starting,
    }),
    textButton(t('Cancel'), () => closeForm(act.redraw), { key: 'cancel' }),
    draft.refused !== undefined &&
      el('p', { class: 'failed', role: 'alert', key: 'refused' }, statusIcon('error'), draft.refused),
  );
}
