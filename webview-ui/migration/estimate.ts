import { formatBytes } from '../../src/core/model/format';
import type {
  MigrationEstimate,
  MigrationMethod,
  SlotMove,
} from '../../src/core/model/slots/migration-progress';
import type { PageCallResult } from '../../src/protocol';
import { formatLocalNumber, localize, t } from '../l10n';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import type { PageActions } from '../state/render-context';
import { textButton } from '../widgets/controls';
import { statusIcon } from '../widgets/status-icon';
import type { SlotMoveDraft } from './draft';
import { radioGroup } from './fields';

/** Typing changes the plan with every keystroke, so the estimate is only requested after a pause, ms. */
const ESTIMATE_DELAY_MS = 350;

export type MigrationEstimateState =
  | { readonly kind: 'asking' }
  | { readonly kind: 'known'; readonly value: MigrationEstimate }
  | { readonly kind: 'failed'; readonly message: string };

let requestedMovesKey = '';
let estimate: MigrationEstimateState = { kind: 'asking' };
let requestTimer: ReturnType<typeof setTimeout> | undefined;

/** The estimate for these moves as far as it is known; requests a new one if the moves changed or the form is new. */
export function getOrRequestEstimate(
  moves: readonly SlotMove[],
  { serial }: SlotMoveDraft,
  { callExtension: request, redraw }: PageActions,
): MigrationEstimateState {
  const key = JSON.stringify([serial, moves]);
  if (key !== requestedMovesKey) {
    requestedMovesKey = key;
    estimate = { kind: 'asking' };
    clearTimeout(requestTimer);
    requestTimer = setTimeout(() => {
      request({ name: 'estimateMigration', moves }).then((result) => {
        // The moves have changed meanwhile.
        if (requestedMovesKey !== key) return;
        estimate = toEstimateState(result);
        redraw();
      });
    }, ESTIMATE_DELAY_MS);
  }
  return estimate;
}

function toEstimateState(result: PageCallResult): MigrationEstimateState {
  if (!result.ok) return { kind: 'failed', message: result.message };
  const { value } = result;
  return isEstimate(value)
    ? { kind: 'known', value }
    : { kind: 'failed', message: t('The reply could not be read.') };
}

function isEstimate(value: unknown): value is MigrationEstimate {
  if (typeof value !== 'object' || value === null) return false;
  const { keys, bytes, method, why } = value as Partial<Record<keyof MigrationEstimate, unknown>>;
  return (
    [keys, bytes].every(Number.isFinite) &&
    (method === 'atomic' || method === 'keyByKey') &&
    typeof why === 'object'
  );
}

export function migrationMethodLabel(method: MigrationMethod): string {
  return method === 'atomic' ? t('atomic') : t('key by key');
}

/** Keys, bytes and method with its reason; also the alternative method if there is a choice. */
export function migrationEstimateBox(
  estimate: MigrationEstimateState,
  draft: SlotMoveDraft,
  redraw: () => void,
): VNodeChild {
  switch (estimate.kind) {
    case 'asking':
      return estimateBox(el('b', { key: 'counting' }, t('Counting keys…')));
    case 'failed':
      return estimateBox(
        el(
          'p',
          { key: 'failed' },
          statusIcon('error'),
          t('Keys could not be counted: {0}', estimate.message),
        ),
        textButton(t('Try Again'), () => {
          requestedMovesKey = '';
          redraw();
        }),
      );
    case 'known':
      break;
  }
  const { keys, bytes, method, why } = estimate.value;
  const size = keys === 1 ? t('1 key') : t('{0} keys', formatLocalNumber(keys));
  return estimateBox(
    el('b', { key: 'size' }, size),
    el('p', { key: 'why', class: 'dim' }, `${formatBytes(bytes)} · ${localize(why)}`),
    // Every server can move single keys, so there is only a choice if whole slots can be moved too.
    method === 'atomic' &&
      radioGroup(
        'move-method',
        t('Method'),
        [
          ['atomic', t('atomic: the servers move whole slots at once')],
          ['keyByKey', t('key by key')],
        ],
        draft.method ?? 'atomic',
        (chosen) => {
          // Undefined rather than 'atomic': the extension determines the best method again at the start, and can then
          // fall back.
          draft.method = chosen === 'keyByKey' ? chosen : undefined;
          redraw();
        },
      ),
  );
}

const estimateBox = (...children: VNodeChild[]): VNode =>
  el('div', { class: 'sum', role: 'status', key: 'estimate' }, ...children);
