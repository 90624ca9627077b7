import { type QuickPickItem, QuickPickItemKind } from 'vscode';
import { type DiscoveredCapability, discoveredCapabilities } from '../../../core/model/capabilities';
import { type ContainerCapability, containerCapabilities } from '../../../core/model/container-capabilities';
import { Cancelled, Failure, requireTopologyExists } from '../../../core/model/failure';
import { describeNode, describeShapeAndRoleCounts } from '../../../core/model/health/describe';
import { topologyHealth } from '../../../core/model/health/topology-health';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { readOnlyFailure } from '../../../core/model/sources';
import { type Text, text } from '../../../core/model/text';
import { onlyItem } from '../../../core/model/util/collections';
import type { EngineMonitor } from '../../../core/monitor/engine-monitor';
import {
  ensureTopologiesListed,
  type TopologyOnEngine,
  topologiesOfAllEngines,
} from '../../../core/monitor/known-topologies';
import type { SelectedNode } from '../../../topologies/node-actions/node-actions';
import type { CommandContext } from '../command-context';
import { engineDisplayName } from '../context-keys';
import { type EditorCapability, editorCapabilities } from '../editor-capabilities';
import { localize, t } from '../localize';
import {
  getSelectedRowId,
  isRowMissing,
  isSelectedInTree,
  rowsInCommandArgs,
  sortSelectedFirst,
} from '../tree/selection';
import { pickUnlessSingle, quickPick, quickPickMany } from './quick-pick';

/**
 * The topology that a command acts on, with the context of its engine, which may not be the one that the command
 * started with.
 */
interface PickedTopology {
  readonly context: CommandContext;
  readonly topology: TopologySnapshot;
}

interface PickedNodes {
  readonly context: CommandContext;
  readonly chosenNodes: readonly [SelectedNode, ...SelectedNode[]];
}

/**
 * The topology that a command was invoked on, directly or on one of its nodes. Otherwise the user picks one of those
 * that support the command, on any engine.
 * @throws Failure, Cancelled
 */
export async function pickTopology(
  baseContext: CommandContext,
  args: readonly unknown[],
  prompt: Text,
  capability: EditorCapability,
): Promise<PickedTopology> {
  assertNotWatchedByAddress(baseContext, args);
  const topology = await chooseTopology(baseContext, args, prompt, capability, []);
  return { context: baseContext.contextForEngineOf(topology.id), topology };
}

/**
 * Like {@link pickTopology}, for a command that only reads. Servers that are watched by address are offered too, even if
 * no engine can be reached.
 * @throws Failure, Cancelled
 */
export async function pickTopologyToRead(
  baseContext: CommandContext,
  args: readonly unknown[],
  prompt: Text,
): Promise<TopologySnapshot> {
  const monitor = baseContext.engineSessions.watchedAddressSession?.monitor;
  if (monitor && !monitor.store.hasBeenListed) await monitor.relistTopologies();
  const [id] = args;
  if (typeof id === 'string' && baseContext.engineSessions.watchedAddressSessionOf(id))
    return requireTopologyExists(monitor?.store.get(id) ?? monitor?.store.findNode(id)?.topology);
  return chooseTopology(baseContext, args, prompt, 'showable', monitor?.store.topologies ?? []);
}

function assertNotWatchedByAddress(
  { engineSessions: sessions }: CommandContext,
  [id]: readonly unknown[],
): void {
  if (sessions.watchedAddressSessionOf(id)) throw readOnlyFailure();
}

async function chooseTopology(
  { monitor }: CommandContext,
  args: readonly unknown[],
  prompt: Text,
  capability: EditorCapability,
  addressTopologies: readonly TopologySnapshot[],
): Promise<TopologySnapshot> {
  const [id] = args;
  if (typeof id === 'string') {
    await ensureTopologiesListed(monitor);
    return requireTopologyExists(monitor.store.get(id) ?? monitor.store.findNode(id)?.topology);
  }
  const hasSeveralEngines = monitor.otherMonitors.length > 0;
  await ensureTopologiesListed(monitor).catch((error: unknown) => {
    if (addressTopologies.length === 0) throw error;
  });
  const topologies = [
    ...topologiesOfAllEngines(monitor),
    ...addressTopologies.map((topology) => ({ topology, monitor: undefined })),
  ];
  const candidates = sortSelectedFirst(
    topologies.filter(({ topology }) => editorCapabilities(topology).includes(capability)),
    ({ topology }) => isSelectedInTree(topology.id),
  );
  if (candidates.length === 0) throw new Failure(text('No topology is available for this command.'));
  const items = candidates.map(({ topology, monitor: on }) => ({
    label: topology.name,
    description: [
      localize(describeShapeAndRoleCounts(topology)),
      ...(hasSeveralEngines && on ? [engineDisplayName(on)] : []),
    ].join(' · '),
    detail: localize(topologyHealth(topology).sentence),
    topology,
  }));
  // Ask even if there is only one candidate when stopping, which may have no further confirmation, when the clicked
  // row is unknown, or when the user has selected topology A, but only B supports the command.
  const mustAsk =
    isRowMissing(args) ||
    capability === 'stoppableAll' ||
    topologiesOfAllEngines(monitor).some(
      ({ topology }) => isSelectedInTree(topology.id) && !editorCapabilities(topology).includes(capability),
    );
  const picked = await (mustAsk ? quickPick : pickUnlessSingle)(items, {
    placeHolder: localize(prompt),
    matchOnDescription: true,
  });
  return picked.topology;
}

/**
 * The nodes that a command was invoked on: the clicked row, and the other selected rows if it is one of them. Otherwise
 * the user picks one of the nodes that support the command, on any engine.
 * @param capability what a node must support; undefined if every node does
 * @param options with `canPickMany`, the user may tick several nodes
 * @throws Failure, Cancelled
 */
export async function pickNodes(
  baseContext: CommandContext,
  args: readonly unknown[],
  prompt: Text,
  capability: ContainerCapability | ((one: SelectedNode) => boolean) | undefined,
  { canPickMany = false } = {},
): Promise<PickedNodes> {
  const { monitor } = baseContext;
  assertNotWatchedByAddress(baseContext, args);
  await ensureTopologiesListed(monitor);
  const ids = rowsInCommandArgs(args);
  const isEligible = (candidate: SelectedNode) =>
    typeof capability === 'function'
      ? capability(candidate)
      : capability === undefined || containerCapabilities(candidate.node).includes(capability);
  if (ids.length > 0) {
    const hasNode = ({ store }: EngineMonitor, id: string) => store.findNode(id) !== undefined;
    if (ids.some((id) => !hasNode(monitor, id) && monitor.otherMonitors.some((other) => hasNode(other, id))))
      throw new Failure(text('The selected nodes are on different engines'), {
        next: text('Select nodes on one engine at a time.'),
      });
    const clickedNodes = ids.flatMap((id) => monitor.store.findNode(id) ?? []);
    const [first, ...others] = clickedNodes.filter(isEligible);
    if (first) return { context: baseContext, chosenNodes: [first, ...others] };
    const [firstClicked] = clickedNodes;
    if (!firstClicked) throw new Failure(text('This node no longer exists.'));
    throw new Failure(
      text(
        'This is not possible for {0} now: {1}',
        firstClicked.node.name,
        describeNode(firstClicked.node, firstClicked.topology),
      ),
    );
  }
  const hasSeveralEngines = monitor.otherMonitors.length > 0;
  const topologies = sortSelectedFirst(topologiesOfAllEngines(monitor), ({ topology }) =>
    isSelectedInTree(topology.id),
  );
  const items = topologies.flatMap((one) => nodeItemsOf(one, hasSeveralEngines, isEligible));
  if (items.length === 0) throw new Failure(text('No node is available for this command.'));
  const isReadOnlyCommand = capability === undefined || capability === 'logs' || capability === 'reachable';
  const onlyNodeItem =
    isReadOnlyCommand && !isRowMissing(args) && onlyItem(items.filter(({ candidate }) => candidate));
  const options = { placeHolder: localize(prompt), matchOnDescription: true };
  const wereSeveralSelected = Array.isArray(args[1]);
  const picked =
    canPickMany || wereSeveralSelected
      ? await quickPickMany(items, options)
      : [onlyNodeItem || (await quickPick(items, options))];
  const [first, ...rest] = picked.flatMap((item) => item.candidate ?? []);
  if (!first) throw new Cancelled();
  return { context: baseContext.contextForEngineOf(first.node.id), chosenNodes: [first, ...rest] };
}

/** One node for a command that only reads, including servers that are watched by address. @throws Failure, Cancelled */
export async function pickNodeToRead(
  baseContext: CommandContext,
  args: readonly unknown[],
  prompt: Text,
): Promise<SelectedNode> {
  const [id] = args;
  const hasNoAddressTopologies =
    !baseContext.engineSessions.watchedAddressSession?.monitor.store.topologies.length;
  if (
    typeof id === 'string' ? !baseContext.engineSessions.watchedAddressSessionOf(id) : hasNoAddressTopologies
  )
    return (await pickNodes(baseContext, args, prompt, undefined)).chosenNodes[0];
  const topology = await pickTopologyToRead(baseContext, args, text('Select a topology'));
  const items = topology.nodes
    .filter((node) => typeof id !== 'string' || node.id === id)
    .map((node) => ({ label: node.name, description: localize(describeNode(node, topology)), node }));
  if (items.length === 0) throw new Failure(text('No node is available for this command.'));
  return { node: (await pickerFor(args)(items, { placeHolder: localize(prompt) })).node, topology };
}

interface NodeItem extends QuickPickItem {
  /** Undefined for the separator above a topology's nodes. */
  readonly candidate?: SelectedNode;
}

/** The eligible nodes of a topology below a separator with its name, and the engine's name if there are several. */
function nodeItemsOf(
  { topology, monitor: on }: TopologyOnEngine,
  hasSeveralEngines: boolean,
  isEligible: (one: SelectedNode) => boolean,
): NodeItem[] {
  const nodes = sortSelectedFirst(topology.nodes, ({ id }) => isSelectedInTree(id));
  const candidates = nodes.map((node) => ({ node, topology })).filter(isEligible);
  if (candidates.length === 0) return [];
  const rows = candidates.map((candidate) => ({
    label: candidate.node.name,
    description: localize(describeNode(candidate.node, topology)),
    candidate,
  }));
  const label = hasSeveralEngines ? `${topology.name} · ${engineDisplayName(on)}` : topology.name;
  return [{ label, kind: QuickPickItemKind.Separator }, ...rows];
}

/** The discovered nodes that a command was invoked on; for a topology's row, all of its eligible nodes. */
export async function pickDiscoveredNodes(
  baseContext: CommandContext,
  args: readonly unknown[],
  prompt: Text,
  capability: DiscoveredCapability,
): Promise<PickedNodes> {
  const { monitor } = baseContext;
  await ensureTopologiesListed(monitor);
  const isEligible = ({ node, topology }: SelectedNode) =>
    discoveredCapabilities(node, topology).includes(capability);
  const topology = typeof args[0] === 'string' ? monitor.store.get(args[0]) : undefined;
  const ids = topology?.nodes.filter((node) => isEligible({ node, topology })).map(({ id }) => id) ?? [];
  return pickNodes(baseContext, ids.length > 0 ? [ids[0], ids] : args, prompt, isEligible);
}

/**
 * Asks on which engine to create something, and returns its context. Does not ask if there is only one, or if the
 * command was invoked on an engine's row.
 * @throws Cancelled
 */
export async function chooseEngine(
  baseContext: CommandContext,
  args: readonly unknown[],
): Promise<CommandContext> {
  const { engineSessions: sessions } = baseContext;
  if (!sessions.hasSeveralEngines || sessions.sessionOf(args[0])) return baseContext;
  const selectedSession = sessions.sessionOf(getSelectedRowId());
  const items = sortSelectedFirst(sessions.all, (session) => session === selectedSession).map((session) => {
    const { engineStatus: engine } = session.monitor.store;
    const problem = engine.kind === 'unavailable' ? localize(engine.failure.what) : '';
    return { label: session.name || t('the current engine'), description: problem, session };
  });
  const picked = await quickPick(items, { placeHolder: t('Select a Docker engine') });
  return baseContext.contextForEngineOf(picked.session.id);
}

/**
 * The topology whose migration a command refers to: the one it was invoked on, else the only one with a migration in
 * this window, else the user picks.
 */
export async function chooseMigratingTopologyId(
  { engineSessions: sessions, migrations }: CommandContext,
  args: readonly unknown[],
  prompt: Text,
): Promise<string> {
  const { runningTopologyIds } = migrations;
  const [id] = args;
  const topologyIds =
    typeof id === 'string' ? runningTopologyIds.filter((one) => one === id) : runningTopologyIds;
  if (topologyIds.length === 0) throw new Failure(text('No slot migration is running in this window.'));
  const items = sortSelectedFirst(topologyIds, isSelectedInTree).map((topologyId) => ({
    label: sessions.sessionOf(topologyId)?.monitor.store.get(topologyId)?.name ?? topologyId,
    topologyId,
  }));
  const picked = await pickerFor(args)(items, { placeHolder: localize(prompt) });
  return picked.topologyId;
}

/** The only candidate is taken without asking, unless the user has clicked a row that may have been another. */
export const pickerFor = (args: readonly unknown[]): typeof quickPick =>
  isRowMissing(args) ? quickPick : pickUnlessSingle;
