import { formatSlots, toSlotRanges } from '../../src/core/model/slot-ranges';
import type { MigrationProgress, SlotMove } from '../../src/core/model/slots/migration-progress';
import { isReadOnly } from '../../src/core/model/sources';
import type { MigrationStatus, PageMigrationAction } from '../../src/protocol';
import { type HeaderContent, labeledTextCells, labeledValueCell } from '../header/parts';
import { formatLocalNumber, localize, localizeDuration, t } from '../l10n';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import type { PageActions, RenderContext } from '../state/render-context';
import { textButton } from '../widgets/controls';
import { icon } from '../widgets/icons';
import { closeSlotMoveForm, type SlotMoveDraft } from './draft';
import { migrationMethodLabel } from './estimate';
import { hasOpenSlotsError, type OpenSlotsState, observeOpenSlots } from './open-slots';

let actionError: string | undefined;

/** Sends an action on the migration. Its effect shows in the migration's progress. */
function sendMigrationAction(
  action: PageMigrationAction,
  { callExtension: request, redraw }: PageActions,
): void {
  actionError = undefined;
  request({ name: 'migration', action }).then((result) => {
    if (!result.ok) actionError = result.message;
    redraw();
  });
}

/** The header while this window moves slots, or if slots were left half moved; undefined otherwise. */
export function migrationHeader(
  openSlots: readonly number[],
  context: RenderContext,
): HeaderContent | undefined {
  const { snapshot, migrationStatus: migration, snapshotTime, findings } = context;
  if (snapshot.shape !== 'cluster' || isReadOnly(snapshot)) return undefined;
  const { progress } = migration;
  const isStarting = isMigrationStarting(migration);
  const slotsState = observeOpenSlots(
    snapshot.id,
    openSlots,
    progress !== undefined || isStarting,
    snapshotTime,
  );
  if (progress) return runningMigrationHeader(progress, context);
  if (isStarting)
    return {
      tone: 'busy',
      headline: t('Moving slots'),
      cells: labeledTextCells([t('State'), t('Preparing…')]),
    };
  if (slotsState === 'none' || hasOpenSlotsError(findings)) return undefined;
  return openSlotsHeader(openSlots, slotsState, context);
}

function runningMigrationHeader(progress: MigrationProgress, { pageActions }: RenderContext): HeaderContent {
  const { state, method, slotsDone, slotsTotal, keysDone, keysTotal, keysPerSecond, remainingMs } = progress;
  const controlButton = (label: string, action: PageMigrationAction, disabled = false) =>
    textButton(label, () => sendMigrationAction(action, pageActions), {
      key: action,
      kind: 'small',
      disabled,
    });
  const doneFraction = slotsTotal === 0 ? 0 : slotsDone / slotsTotal;
  return {
    tone: 'busy',
    headline: slotsTotal === 1 ? t('Moving 1 slot') : t('Moving {0} slots', formatLocalNumber(slotsTotal)),
    tooltip: `${migrationStateLabel(progress)} · ${migrationMethodLabel(method)}`,
    trailingControls: [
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
          formatLocalNumber(slotsDone),
          el('small', {}, `/ ${formatLocalNumber(slotsTotal)}`),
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
            el('i', { css: { transform: `scaleX(${doneFraction.toFixed(4)})` } }),
          ),
        ),
      ),
      labeledValueCell(t('Keys'), formatLocalNumber(keysDone), `/ ${formatLocalNumber(keysTotal)}`),
      state === 'running'
        ? labeledValueCell(t('Speed'), t('{0} keys/s', formatLocalNumber(Math.round(keysPerSecond))))
        : labeledValueCell(t('State'), migrationStateLabel(progress)),
      state === 'running' &&
        remainingMs !== undefined &&
        labeledValueCell(t('Time left'), localizeDuration(remainingMs)),
    ),
  };
}

function migrationStateLabel({ state, currentMoves: current }: MigrationProgress): string {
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

const MAX_LISTED_MOVES = 6;

/** The activity's item for the moves in progress, with their remarks. */
export function runningMigrationItem({ migrationStatus: migration, snapshot }: RenderContext): VNodeChild {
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
      ...progress.currentMoves
        .slice(0, MAX_LISTED_MOVES)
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
  { pageActions }: RenderContext,
): HeaderContent {
  const actionButton = (label: string, action: PageMigrationAction) =>
    textButton(label, () => sendMigrationAction(action, pageActions), { key: action, kind: 'second' });
  const isMoving = slotsState === 'moving';
  return {
    tone: isMoving ? 'busy' : 'warning',
    headline: describeOpenSlots(openSlots.length, slotsState),
    trailingControls: [actionButton(t('Finish'), 'finish'), actionButton(t('Undo'), 'undo')],
    cells: labeledTextCells(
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
  if (slotsState === 'moving')
    return t('Another client is moving slots ({0} open)', formatLocalNumber(count));
  if (count === 1) {
    return slotsState === 'left'
      ? t('Unfinished migration: 1 slot is open')
      : t('1 slot is open: a migration is running or was interrupted');
  }
  return slotsState === 'left'
    ? t('Unfinished migration: {0} slots are open', formatLocalNumber(count))
    : t('{0} slots are open: a migration is running or was interrupted', formatLocalNumber(count));
}

/**
 * Set from the extension's confirmation that the migration has started until its first status arrives; holds the last
 * outcome known before.
 */
let pendingStart: { readonly previousResult: MigrationStatus['lastOutcome'] } | undefined;
let latestResult: MigrationStatus['lastOutcome'];

/** Asks the extension to start the migration. The form stays open until it has started, or shows why it did not. */
export function requestMigrationStart(
  draft: SlotMoveDraft,
  moves: readonly SlotMove[],
  { callExtension: request, redraw }: PageActions,
): void {
  draft.starting = true;
  draft.refused = undefined;
  redraw();
  const { method } = draft;
  request({ name: 'startMigration', moves, ...(method && { method }) }).then((result) => {
    draft.starting = false;
    if (result.ok) {
      pendingStart = { previousResult: latestResult };
      closeSlotMoveForm(redraw);
      return;
    }
    draft.refused = result.message;
    redraw();
  });
}

/** Whether a migration has started but has not reported any status yet. */
export function isMigrationStarting({ progress, lastOutcome: ended }: MigrationStatus): boolean {
  latestResult = ended;
  if (progress || (ended && ended !== pendingStart?.previousResult)) pendingStart = undefined;
  return pendingStart !== undefined;
}
