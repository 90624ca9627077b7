import { formatSlots, rangesOf } from '../../src/core/model/slot-ranges';
import type { MigrationProgress, Move } from '../../src/core/model/slots/migration-progress';
import { isReadOnly } from '../../src/core/model/sources';
import type { MigrationAction, MigrationStatus } from '../../src/protocol';
import { cell, type Header, told } from '../header/parts';
import { duration, localize, number, t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import type { PageActions, Scene } from '../state/scene';
import { textButton } from '../widgets/controls';
import { icon } from '../widgets/icons';
import { closeForm, type FormDraft } from './draft';
import { methodWord } from './estimate';
import { type Openness, openSlotsState, tangled } from './open-slots';

let refusal: string | undefined;

/** Sends an action on the migration. Its effect shows in the migration's progress. */
function order(action: MigrationAction, { ask, redraw }: PageActions): void {
  refusal = undefined;
  ask({ name: 'migration', action }).then((result) => {
    if (!result.ok) refusal = result.message;
    redraw();
  });
}

/** The header while this window moves slots, or if slots were left half moved; undefined otherwise. */
export function migrationHeader(open: readonly number[], scene: Scene): Header | undefined {
  const { snapshot, migration, asOf, findings } = scene;
  if (snapshot.shape !== 'cluster' || isReadOnly(snapshot)) return undefined;
  const { progress } = migration;
  const begins = isBeginning(migration);
  const openness = openSlotsState(snapshot.id, open, progress !== undefined || begins, asOf);
  if (progress) return running(progress, scene);
  if (begins) return { tone: 'busy', says: t('Moving slots'), cells: told([t('State'), t('Preparing…')]) };
  if (openness === 'none' || tangled(findings)) return undefined;
  return leftOpen(open, openness, scene);
}

function running(progress: MigrationProgress, { act }: Scene): Header {
  const { state, method, slotsDone, slotsTotal, keysDone, keysTotal, keysPerSecond, remainingMs } = progress;
  const brake = (label: string, action: MigrationAction, disabled = false) =>
    textButton(label, () => order(action, act), { key: action, kind: 'small', disabled });
  const share = slotsTotal === 0 ? 0 : slotsDone / slotsTotal;
  return {
    tone: 'busy',
    says: slotsTotal === 1 ? t('Moving 1 slot') : t('Moving {0} slots', number(slotsTotal)),
    title: `${stateWord(progress)} · ${methodWord(method)}`,
    aside: [
      refusal !== undefined && el('span', { key: 'refused', class: 'failed', role: 'alert' }, refusal),
      state === 'paused'
        ? brake(t('Continue'), 'continue')
        : brake(t('Pause'), 'pause', state === 'cancelling'),
      brake(t('Cancel'), 'cancel', state === 'cancelling'),
    ],
    cells: el(
      'dl',
      { key: 'moving', class: 'cells moves' },
      el(
        'div',
        { key: 'slots', class: 'cell grow' },
        el('dt', {}, t('Slots')),
        el(
          'dd',
          {},
          number(slotsDone),
          el('small', {}, `/ ${number(slotsTotal)}`),
          el(
            'span',
            {
              class: 'track',
              role: 'progressbar',
              'aria-label': t('Slots moved'),
              'aria-valuemin': 0,
              'aria-valuemax': slotsTotal,
              'aria-valuenow': slotsDone,
            },
            el('i', { css: { transform: `scaleX(${share.toFixed(4)})` } }),
          ),
        ),
      ),
      cell(t('Keys'), number(keysDone), `/ ${number(keysTotal)}`),
      state === 'running'
        ? cell(t('Speed'), t('{0} keys/s', number(Math.round(keysPerSecond))))
        : cell(t('State'), stateWord(progress)),
      state === 'running' && remainingMs !== undefined && cell(t('Time left'), duration(remainingMs)),
    ),
  };
}

function stateWord({ state, current }: MigrationProgress): string {
  switch (state) {
    case 'running':
      return t('in progress');
    case 'paused':
      // Servers that move whole slots themselves, or a slot with very many keys, cannot be paused immediately.
      return current.length === 0 ? t('paused') : t('pausing: the current batch is finishing');
    case 'cancelling':
      return t('canceling once no slot is half moved');
  }
}

const MAX_MOVES = 6;

/** The moves in progress and what the user should know about them, for the activity. */
export function runningMigration({ migration, snapshot }: Scene): Child {
  const { progress } = migration;
  if (!progress) return undefined;
  const nameOf = (id: string) => snapshot.nodes.find((n) => n.id === id)?.name ?? id;
  const step = (key: string, words: string): VNode =>
    el('li', { key, class: 'now' }, el('i', { class: 'b' }), el('span', {}, words));
  return el(
    'li',
    { key: 'migration', class: 'entry' },
    icon('move'),
    el('p', {}, t('Moving slots')),
    el(
      'ol',
      { class: 'steps' },
      ...progress.remarks.map((remark, i) => step(`remark ${i}`, localize(remark))),
      ...progress.current
        .slice(0, MAX_MOVES)
        .map(({ from, to, slots }) =>
          step(`${from} ${to}`, `${nameOf(from)} → ${nameOf(to)}: ${formatSlots(slots)}`),
        ),
    ),
  );
}

/**
 * Slots are open although this window runs no migration: says what that means, and offers to finish or undo their
 * moves.
 */
function leftOpen(open: readonly number[], openness: Openness, { act }: Scene): Header {
  const way = (label: string, action: MigrationAction) =>
    textButton(label, () => order(action, act), { key: action, kind: 'second' });
  const isMoving = openness === 'moving';
  return {
    tone: isMoving ? 'busy' : 'warning',
    says: whatIsOpen(open.length, openness),
    aside: [way(t('Finish'), 'finish'), way(t('Undo'), 'undo')],
    cells: told(
      [t('Slots'), formatSlots(rangesOf(open), 4)],
      [
        t('What to do'),
        refusal ??
          (isMoving
            ? t('Wait until the migration has finished, unless you are sure that no migration is running.')
            : t(
                '“Finish” moves these slots to their targets; “Undo” returns them to their sources. No keys are lost either way.',
              )),
      ],
    ),
  };
}

function whatIsOpen(count: number, openness: Openness): string {
  if (openness === 'moving') return t('Another client is moving slots ({0} open)', number(count));
  if (count === 1) {
    return openness === 'left'
      ? t('Unfinished migration: 1 slot is open')
      : t('1 slot is open: a migration is running or was interrupted');
  }
  return openness === 'left'
    ? t('Unfinished migration: {0} slots are open', number(count))
    : t('{0} slots are open: a migration is running or was interrupted', number(count));
}

/**
 * Set from the extension's confirmation that the migration has started until its first status arrives; holds the last
 * outcome known before.
 */
let begun: { readonly before: MigrationStatus['ended'] } | undefined;
let latest: MigrationStatus['ended'];

/** Asks the extension to start the migration. The form stays open until it has started, or shows why it did not. */
export function start(draft: FormDraft, moves: readonly Move[], { ask, redraw }: PageActions): void {
  draft.starting = true;
  draft.refused = undefined;
  redraw();
  const { method } = draft;
  ask({ name: 'startMigration', moves, ...(method && { method }) }).then((result) => {
    draft.starting = false;
    if (result.ok) {
      begun = { before: latest };
      closeForm(redraw);
      return;
    }
    draft.refused = result.message;
    redraw();
  });
}

/** Whether a migration has started but has not reported any status yet. */
export function isBeginning({ progress, ended }: MigrationStatus): boolean {
  latest = ended;
  if (progress || (ended && ended !== begun?.before)) begun = undefined;
  return begun !== undefined;
}
