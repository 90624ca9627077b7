import { awaitsManualSetup } from '../../src/core/model/manual-mode';
import { localize, t } from '../l10n';
import { currentSlotMoveDraft } from '../migration/draft';
import { migrationForm } from '../migration/form';
import { el, type VNode } from '../rendering/elements';
import type { RenderContext } from '../state/render-context';
import type { RunningAction } from '../state/running-actions';
import { actionLabel } from '../widgets/action-labels';
import { iconButton, textButton } from '../widgets/controls';
import { statusIcon } from '../widgets/status-icon';
import { activityPanel, autoExpandRecentFailover, failoverBelowDiagram } from './activity';
import { hasRoomBelowDiagram, placeBelowDiagram } from './below';
import { clientAccessDetails } from './client-access';
import { exercisePanel } from './exercise';
import { failoverConditionsDetails } from './failover-conditions';
import { findingsPanel } from './findings';
import { nextStartDetails } from './next-start';
import { nodePanel } from './node';

/** Details beside the diagram: the open form, a node, the findings or the activity. */
export function sidePanel(context: RenderContext): VNode {
  const { selectedNode, snapshot } = context;
  const draft = snapshot.shape === 'cluster' ? currentSlotMoveDraft() : undefined;
  const showsFindings = !draft && !selectedNode && context.sidePanel.kind === 'findings';
  autoExpandRecentFailover(context);
  const hasSpaceBelow = hasRoomBelowDiagram(context);
  const children = draft
    ? [migrationForm(draft, context)]
    : selectedNode
      ? [
          ...exercisePanel(context),
          ...nodePanel(selectedNode, context),
          hasSpaceBelow && failoverBelowDiagram(context),
        ]
      : showsFindings
        ? hasSpaceBelow
          ? [
              placeBelowDiagram(...findingsPanel(context), nextStartDetails(context)),
              ...activityPanel(context, false),
            ]
          : [...findingsPanel(context), nextStartDetails(context)]
        : [...exercisePanel(context), ...activityPanel(context, hasSpaceBelow)];
  return el(
    'aside',
    {
      key: 'side-panel',
      class: showsFindings ? 'side-panel of-findings' : 'side-panel',
      'aria-label': t('Details'),
    },
    runningActionNote(
      context.runningActionOf() ?? (selectedNode && context.runningActionOf(selectedNode.id)),
    ),
    !draft &&
      !selectedNode &&
      !awaitsManualSetup(snapshot) &&
      context.uncheckedNote &&
      el('p', { key: 'not checked', class: 'not-checked dim' }, localize(context.uncheckedNote)),
    !draft && !selectedNode && !snapshot.exercise && clientAccessDetails(context),
    !draft &&
      !selectedNode &&
      !snapshot.exercise &&
      failoverConditionsDetails(context.failoverConditions ?? []),
    !draft && !selectedNode && context.sidePanel.kind !== 'findings' && nextStartDetails(context),
    ...children,
  );
}

/** An action started here that is still running or has failed, in a live region for screen readers. */
export function runningActionNote(runningAction: RunningAction | undefined): VNode {
  const label = runningAction && actionLabel(runningAction.action).replace('…', '');
  // Such an action begins with a question, and shows its own progress once that is answered.
  const startsWithPrompt = runningAction && actionLabel(runningAction.action).endsWith('…');
  return el(
    'div',
    { key: 'running', class: 'running', role: 'status' },
    runningAction?.kind === 'running' &&
      (runningAction.isExtensionUnresponsive || !(startsWithPrompt || runningAction.isAsking)) &&
      el(
        'p',
        { key: 'doing' },
        runningAction.isExtensionUnresponsive
          ? t('{0}: still waiting for the extension to respond', label ?? '')
          : t('{0}: in progress', label ?? ''),
      ),
    runningAction?.kind === 'failed' &&
      el(
        'p',
        { key: 'failed', class: 'failed' },
        statusIcon('error'),
        el('span', {}, t('{0} failed: {1}', label ?? '', runningAction.message)),
        iconButton('close', t('Close'), runningAction.dismiss, { kind: 'small' }),
      ),
    runningAction?.kind === 'failed' &&
      runningAction.remedies.length > 0 &&
      el(
        'div',
        { key: 'remedies', class: 'strip' },
        ...runningAction.remedies.map(({ title, run }) => textButton(title, run, { kind: 'second' })),
      ),
  );
}
