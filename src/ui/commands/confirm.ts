import { window } from 'vscode';
import type { ChosenNode, NodeActionName, RestartOptions } from '../../app/node-actions';
import { consequencesOf } from '../../app/node-consequences';
import { type FailoverStep, stepLines } from '../../domain/failover/failover-plan';
import { Cancelled } from '../../domain/failure';
import type { Text } from '../../domain/text';
import type { EngineMonitor } from '../../monitor/engine-monitor';
import { localize, t } from '../localize';
import { withViewProgress } from './progress';

/**
 * Shows which commands will be sent to which nodes, and the consequences, before anything is done.
 * @param yes label of the confirming button
 * @throws Cancelled if the user declines
 */
export async function confirmPlan(
  question: string,
  remarks: readonly Text[],
  steps: readonly FailoverStep[],
  yes: string,
): Promise<void> {
  const detail = [...remarks.map(localize), '', ...stepLines(steps).map(localize)].join('\n');
  if ((await window.showWarningMessage(question, { modal: true, detail }, yes)) !== yes)
    throw new Cancelled();
}

/**
 * Asks for confirmation if an action on nodes deletes data, or also affects servers that were not chosen.
 * @returns what the user has agreed to
 * @throws Cancelled if the user declines
 */
export async function confirmNodeAction(
  monitor: EngineMonitor,
  action: NodeActionName,
  chosen: readonly ChosenNode[],
): Promise<RestartOptions> {
  const nodes = chosen.map(({ node }) => node);
  const { warnings, ...agreed } = await withViewProgress(monitor.log, () =>
    consequencesOf(monitor, action, nodes),
  );
  await confirmWarnings(warnings);
  return agreed;
}

export const confirmStop = (monitor: EngineMonitor, chosen: readonly ChosenNode[]): Promise<unknown> =>
  confirmNodeAction(monitor, 'stop', chosen);

/** Asks for confirmation if there are warnings. @throws Cancelled */
export async function confirmWarnings(warnings: readonly Text[]): Promise<void> {
  if (warnings.length === 0) return;
  const yes = t('Continue');
  const answer = await window.showWarningMessage(warnings.map(localize).join('\n'), { modal: true }, yes);
  if (answer !== yes) throw new Cancelled();
}

/** Asks for confirmation before backups are deleted. @throws Cancelled */
export async function confirmDeletion(names: readonly string[]): Promise<void> {
  const remove = t('Delete');
  const [first = ''] = names;
  const question =
    names.length === 1 ? t('Delete the backup "{0}"?', first) : t('Delete {0} backups?', names.length);
  const detail = [...(names.length === 1 ? [] : [...names, '']), t('This cannot be undone.')].join('\n');
  if ((await window.showWarningMessage(question, { modal: true, detail }, remove)) !== remove)
    throw new Cancelled();
}
