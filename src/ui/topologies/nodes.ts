import { env, window } from 'vscode';
import { type Published, publishedAt } from '../../core/model/addresses/addresses';
import { Cancelled, Failure } from '../../core/model/failure';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { containerOf } from '../../core/model/topology';
import { addressMonitorOf } from '../../diagnosis/addresses/address-monitor';
import { cliLoginOf } from '../../learn/redis-cli/redis-cli';
import { type ChosenNode, NODE_ACTIONS, type NodeActionName } from '../../topologies/start-stop/node-actions';
import { proposeActionOn } from '../../topologies/start-stop/propose-node-action';
import { keepTopology } from '../../topologies/temporary/keep-topology';
import type { Command, CommandContext } from '../core/command-context';
import { askingAboutLoss, confirm } from '../core/dialogs/confirm';
import { inform } from '../core/dialogs/inform';
import { pickDiscoveredNodes, pickNodes, pickShownNode } from '../core/dialogs/pick';
import { withStatusProgress, withViewProgress } from '../core/dialogs/progress';
import { joinNames, t } from '../core/localize';
import { settings } from '../core/settings';
import { NodeTerminal, showTerminal } from '../learn/redis-cli-terminal';

/**
 * Creates a command that performs an action on the containers of the chosen nodes.
 * @param which the question if no node was chosen
 */
export function nodeCommand(name: NodeActionName, which: Text): Command {
  return async (from, args) => {
    const { context, chosen } = await pickNodes(from, args, which, NODE_ACTIONS[name].able);
    await actOn(context, name, chosen);
  };
}

/** Asks first if the action deletes data, or also affects servers that were not chosen. @throws Failure, Cancelled */
export const actOn = (
  context: CommandContext,
  action: NodeActionName,
  chosen: readonly ChosenNode[],
): Promise<void> =>
  withStatusProgress(context.log, async (operation) => {
    const proposal = await proposeActionOn(context, action, chosen);
    if (proposal.remarks.length > 0) await confirm(proposal, t('Continue'));
    const { remarks } = await askingAboutLoss((acceptLoss) => proposal.run({ ...operation, acceptLoss }));
    for (const remark of remarks) context.notify(remark, { severity: 'warning' });
  });

/** Shows a node's details in the dashboard. A second argument `{ preserveFocus: true }` leaves the focus where it is. */
export const inspect: Command = async (from, args) => {
  const { node, topology } = await pickShownNode(from, args, text('Select a node to inspect'));
  const { preserveFocus }: { preserveFocus?: unknown } = Object(args[1]);
  from.openDashboard(topology.id, { inspect: node.id }, preserveFocus === true);
};

/** Follows a node's log in an output channel. */
export const showLogs: Command = async (from, args) => {
  const which = text('Select a node to show its logs');
  const [id] = args;
  if (
    typeof id === 'string' ? from.sessions.byAddress(id) : addressMonitorOf(from.sessions)?.namespaces.length
  )
    return from.followLogs((await pickShownNode(from, args, which)).node.id);
  const { context, chosen } = await pickNodes(from, args, which, 'logs');
  context.followLogs(chosen[0].node.id);
};

export const showLog: Command = async (context) => context.showLog();

export const openConsole: Command = async (from, args) => {
  const which = text('Select a node to type commands on');
  const { context, chosen } = await pickNodes(from, args, which, 'reachable');
  const [{ node, topology }] = chosen;
  context.openDashboard(topology.id, { console: node.id });
};

/** Shows redis-cli in a node's container, logged in. A second argument `{ line }` is typed at its prompt. */
export const openCli: Command = async (from, args) => {
  const which = text('Select a node to open redis-cli in');
  const { context, chosen } = await pickNodes(from, args, which, 'reachable');
  const { monitor, log } = context;
  const [{ node, topology }] = chosen;
  if (topology.temporary)
    await withViewProgress(log, (operation) => keepTopology(context, topology, operation));
  const engine = await monitor.connect();
  const entrance = await cliLoginOf(monitor, topology, node);
  const terminal = showTerminal(node, () => new NodeTerminal(engine, topology, node, log, entrance));
  const { line }: { line?: unknown } = Object(args[1]);
  if (typeof line === 'string') terminal.suggest(line);
};

/**
 * Copies the address at which the engine's host reaches a node or, if its port is not published, its address on its own
 * network.
 */
export const copyAddress: Command = async (from, args) => {
  const { chosen } = await pickNodes(from, args, text('Select a node to copy its address'), undefined);
  const places = chosen.map(({ node, topology }) => placeOf(node, topology.engine));
  const addresses = places.map(({ address }) => address).join('\n');
  await env.clipboard.writeText(addresses);
  const [only] = places.flatMap(({ onlyOn }) => onlyOn ?? []);
  const copied = t('Copied {0}', places.map(({ address }) => address).join(', '));
  window.setStatusBarMessage(only ? `${copied} ${t('(reachable only from {0})', only)}` : copied, 3000);
};

type Reached = Pick<Published, 'address' | 'onlyOn'>;

function placeOf({ container, host, port, name }: NodeSnapshot, engine: string): Reached {
  const published = publishedAt(engine, container);
  return published ?? { address: `${container?.ip ?? host ?? name}:${port}`, onlyOn: undefined };
}

/** Ignores containers from now on: they are neither shown nor queried. */
export const ignoreContainer: Command = async (from, args) => {
  const which = text('Select a container to ignore');
  const { context, chosen } = await pickDiscoveredNodes(from, args, which, 'ignorable');
  const names = [...new Set(chosen.map(({ node }) => containerOf(node).name))];
  await settings.ignore(names);
  const undo = { title: t('Undo'), run: () => settings.ignoreNoMore(names) };
  inform(context.log, t('{0} is now ignored.', joinNames(names)), undo);
};

/** Lists the ignored containers; those that the user unchecks are discovered again. */
export const showIgnored: Command = async () => {
  const { ignore } = settings.discovery();
  if (ignore.length === 0)
    throw new Failure(text('No container is ignored'), {
      next: text('Use “Ignore Container” on a discovered node to ignore its container.'),
    });
  const items = ignore.map((label) => ({ label, picked: true }));
  const kept = await window.showQuickPick(items, {
    canPickMany: true,
    title: t('Ignored Containers'),
    placeHolder: t('Uncheck a container to stop ignoring it; * matches any characters'),
  });
  if (!kept) throw new Cancelled();
  const stays = new Set(kept.map(({ label }) => label));
  await settings.ignoreNoMore(ignore.filter((name) => !stays.has(name)));
};
