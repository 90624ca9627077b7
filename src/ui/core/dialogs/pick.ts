import { type QuickPickItem, QuickPickItemKind, window } from 'vscode';
import {
  type Capability,
  capabilities,
  discoveredCapabilities,
  type FoundCapability,
  type TopologyCapability,
  topologyCapabilities,
} from '../../../core/model/capabilities';
import { Cancelled, existing, Failure } from '../../../core/model/failure';
import { describeMembers, describeNode } from '../../../core/model/health/describe';
import { topologyHealth } from '../../../core/model/health/topology-health';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { readOnlyFailure } from '../../../core/model/sources';
import { type Text, text } from '../../../core/model/text';
import type { EngineMonitor } from '../../../core/monitor/engine-monitor';
import { allTopologies, ensureListed, type Somewhere } from '../../../core/monitor/known-topologies';
import type { ChosenNode } from '../../../topologies/start-stop/node-actions';
import type { CommandContext } from '../command-context';
import { engineName } from '../context-keys';
import { localize, t } from '../localize';
import { isSelected, selectedFirst, selectedRow } from '../tree/selection';
import { pickUnlessSingle, quickPick, quickPickMany } from './quick-pick';

/** What a command acts on, with the context of its engine, which may not be the one that the command started with. */
interface PickedTopology {
  readonly context: CommandContext;
  readonly topology: TopologySnapshot;
}

interface PickedNodes {
  readonly context: CommandContext;
  readonly chosen: readonly [ChosenNode, ...ChosenNode[]];
}

/**
 * The topology that a command was invoked on, directly or on one of its nodes. Otherwise the user picks one of those
 * that support the command, on any engine.
 * @throws Failure, Cancelled
 */
export async function pickTopology(
  from: CommandContext,
  args: readonly unknown[],
  which: Text,
  able: TopologyCapability,
): Promise<PickedTopology> {
  assertOnEngine(from, args);
  const topology = await chooseTopology(from, args, which, able, []);
  return { context: from.at(topology.id), topology };
}

/**
 * Like {@link pickTopology}, for a command that only reads. Servers that are watched by address are offered too, even if
 * no engine can be reached.
 * @throws Failure, Cancelled
 */
export async function pickShownTopology(
  from: CommandContext,
  args: readonly unknown[],
  which: Text,
): Promise<TopologySnapshot> {
  const monitor = from.sessions.addresses?.monitor;
  if (monitor && !monitor.store.listed) await monitor.relist();
  const [id] = args;
  if (typeof id === 'string' && from.sessions.byAddress(id))
    return existing(monitor?.store.get(id) ?? monitor?.store.findNode(id)?.topology);
  return chooseTopology(from, args, which, 'showable', monitor?.store.topologies ?? []);
}

function assertOnEngine({ sessions }: CommandContext, [id]: readonly unknown[]): void {
  if (sessions.byAddress(id)) throw readOnlyFailure();
}

async function chooseTopology(
  { monitor }: CommandContext,
  args: readonly unknown[],
  which: Text,
  able: TopologyCapability,
  addressed: readonly TopologySnapshot[],
): Promise<TopologySnapshot> {
  const [id] = args;
  if (typeof id === 'string') {
    await ensureListed(monitor);
    return existing(monitor.store.get(id) ?? monitor.store.findNode(id)?.topology);
  }
  assertRowExists(args);
  const several = monitor.beside.length > 0;
  await ensureListed(monitor).catch((error: unknown) => {
    if (addressed.length === 0) throw error;
  });
  const all = [...allTopologies(monitor), ...addressed.map((topology) => ({ topology, on: undefined }))];
  const candidates = selectedFirst(
    all.filter(({ topology }) => topologyCapabilities(topology).includes(able)),
    ({ topology }) => isSelected(topology.id),
  );
  if (candidates.length === 0) throw new Failure(text('No topology is available for this command.'));
  const items = candidates.map(({ topology, on }) => ({
    label: topology.name,
    description: [localize(describeMembers(topology)), ...(several && on ? [engineName(on)] : [])].join(
      ' · ',
    ),
    detail: localize(topologyHealth(topology).sentence),
    topology,
  }));
  // Ask even if there is only one candidate when stopping, which may have no further confirmation,
  // or when the user has selected topology A, but only B supports the command.
  const mustAsk =
    able === 'stoppableAll' ||
    allTopologies(monitor).some(
      ({ topology }) => isSelected(topology.id) && !topologyCapabilities(topology).includes(able),
    );
  const chosen = await (mustAsk ? quickPick : pickUnlessSingle)(items, {
    placeHolder: localize(which),
    matchOnDescription: true,
  });
  return chosen.topology;
}

/**
 * The nodes that a command was invoked on: the clicked row, and the other selected rows if it is one of them. Otherwise
 * the user picks one of the nodes that support the command, on any engine.
 * @param able what a node must support; undefined if every node does
 * @param options with `canPickMany`, the user may tick several nodes
 * @throws Failure, Cancelled
 */
export async function pickNodes(
  from: CommandContext,
  args: readonly unknown[],
  which: Text,
  able: Capability | ((one: ChosenNode) => boolean) | undefined,
  { canPickMany = false } = {},
): Promise<PickedNodes> {
  const { monitor } = from;
  assertOnEngine(from, args);
  await ensureListed(monitor);
  const [clicked, selected] = args;
  const isAble = (one: ChosenNode) =>
    typeof able === 'function' ? able(one) : able === undefined || capabilities(one.node).includes(able);
  if (typeof clicked === 'string') {
    const rows: unknown[] = Array.isArray(selected) && selected.includes(clicked) ? selected : [clicked];
    const ids = rows.filter((id) => typeof id === 'string');
    const isOn = ({ store }: EngineMonitor, id: string) => store.findNode(id) !== undefined;
    if (ids.some((id) => !isOn(monitor, id) && monitor.beside.some((other) => isOn(other, id))))
      throw new Failure(text('The selected nodes are on different engines'), {
        next: text('Select nodes on one engine at a time.'),
      });
    const found = ids.flatMap((id) => monitor.store.findNode(id) ?? []);
    const [first, ...others] = found.filter(isAble);
    if (first) return { context: from, chosen: [first, ...others] };
    const [present] = found;
    if (!present) throw new Failure(text('This node no longer exists.'));
    throw new Failure(
      text(
        'This is not possible for {0} now: {1}',
        present.node.name,
        describeNode(present.node, present.topology),
      ),
    );
  }
  assertRowExists(args);
  const several = monitor.beside.length > 0;
  const topologies = selectedFirst(allTopologies(monitor), ({ topology }) => isSelected(topology.id));
  const items = topologies.flatMap((one) => itemsOf(one, several, isAble));
  if (items.length === 0) throw new Failure(text('No node is available for this command.'));
  const [only, ...others] = items.filter(({ candidate }) => candidate);
  const onlyReads = able === undefined || able === 'logs' || able === 'reachable';
  const options = { placeHolder: localize(which), matchOnDescription: true };
  const picked = canPickMany
    ? await quickPickMany(items, options)
    : [onlyReads && others.length === 0 ? only : await window.showQuickPick(items, options)];
  const [first, ...further] = picked.flatMap((item) => item?.candidate ?? []);
  if (!first) throw new Cancelled();
  return { context: from.at(first.node.id), chosen: [first, ...further] };
}

/** One node for a command that only reads, including servers that are watched by address. @throws Failure, Cancelled */
export async function pickShownNode(
  from: CommandContext,
  args: readonly unknown[],
  which: Text,
): Promise<ChosenNode> {
  const [id] = args;
  const isEngineOnly = !from.sessions.addresses?.monitor.store.topologies.length;
  if (typeof id === 'string' ? !from.sessions.byAddress(id) : isEngineOnly)
    return (await pickNodes(from, args, which, undefined)).chosen[0];
  const topology = await pickShownTopology(from, args, text('Select a topology'));
  const items = topology.nodes
    .filter((node) => typeof id !== 'string' || node.id === id)
    .map((node) => ({ label: node.name, description: localize(describeNode(node, topology)), node }));
  if (items.length === 0) throw new Failure(text('No node is available for this command.'));
  return { node: (await pickUnlessSingle(items, { placeHolder: localize(which) })).node, topology };
}

interface NodeItem extends QuickPickItem {
  /** Undefined for the separator above a topology's nodes. */
  readonly candidate?: ChosenNode;
}

/** The eligible nodes of a topology below a separator with its name, and the engine's name if there are several. */
function itemsOf(
  { topology, on }: Somewhere,
  several: boolean,
  isAble: (one: ChosenNode) => boolean,
): NodeItem[] {
  const nodes = selectedFirst(topology.nodes, ({ id }) => isSelected(id));
  const candidates = nodes.map((node) => ({ node, topology })).filter(isAble);
  if (candidates.length === 0) return [];
  const rows = candidates.map((candidate) => ({
    label: candidate.node.name,
    description: localize(describeNode(candidate.node, topology)),
    candidate,
  }));
  const label = several ? `${topology.name} · ${engineName(on)}` : topology.name;
  return [{ label, kind: QuickPickItemKind.Separator }, ...rows];
}

/** The discovered nodes that a command was invoked on; for a topology's row, all of its eligible nodes. */
export async function pickDiscoveredNodes(
  from: CommandContext,
  args: readonly unknown[],
  which: Text,
  able: FoundCapability,
): Promise<PickedNodes> {
  const { monitor } = from;
  await ensureListed(monitor);
  const isAble = ({ node, topology }: ChosenNode) => discoveredCapabilities(node, topology).includes(able);
  const topology = typeof args[0] === 'string' ? monitor.store.get(args[0]) : undefined;
  const ids = topology?.nodes.filter((node) => isAble({ node, topology })).map(({ id }) => id) ?? [];
  return pickNodes(from, ids.length > 0 ? [ids[0], ids] : args, which, isAble);
}

/**
 * Asks on which engine to create something, and returns its context. Does not ask if there is only one, or if the
 * command was invoked on an engine's row.
 * @throws Cancelled
 */
export async function chooseEngine(from: CommandContext, args: readonly unknown[]): Promise<CommandContext> {
  const { sessions } = from;
  if (!sessions.several || sessions.of(args[0])) return from;
  const selected = sessions.of(selectedRow());
  const items = selectedFirst(sessions.all, (session) => session === selected).map((session) => {
    const { engine } = session.monitor.store;
    const trouble = engine.kind === 'unavailable' ? localize(engine.failure.what) : '';
    return { label: session.name || t('the current engine'), description: trouble, session };
  });
  const chosen = await quickPick(items, { placeHolder: t('Select a Docker engine') });
  return from.at(chosen.session.id);
}

/**
 * The topology whose migration a command refers to: the one it was invoked on, else the only one with a migration in
 * this window, else the user picks.
 */
export async function chooseMigration(
  { sessions, migrations }: CommandContext,
  args: readonly unknown[],
  which: Text,
): Promise<string> {
  const { running } = migrations;
  const [id] = args;
  const wanted = typeof id === 'string' ? running.filter((one) => one === id) : running;
  if (wanted.length === 0) throw new Failure(text('No slot migration is running in this window.'));
  const items = selectedFirst(wanted, isSelected).map((topologyId) => ({
    label: sessions.of(topologyId)?.monitor.store.get(topologyId)?.name ?? topologyId,
    topologyId,
  }));
  const chosen = await pickUnlessSingle(items, { placeHolder: localize(which) });
  return chosen.topologyId;
}

/**
 * Detects a click on a row that has left the tree since its menu was opened: VS Code then passes undefined in place of the row and the
 * selected rows, whereas the Command Palette passes no arguments. Asking the user to pick a row just after they clicked
 * on one would be confusing.
 * @throws Failure
 */
function assertRowExists(args: readonly unknown[]): void {
  if (args.length > 1 && args[0] === undefined)
    throw new Failure(text('This item has just changed. Run the command again.'));
}
