import { isBeingWired } from '../../src/core/model/manual-mode';
import { localize, t } from '../l10n';
import { currentDraft } from '../migration/draft';
import { migrationForm } from '../migration/form';
import { el, type VNode } from '../rendering/elements';
import type { RunningAction } from '../state/running-actions';
import type { PageScene } from '../state/scene';
import { actionLabel } from '../widgets/action-labels';
import { iconButton, textButton } from '../widgets/controls';
import { statusIcon } from '../widgets/marks';
import { activityPanel, expandRecentTakeover, failoverBelow } from './activity';
import { belowDiagram, hasRoomBelow } from './below';
import { accessDetails } from './client-access';
import { exercisePanel } from './exercise';
import { failoverDetails } from './failover-conditions';
import { findingsPanel } from './findings';
import { nextStartDetails } from './next-start';
import { nodePanel } from './node';

/** Details beside the diagram: the open form, a node, the findings or the activity. */
export function sidePanel(scene: PageScene): VNode {
  const { selected, snapshot } = scene;
  const draft = snapshot.shape === 'cluster' ? currentDraft() : undefined;
  const showsFindings = !draft && !selected && scene.sidePanel.kind === 'findings';
  expandRecentTakeover(scene);
  const hasSpaceBelow = hasRoomBelow(scene);
  const children = draft
    ? [migrationForm(draft, scene)]
    : selected
      ? [...exercisePanel(scene), ...nodePanel(selected, scene), hasSpaceBelow && failoverBelow(scene)]
      : showsFindings
        ? hasSpaceBelow
          ? [belowDiagram(...findingsPanel(scene), nextStartDetails(scene)), ...activityPanel(scene, false)]
          : [...findingsPanel(scene), nextStartDetails(scene)]
        : [...exercisePanel(scene), ...activityPanel(scene, hasSpaceBelow)];
  return el(
    'aside',
    {
      key: 'side-panel',
      class: showsFindings ? 'side-panel of-findings' : 'side-panel',
      'aria-label': t('Details'),
    },
    runningActionNote(scene.runningAction() ?? (selected && scene.runningAction(selected.id))),
    !draft &&
      !selected &&
      !isBeingWired(snapshot) &&
      scene.notChecked &&
      el('p', { key: 'not checked', class: 'not-checked dim' }, localize(scene.notChecked)),
    !draft && !selected && !snapshot.exercise && accessDetails(scene),
    !draft && !selected && !snapshot.exercise && failoverDetails(scene.conditions ?? []),
    !draft && !selected && scene.sidePanel.kind !== 'findings' && nextStartDetails(scene),
    ...children,
  );
}

/** An action started here that is still running or has failed, in a live region for screen readers. */
export function runningActionNote(running: RunningAction | undefined): VNode {
  const label = running && actionLabel(running.action).replace('…', '');
  // Such an action begins with a question, and shows its own progress once that is answered.
  const asksFirst = running && actionLabel(running.action).endsWith('…');
  return el(
    'div',
    { key: 'running', class: 'running', role: 'status' },
    running?.kind === 'running' &&
      (running.isSilent || !asksFirst) &&
      el(
        'p',
        { key: 'doing' },
        running.isSilent
          ? t('{0}: still waiting for the extension to respond', label ?? '')
          : t('{0}: in progress', label ?? ''),
      ),
    running?.kind === 'failed' &&
      el(
        'p',
        { key: 'failed', class: 'failed' },
        statusIcon('error'),
        el('span', {}, t('{0} failed: {1}', label ?? '', running.message)),
        iconButton('close', t('Close'), running.close, { kind: 'small' }),
      ),
    running?.kind === 'failed' &&
      running.remedies.length > 0 &&
      el(
        'div',
        { key: 'remedies', class: 'strip' },
        ...running.remedies.map(({ title, run }) => textButton(title, run, { kind: 'second' })),
      ),
  );
}
