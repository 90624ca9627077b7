import { formatTimeOfDay, localize, localizeAndJoin, t } from '../l10n';
import { el, type VNode } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';
import { textButton } from '../widgets/controls';
import { dataLossActions } from '../widgets/loss-actions';
import { withUnbreakableNames } from '../widgets/unbreakable-names';

let revealedLossId: string | undefined;

/** Heal Partition can be clicked while the page is scrolled down, from where its result would not be seen. */
function revealOnce(lossId: string): void {
  if (lossId === revealedLossId) return;
  revealedLossId = lossId;
  const isTyping = document.querySelector<HTMLTextAreaElement>('#console-input:focus')?.value;
  if (!isTyping) scrollTo(0, 0);
}

/**
 * The losses of data that the user has not dismissed. A certain loss comes before later ones that are only suspected.
 */
export function dataLossBanner({ activityEntries: events, pageActions }: RenderContext): VNode | undefined {
  const newLosses = events.filter(({ loss }) => loss === 'new');
  const firstLoss = newLosses.find(({ severity }) => severity === 'error') ?? newLosses[0];
  if (!firstLoss) return undefined;
  const { id, at, severity, what, details = [] } = firstLoss;
  const dismiss = (): void => void pageActions.callExtension({ name: 'dismissLosses', entries: [id] });
  return el(
    'div',
    { key: 'loss', class: `loss ${severity}`, afterRender: () => revealOnce(id) },
    el(
      'div',
      { role: 'alert' },
      el('p', {}, el('strong', {}, ...withUnbreakableNames(localize(what))), ` · ${formatTimeOfDay(at)}`),
      el('p', {}, ...withUnbreakableNames(localizeAndJoin(details, ' '))),
    ),
    el(
      'div',
      { class: 'loss-actions' },
      ...dataLossActions(firstLoss, pageActions).map(({ label, run }) =>
        textButton(label, run, { kind: 'second' }),
      ),
      textButton(newLosses.length > 1 ? t('Dismiss (1 of {0})', newLosses.length) : t('Dismiss'), dismiss, {
        kind: 'second',
      }),
    ),
  );
}
