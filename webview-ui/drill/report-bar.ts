import type { ReportAction } from '../../src/protocol';
import { t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import { formatFullTime } from '../side-panel/activity';
import type { PageScene } from '../state/scene';
import { actionLabel } from '../widgets/action-labels';
import { iconButton, textButton } from '../widgets/controls';

/**
 * The top of a report: the way back, what it is about, and what can be done with it.
 * @param at identifies the report
 */
export function reportBar(
  title: string,
  at: number,
  { pageActions, runningAction }: PageScene,
  ...extraButtons: Child[]
): VNode {
  const disabled = runningAction('report')?.kind === 'running';
  const button = (action: ReportAction, icon: 'markdown' | 'save') =>
    textButton(actionLabel(action), () => pageActions.call({ name: 'report', action, drill: at }), {
      icon,
      kind: 'quiet',
      disabled,
    });
  return el(
    'div',
    { class: 'bar' },
    iconButton('arrow-left', t('Back to the dashboard'), () => pageActions.showDrill(undefined)),
    el('p', { class: 'title' }, title),
    el('p', { class: 'facts' }, formatFullTime(at).slice(0, 16)),
    el(
      'div',
      { class: 'acts', role: 'toolbar', 'aria-label': t('Actions on this report') },
      ...extraButtons,
      button('copyReport', 'markdown'),
      button('saveReport', 'save'),
    ),
  );
}
