import type { DrillReportAction } from '../../src/protocol';
import { t } from '../l10n';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import { formatLocalDateTime } from '../side-panel/activity';
import type { RenderContext } from '../state/render-context';
import { actionLabel } from '../widgets/action-labels';
import { iconButton, textButton } from '../widgets/controls';

/** The top of a report: the back button, the title, and the actions. @param reportTime identifies the report */
export function reportBar(
  title: string,
  reportTime: number,
  { pageActions, runningActionOf }: RenderContext,
  ...extraButtons: VNodeChild[]
): VNode {
  const disabled = runningActionOf('report')?.kind === 'running';
  const button = (action: DrillReportAction, icon: 'markdown' | 'save') =>
    textButton(
      actionLabel(action),
      () => pageActions.runCommand({ name: 'report', action, drill: reportTime }),
      {
        icon,
        kind: 'quiet',
        disabled,
      },
    );
  return el(
    'div',
    { class: 'bar' },
    iconButton('arrow-left', t('Back to the dashboard'), () => pageActions.showReport(undefined)),
    el('p', { class: 'title' }, title),
    el('p', { class: 'facts' }, formatLocalDateTime(reportTime).slice(0, 16)),
    el(
      'div',
      { class: 'acts', role: 'toolbar', 'aria-label': t('Actions on this report') },
      ...extraButtons,
      button('copyReport', 'markdown'),
      button('saveReport', 'save'),
    ),
  );
}
