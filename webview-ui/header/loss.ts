import { clock, localize, localizeAll, t } from '../l10n';
import { el, type VNode } from '../rendering/elements';
import type { Scene } from '../state/scene';
import { textButton } from '../widgets/controls';
import { lossActions } from '../widgets/loss-actions';
import { withWholeNames } from '../widgets/whole-names';

/** The losses of data that the user has not dismissed. A certain one comes before later ones that are in doubt. */
export function lossLine({ events, act }: Scene): VNode | undefined {
  const unseen = events.filter(({ loss }) => loss === 'new');
  const shown = unseen.find(({ severity }) => severity === 'error') ?? unseen[0];
  if (!shown) return undefined;
  const { id, at, severity, what, details = [] } = shown;
  const dismiss = (): void => void act.ask({ name: 'dismissLosses', entries: [id] });
  return el(
    'div',
    { key: 'loss', class: `loss ${severity}` },
    el(
      'div',
      { role: 'alert' },
      el('p', {}, el('strong', {}, ...withWholeNames(localize(what))), ` · ${clock(at)}`),
      el('p', {}, ...withWholeNames(localizeAll(details, ' '))),
    ),
    el(
      'div',
      { class: 'loss-actions' },
      ...lossActions(shown, act).map(({ label, run }) => textButton(label, run, { kind: 'second' })),
      textButton(unseen.length > 1 ? t('Dismiss (1 of {0})', unseen.length) : t('Dismiss'), dismiss, {
        kind: 'second',
      }),
    ),
  );
}
