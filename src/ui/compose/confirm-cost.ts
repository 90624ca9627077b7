/** Says what a fix costs, before any file is changed. */
import { window } from 'vscode';
import { costsOf, needsDown, withOurBackup } from '../../compose/lint/cautions';
import type { LintFix } from '../../compose/lint/lint-result';
import { listAllContainers } from '../../core/docker/containers/containers';
import { Cancelled, errorMessage, Failure } from '../../core/model/failure';
import type { Text } from '../../core/model/text';
import type { CommandContext } from '../core/command-context';
import { localize, t } from '../core/localize';

/** Keys in a volume outlive their container, so only the warning about “down” depends on containers. */
export async function costsHere(context: CommandContext, fix: LintFix): Promise<Text[]> {
  const costs = withOurBackup(costsOf(fix));
  const isUnused = costs.some(needsDown) && (await hasNoContainers(context, fix.result.services));
  return isUnused ? costs.filter((one) => !needsDown(one)) : costs;
}

/** Asks only engines that are connected already. It goes by the services, as a project can be started under any name. */
async function hasNoContainers(
  { sessions, log }: CommandContext,
  services: readonly string[],
): Promise<boolean> {
  if (!sessions.all.every(({ monitor }) => monitor.store.listed)) return false;
  try {
    const rows = await Promise.all(
      sessions.all.map(async ({ monitor }) => listAllContainers(await monitor.connect())),
    );
    return !rows.flat().some(({ facts }) => services.includes(facts.service ?? ''));
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    log.warn(`containers of a Compose project: ${errorMessage(error)}`);
    return false;
  }
}

/** @throws Cancelled */
export async function confirmCost(costs: readonly Text[]): Promise<void> {
  const detail = costs.map(localize).join('\n\n');
  if (!(await window.showWarningMessage(t('Apply this fix?'), { modal: true, detail }, t('Apply'))))
    throw new Cancelled();
}
