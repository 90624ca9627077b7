import { formatBytes } from '../../src/core/model/format';
import type { MigrationEstimate, Move, MoveMethod } from '../../src/core/model/slots/migration-progress';
import type { CallResult } from '../../src/protocol';
import { localize, number, t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import type { PageActions } from '../state/scene';
import { textButton } from '../widgets/controls';
import { statusIcon } from '../widgets/marks';
import type { FormDraft } from './draft';
import { radioGroup } from './fields';

/** Typing changes the plan with every keystroke, so the estimate is only requested after a pause, ms. */
const PAUSE_MS = 350;

export type Estimate =
  | { readonly kind: 'asking' }
  | { readonly kind: 'known'; readonly value: MigrationEstimate }
  | { readonly kind: 'failed'; readonly message: string };

let asked = '';
let estimate: Estimate = { kind: 'asking' };
let timer: ReturnType<typeof setTimeout> | undefined;

/** The estimate for these moves as far as it is known; requests a new one if the moves changed or the form is new. */
export function estimateOf(
  moves: readonly Move[],
  { serial }: FormDraft,
  { ask, redraw }: PageActions,
): Estimate {
  const key = JSON.stringify([serial, moves]);
  if (key !== asked) {
    asked = key;
    estimate = { kind: 'asking' };
    clearTimeout(timer);
    timer = setTimeout(() => {
      ask({ name: 'estimateMigration', moves }).then((result) => {
        // The moves have changed meanwhile.
        if (asked !== key) return;
        estimate = read(result);
        redraw();
      });
    }, PAUSE_MS);
  }
  return estimate;
}

function read(result: CallResult): Estimate {
  if (!result.ok) return { kind: 'failed', message: result.message };
  const { value } = result;
  return isEstimate(value)
    ? { kind: 'known', value }
    : { kind: 'failed', message: t('The reply could not be read.') };
}

function isEstimate(v: unknown): v is MigrationEstimate {
  if (typeof v !== 'object' || v === null) return false;
  const { keys, bytes, method, why } = v as Partial<Record<keyof MigrationEstimate, unknown>>;
  return (
    [keys, bytes].every(Number.isFinite) &&
    (method === 'atomic' || method === 'keyByKey') &&
    typeof why === 'object'
  );
}

export function methodWord(method: MoveMethod): string {
  return method === 'atomic' ? t('atomic') : t('key by key');
}

/** Keys, bytes and method with its reason; also the alternative method if there is a choice. */
export function estimateLines(estimate: Estimate, draft: FormDraft, redraw: () => void): Child {
  switch (estimate.kind) {
    case 'asking':
      return sum(el('b', { key: 'counting' }, t('Counting keys…')));
    case 'failed':
      return sum(
        el(
          'p',
          { key: 'failed' },
          statusIcon('error'),
          t('Keys could not be counted: {0}', estimate.message),
        ),
        textButton(t('Try Again'), () => {
          asked = '';
          redraw();
        }),
      );
    case 'known':
      break;
  }
  const { keys, bytes, method, why } = estimate.value;
  const size = keys === 1 ? t('1 key') : t('{0} keys', number(keys));
  return sum(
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

const sum = (...children: Child[]): VNode =>
  el('div', { class: 'sum', role: 'status', key: 'estimate' }, ...children);
