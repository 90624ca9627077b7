import { formatSlots, toSlotRanges } from '../../src/core/model/slot-ranges';
import type { MigrationProgress, SlotMove } from '../../src/core/model/slots/migration-progress';
import { isReadOnly } from '../../src/core/model/sources';
import type { MigrationAction, MigrationStatus } from '../../src/protocol';
import { figureCell, type HeaderContent, textCells } from '../header/parts';
import { formatNumber, localize, localizeDuration, t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import type { PageActions, PageScene } from '../state/scene';
import { textButton } from '../widgets/controls';
import { icon } from '../widgets/icons';
import { closeForm, type FormDraft } from './draft';
import { methodLabel } from './estimate';
import { hasOpenSlotsError, type OpenSlotsState, openSlotsState } from './open-slots';

let actionError: string | undefined;

/** Sends an action on the migration. Its effect shows in the migration's progress. */
function sendMigrationAction(action: MigrationAction, { ask, redraw }: PageActions): void {
  actionError = undefined;
  ask({ name: 'migration', action }).then((result) => {
    if (!result.ok) actionError = result.message;
    redraw();
  });
}

/** The header while this window moves slots, or if slots were left half moved; undefined otherwise. */
export function migrationHeader(openSlots: readonly number[], scene: PageScene): HeaderContent | undefined {
  const { snapshot, migration, asOf, findings } = scene;
  if (snapshot.shape !== 'cluster' || isReadOnly(snapshot)) return undefined;
  const { progress } = migration;
  const isStarting = isMigrationStarting(migration);
  const slotsState = openSlotsState(snapshot.id, openSlots, progress !== undefined || isStarting, asOf);
  if (progress) return runningMigrationHeader(progress, scene);
  if (isStarting)
    return { tone: 'busy', sentence: t('Moving slots'), cells: textCells([t('State'), t('Preparing…')]) };
  if (slotsState === 'none' || hasOpenSlotsError(findings)) return undefined;
  return openSlotsHeader(openSlots, slotsState, scene);
}

function runningMigrationHeader(progress: MigrationProgress, { pageActions }: PageScene): HeaderContent {
  const { state, method, slotsDone, slotsTotal, keysDone, keysTotal, keysPerSecond, remainingMs } = progress;
  const controlButton = (label: string, action: MigrationAction, disabled = false) =>
    textButton(label, () => sendMigrationAction(action, pageActions), {
      key: action,
      kind: 'small',
      disabled,
    });
  const share = slotsTotal === 0 ? 0 : slotsDone / slotsTotal;
  return {
    tone: 'busy',
    sentence: slotsTotal === 1 ? t('Moving 1 slot') : t('Moving {0} slots', formatNumber(slotsTotal)),
    title: `${migrationStateLabel(progress)} · ${methodLabel(method)}`,
    aside: [
      actionError !== undefined &&
        el('span', { key: 'refused', class: 'failed', role: 'alert' }, actionError),
      state === 'paused'
        ? controlButton(t('Continue'), 'continue')
        : controlButton(t('Pause'), 'pause', state === 'cancelling'),
      controlButton(t('Cancel'), 'cancel', state === 'cancelling'),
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
          formatNumber(slotsDone),
          el('small', {}, `/ ${formatNumber(slotsTotal)}`),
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
      figureCell(t('Keys'), formatNumber(keysDone), `/ ${formatNumber(keysTotal)}`),
      state === 'running'
        ? figureCell(t('Speed'), t('{0} keys/s', formatNumber(Math.round(keysPerSecond))))
        : figureCell(t('State'), migrationStateLabel(progress)),
      state === 'running' &&
        remainingMs !== undefined &&
        figureCell(t('Time left'), localizeDuration(remainingMs)),
    ),
  };
}

function migrationStateLabel({ state, current }: MigrationProgress): string {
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

/** The activity's item for the moves in progress, with their remarks. */
export function runningMigrationItem({ migration, snapshot }: PageScene): Child {
  const { progress } = migration;
  if (!progress) return undefined;
  const nameOf = (id: string) => snapshot.nodes.find((n) => n.id === id)?.name ?? id;
  const step = (key: string, label: string): VNode =>
    el('li', { key, class: 'now' }, el('i', { class: 'b' }), el('span', {}, label));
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
function openSlotsHeader(
  openSlots: readonly number[],
  slotsState: OpenSlotsState,
  { pageActions }: PageScene,
): HeaderContent {
  const actionButton = (label: string, action: MigrationAction) =>
    textButton(label, () => sendMigrationAction(action, pageActions), { key: action, kind: 'second' });
  const isMoving = slotsState === 'moving';
  return {
    tone: isMoving ? 'busy' : 'warning',
    sentence: describeOpenSlots(openSlots.length, slotsState),
    aside: [actionButton(t('Finish'), 'finish'), actionButton(t('Undo'), 'undo')],
    cells: textCells(
      [t('Slots'), formatSlots(toSlotRanges(openSlots), 4)],
      [
        t('What to do'),
        actionError ??
          (isMoving
            ? t('Wait until the migration has finished, unless you are sure that no migration is running.')
            : t(
                '“Finish” moves these slots to their targets; “Undo” returns them to their sources. No keys are lost either way.',
              )),
      ],
    ),
  };
}

function describeOpenSlots(count: number, slotsState: OpenSlotsState): string {
  if (slotsState === 'moving') return t('Another client is moving slots ({0} open)', formatNumber(count));
  if (count === 1) {
    return slotsState === 'left'
      ? t('Unfinished migration: 1 slot is open')
      : t('1 slot is open: a migration is running or was interrupted');
  }
  return slotsState === 'left'
    ? t('Unfinished migration: {0} slots are open', formatNumber(count))
    : t('{0} slots are open: a migration is running or was interrupted', formatNumber(count));
}

/**
 * Set from the extension's confirmation that the migration has started until its first status arrives; holds the last
 * outcome known before.
 */
let pendingStart: { readonly previousEnd: MigrationStatus['ended'] } | undefined;
let latestEnd: MigrationStatus['ended'];

/** Asks the extension to start the migration. The form stays open until it has started, or shows why it did not. */
export function startMigration(
  draft: FormDraft,
  moves: readonly SlotMove[],
  { ask, redraw }: PageActions,
): void {
  draft.starting = true;
  draft.refused = undefined;
  redraw();
  const { method } = draft;
  ask({ name: 'startMigration', moves, ...(method && { method }) }).then((result) => {
    draft.starting = false;
    if (result.ok) {
      pendingStart = { previousEnd: latestEnd };
      closeForm(redraw);
      return;
    }
    draft.refused = result.message;
    redraw();
  });
}

/** Whether a migration has started but has not reported any status yet. */
export function isMigrationStarting({ progress, ended }: MigrationStatus): boolean {
  latestEnd = ended;
  if (progress || (ended && ended !== pendingStart?.previousEnd)) pendingStart = undefined;
  return pendingStart !== undefined;
}
