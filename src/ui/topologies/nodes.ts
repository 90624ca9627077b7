import { env, window } from 'vscode';
import { findPublishedAddress, type PublishedAddress } from '../../core/model/addresses/addresses';
import { Cancelled, Failure } from '../../core/model/failure';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { requireContainer } from '../../core/model/topology';
import { addressMonitorOf } from '../../diagnosis/watch/address-monitor';
import { cliLoginOf } from '../../learn/redis-cli/redis-cli';
import {
  NODE_ACTIONS,
  type NodeActionName,
  type SelectedNode,
} from '../../topologies/node-actions/node-actions';
import { proposeActionOnNodes } from '../../topologies/node-actions/propose-node-action';
import { makeTopologyPermanent } from '../../topologies/temporary/keep-topology';
import type { CommandContext, CommandHandler } from '../core/command-context';
import { confirmInDialog, runWithLossPrompt } from '../core/dialogs/confirm';
import { showInfoNotification } from '../core/dialogs/inform';
import { pickDiscoveredNodes, pickNodes, pickNodeToRead } from '../core/dialogs/pick';
import { withStatusBarProgress, withViewProgress } from '../core/dialogs/progress';
import { joinNames, t } from '../core/localize';
import { settings } from '../core/settings';
import { RedisCliTerminal, showRedisCliTerminal } from './redis-cli-terminal';

/**
 * Creates a command that performs an action on the containers of the chosen nodes.
 * @param prompt the question if no node was chosen
 */
export function createNodeActionCommand(action: NodeActionName, prompt: Text): CommandHandler {
  return async (baseContext, args) => {
    const { context, chosenNodes } = await pickNodes(
      baseContext,
      args,
      prompt,
      NODE_ACTIONS[action].requiredCapability,
    );
    await confirmAndRunNodeAction(context, action, chosenNodes);
  };
}

/** Asks first if the action deletes data, or also affects servers that were not chosen. @throws Failure, Cancelled */
export const confirmAndRunNodeAction = (
  context: CommandContext,
  action: NodeActionName,
  chosenNodes: readonly SelectedNode[],
): Promise<void> =>
  withStatusBarProgress(context.log, async (operation) => {
    const proposal = await proposeActionOnNodes(context, action, chosenNodes);
    if (proposal.remarks.length > 0) await confirmInDialog(proposal, t('Continue'));
    const { remarks } = await runWithLossPrompt((acceptLoss) => proposal.run({ ...operation, acceptLoss }));
    for (const remark of remarks) context.notify(remark, { severity: 'warning' });
  });

/** Shows a node's details in the dashboard. A second argument `{ preserveFocus: true }` leaves the focus where it is. */
export const inspectNodeCommand: CommandHandler = async (baseContext, args) => {
  const { node, topology } = await pickNodeToRead(baseContext, args, text('Select a node to inspect'));
  const { preserveFocus }: { preserveFocus?: unknown } = Object(args[1]);
  baseContext.openDashboard(topology.id, { detailsNodeId: node.id }, preserveFocus === true);
};

/** Follows a node's log in an output channel. */
export const showNodeLogsCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a node to show its logs');
  const [id] = args;
  if (
    typeof id === 'string'
      ? baseContext.engineSessions.watchedAddressSessionOf(id)
      : addressMonitorOf(baseContext.engineSessions)?.podPollers.length
  )
    return baseContext.followLogs((await pickNodeToRead(baseContext, args, prompt)).node.id);
  const { context, chosenNodes } = await pickNodes(baseContext, args, prompt, 'logs');
  context.followLogs(chosenNodes[0].node.id);
};

export const showExtensionLogCommand: CommandHandler = async (context) => context.showExtensionLog();

export const openConsoleCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a node to type commands on');
  const { context, chosenNodes } = await pickNodes(baseContext, args, prompt, 'reachable');
  const [{ node, topology }] = chosenNodes;
  context.openDashboard(topology.id, { consoleNodeId: node.id });
};

/** Shows redis-cli in a node's container, logged in. A second argument `{ line }` is typed at its prompt. */
export const openRedisCliCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a node to open redis-cli in');
  const { context, chosenNodes } = await pickNodes(baseContext, args, prompt, 'reachable');
  const { monitor, log } = context;
  const [{ node, topology }] = chosenNodes;
  if (topology.temporaryState)
    await withViewProgress(log, (operation) => makeTopologyPermanent(context, topology, operation));
  const engine = await monitor.connect();
  const login = await cliLoginOf(monitor, topology, node);
  const terminal = showRedisCliTerminal(node, () => new RedisCliTerminal(engine, topology, node, log, login));
  const { line }: { line?: unknown } = Object(args[1]);
  if (typeof line === 'string') terminal.prefillPrompt(line);
};

/**
 * Copies the address at which the engine's host reaches a node or, if its port is not published, its address on its own
 * network.
 */
export const copyAddressCommand: CommandHandler = async (baseContext, args) => {
  const { chosenNodes } = await pickNodes(
    baseContext,
    args,
    text('Select a node to copy its address'),
    undefined,
  );
  const nodeAddresses = chosenNodes.map(({ node, topology }) => reachableAddressOf(node, topology.engineId));
  const addresses = nodeAddresses.map(({ address }) => address).join('\n');
  await env.clipboard.writeText(addresses);
  const [onlyMachine] = nodeAddresses.flatMap(({ onlyOnMachine: onlyOn }) => onlyOn ?? []);
  const message = t('Copied {0}', nodeAddresses.map(({ address }) => address).join(', '));
  window.setStatusBarMessage(
    onlyMachine ? `${message} ${t('(reachable only from {0})', onlyMachine)}` : message,
    3000,
  );
};

type ReachableAddress = Pick<PublishedAddress, 'address' | 'onlyOnMachine'>;

function reachableAddressOf({ container, host, port, name }: NodeSnapshot, engine: string): ReachableAddress {
  const published = findPublishedAddress(engine, container);
  return published ?? { address: `${container?.ip ?? host ?? name}:${port}`, onlyOnMachine: undefined };
}

/** Ignores containers from now on: they are neither shown nor queried. */
export const ignoreContainerCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a container to ignore');
  const { context, chosenNodes } = await pickDiscoveredNodes(baseContext, args, prompt, 'ignorable');
  const names = [...new Set(chosenNodes.map(({ node }) => requireContainer(node).name))];
  await settings.ignoreContainers(names);
  const undoButton = { title: t('Undo'), run: () => settings.unignoreContainers(names) };
  showInfoNotification(context.log, t('{0} is now ignored.', joinNames(names)), undoButton);
};

/** Lists the ignored containers; those that the user unchecks are discovered again. */
export const showIgnoredContainersCommand: CommandHandler = async () => {
  const { ignorePatterns: ignore } = settings.discovery();
  if (ignore.length === 0)
    throw new Failure(text('No container is ignored'), {
      next: text('Use “Ignore Container” on a discovered node to ignore its container.'),
    });
  const items = ignore.map((label) => ({ label, picked: true }));
  const checkedItems = await window.showQuickPick(items, {
    canPickMany: true,
    title: t('Ignored Containers'),
    placeHolder: t('Uncheck a container to stop ignoring it; * matches any characters'),
  });
  if (!checkedItems) throw new Cancelled();
  const stillIgnored = new Set(checkedItems.map(({ label }) => label));
  await settings.unignoreContainers(ignore.filter((name) => !stillIgnored.has(name)));
};
