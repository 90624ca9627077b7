import { window } from 'vscode';
import {
  type ChosenNode,
  deletedByStopping,
  lossByRestarting,
  lossByStopping,
  type RestartOptions,
} from '../../app/node-actions';
import { type FailoverStep, stepLines } from '../../domain/failover/failover-plan';
import { Cancelled } from '../../domain/failure';
import type { NodeSnapshot } from '../../domain/snapshot';
import { type Text, text } from '../../domain/text';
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
 * Asks for confirmation before nodes are stopped, if that deletes data or also stops servers that were not chosen.
 * @throws Cancelled if the user declines
 */
export async function confirmStop(monitor: EngineMonitor, chosen: readonly ChosenNode[]): Promise<void> {
  const nodes = chosen.map(({ node }) => node);
  const losses = await withViewProgress(monitor.log, async () => [
    ...(await deletedByStopping(monitor, nodes)),
    ...(await lossByStopping(monitor, nodes)),
  ]);
  const stopsAll = (container: string, servers: string) =>
    text('Stopping {0} stops all servers in it: {1}', container, servers);
  await confirmSharedContainers(monitor, chosen, stopsAll, losses);
}

/** Does the same before nodes are restarted. @returns what the user has agreed to @throws Cancelled */
export async function confirmRestart(
  monitor: EngineMonitor,
  chosen: readonly ChosenNode[],
): Promise<RestartOptions> {
  const nodes = chosen.map(({ node }) => node);
  const restartsAll = (container: string, servers: string) =>
    text('Restarting {0} restarts all servers in it: {1}', container, servers);
  const { warnings, nodeIds } = await withViewProgress(monitor.log, () => lossByRestarting(monitor, nodes));
  await confirmSharedContainers(monitor, chosen, restartsAll, warnings);
  return { mayLoseData: nodeIds };
}

/** Does the same before nodes are killed. That their memory is lost is what the user wants. @throws Cancelled */
export async function confirmKill(monitor: EngineMonitor, chosen: readonly ChosenNode[]): Promise<void> {
  const deleted = await deletedByStopping(
    monitor,
    chosen.map(({ node }) => node),
  );
  const killsAll = (container: string, servers: string) =>
    text('Killing {0} kills all servers in it: {1}', container, servers);
  await confirmSharedContainers(monitor, chosen, killsAll, deleted);
}

/**
 * Asks for confirmation if an action on containers also affects servers that were not chosen.
 * @param toAll describes the effect on all servers of a container, which are listed
 * @param others further consequences, for which the user is asked as well
 * @throws Cancelled if the user declines
 */
export async function confirmSharedContainers(
  monitor: EngineMonitor,
  chosen: readonly ChosenNode[],
  toAll: (container: string, servers: string) => Text,
  others: readonly Text[] = [],
): Promise<void> {
  const shared = sharedContainers(
    chosen.map(({ node }) => node),
    monitor.store.topologies.flatMap(({ nodes }) => nodes),
  );
  const consequences = [
    ...others,
    ...shared.map((servers) => toAll(servers[0].container.name, servers.map(({ name }) => name).join(', '))),
  ];
  if (consequences.length === 0) return;
  const yes = t('Continue');
  const answer = await window.showWarningMessage(consequences.map(localize).join('\n'), { modal: true }, yes);
  if (answer !== yes) throw new Cancelled();
}

/**
 * The servers of each container that holds both a chosen server and one that was not chosen. A sentinel that monitors
 * two topologies appears in both, so servers are compared by container and port.
 */
function sharedContainers(
  chosen: readonly NodeSnapshot[],
  all: readonly NodeSnapshot[],
): readonly (readonly [NodeSnapshot, ...NodeSnapshot[]])[] {
  const isAmong = (nodes: readonly NodeSnapshot[], one: NodeSnapshot) =>
    nodes.some((n) => n.container.id === one.container.id && n.port === one.port);
  return [...new Set(chosen.map(({ container }) => container.id))].flatMap((id) => {
    const servers: NodeSnapshot[] = [];
    for (const node of all) if (node.container.id === id && !isAmong(servers, node)) servers.push(node);
    const [first, ...others] = servers;
    return first && servers.some((server) => !isAmong(chosen, server)) ? [[first, ...others] as const] : [];
  });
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
