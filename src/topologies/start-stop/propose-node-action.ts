import type { Application } from '../../core/application';
import { startableNodes } from '../../core/model/capabilities';
import { assertPossible } from '../../core/model/conditions';
import { nothingChanged } from '../../core/model/failure';
import { isPaused } from '../../core/model/node-presence';
import { NEVER, type OperationContext, refuseLoss } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { userAction } from '../../core/model/user-actions';
import { pausedNodeFor, selectContainerNodes } from '../../core/select-node';
import type { Proposal } from '../proposal';
import { keepTopology } from '../temporary/keep-topology';
import { tiltRemarks } from '../verify/tilted-sentinels';
import { releaseLeftHolds, resumeLeftSentinels } from './left-behind';
import { notRunning } from './lifecycle';
import { stoppedAs } from './newest-copy/read-member';
import { actOnNodes, type ChosenNode, describeAction, type NodeActionName } from './node-actions';
import { consequencesOf } from './node-consequences';

export interface NodesChanged {
  /** Without those that were in the requested state already. */
  readonly nodes: readonly string[];
  readonly summary: Text;
  readonly remarks: readonly Text[];
}

const isUp = ({ container }: NodeSnapshot): boolean =>
  container !== undefined && !['exited', 'created'].includes(container.state);

/** Whether an action would change a node. */
const CHANGES: Readonly<Record<NodeActionName, (node: NodeSnapshot) => boolean>> = {
  // Docker lists a container as running for up to a second after it has exited.
  start: (node) => observedRole(node) === undefined,
  stop: isUp,
  kill: isUp,
  restart: () => true,
  pause: (node) => !isPaused(node),
  unpause: isPaused,
};

/** After an action that brings nodes back, users count on the sentinels. */
const tiltAfter = async (
  { monitor }: Application,
  action: NodeActionName,
  nodes: readonly NodeSnapshot[],
): Promise<Text[]> =>
  action === 'start' || action === 'restart' || action === 'unpause' ? tiltRemarks(monitor, nodes) : [];

/** Includes nodes that have to be rebuilt, which stops all others if their network is gone. */
function nodesToStart(topology: TopologySnapshot, wanted: readonly string[]): NodeSnapshot[] {
  const { missing } = topology;
  if (wanted.length === 0 && (missing?.network || missing?.holder)) return startableNodes(topology);
  const removed = (missing?.nodes ?? []).filter(({ name }) => wanted.length === 0 || wanted.includes(name));
  const others = wanted.filter((one) => !removed.some(({ name }) => name === one));
  if (wanted.length > 0 && others.length === 0) return removed;
  const present = selectContainerNodes(topology, others)
    .filter(CHANGES.start)
    .filter(({ container }) => wanted.length > 0 || container?.state !== 'paused');
  return [...present, ...removed];
}

/** The ids of the nodes whose containers run and keep running, although their servers have not told their roles. */
async function silentAmong(
  { monitor }: Application,
  { missing }: TopologySnapshot,
  nodes: readonly NodeSnapshot[],
  signal: AbortSignal,
): Promise<string[]> {
  const listed = nodes.filter(({ container }) => container?.state === 'running').map(({ id }) => id);
  if (listed.length === 0 || missing?.network || missing?.holder) return [];
  const exited = await notRunning(monitor, listed, signal);
  return listed.filter((id) => !exited.includes(id));
}

/** `start master` undoes `stop master`, so a role means a node that had it when it stopped. Names come first. */
const withStoppedRoles = (
  { monitor }: Application,
  topology: TopologySnapshot,
  wanted: readonly string[],
): Promise<string[]> =>
  Promise.all(
    wanted.map(async (one) =>
      topology.nodes.some(({ name }) => name === one)
        ? one
        : ((await stoppedAs(monitor, topology, one))?.name ?? one),
    ),
  );

/** A node whose container was removed is as stopped as it can be. */
function nodesToChange(
  topology: TopologySnapshot,
  action: NodeActionName,
  wanted: readonly string[],
): NodeSnapshot[] {
  const removed = action === 'stop' || action === 'unpause' ? (topology.missing?.nodes ?? []) : [];
  const others = wanted.filter((one) => !removed.some(({ name }) => name === one));
  if (wanted.length > 0 && others.length === 0) return [];
  const named = action === 'unpause' ? others.map((one) => pausedNodeFor(topology, one)) : others;
  return selectContainerNodes(topology, named).filter(CHANGES[action]);
}

/**
 * Plans an action on the containers of nodes. If there are remarks, it runs only with `acceptLoss`.
 * @param wanted names or roles; all nodes if empty
 * @param areRemarksAccepted what the stopping nodes have only in memory may go. Any other loss still needs `acceptLoss`
 * @throws Failure, Cancelled
 */
export async function proposeNodeAction(
  app: Application,
  topology: TopologySnapshot,
  action: NodeActionName,
  wanted: readonly string[],
  signal: AbortSignal = NEVER,
  areRemarksAccepted = false,
): Promise<Proposal<NodesChanged>> {
  // Like a stopped node, one without a container is restarted by starting it.
  if (action === 'restart' && topology.nodes.length === 0)
    return proposeNodeAction(app, topology, 'start', wanted, signal);
  if (action === 'start' || action === 'kill' || action === 'pause') assertPossible(topology, action);
  const nodes =
    action === 'start'
      ? nodesToStart(topology, await withStoppedRoles(app, topology, wanted))
      : nodesToChange(topology, action, wanted);
  if (nodes.length === 0) {
    const summary =
      topology.nodes.length === 0
        ? text(
            'Nothing to do: {0} has no containers. Use {1} to create them.',
            topology.name,
            userAction('startAll'),
          )
        : text('Nothing to do: the nodes are already in that state.');
    const run = async (operation: OperationContext): Promise<NodesChanged> => {
      // Whoever starts a topology means to use it, whether or not it was running.
      await keepTopology(app, topology, operation);
      const resumed = action === 'start' ? await resumeLeftSentinels(app, topology, operation) : [];
      const held = action === 'start' ? await releaseLeftHolds(app, topology, operation) : [];
      const remarks = [...resumed, ...held].map(({ what }) => what);
      return {
        nodes: [],
        summary: remarks.length > 0 ? text('None of these nodes is stopped.') : summary,
        remarks: [...remarks, ...(await tiltAfter(app, action, topology.nodes))],
      };
    };
    return { title: summary, remarks: [], lines: [], run };
  }
  const silent = action === 'start' ? await silentAmong(app, topology, nodes, signal) : [];
  const proposal = await proposeActionOn(
    app,
    action,
    nodes.map((node) => ({ node, topology, isOnlyAwaited: silent.includes(node.id) })),
  );
  if (areRemarksAccepted) return proposal;
  return {
    ...proposal,
    async run(operation) {
      const loss = joinTexts(proposal.remarks, '. ');
      const next = text('To keep a copy of the data, use {0} first.', userAction('backUp'));
      if (loss) refuseLoss(operation, [loss], nothingChanged(next));
      return proposal.run(operation);
    },
  };
}

/** Plans an action on nodes of any topologies. The caller has its remarks confirmed. @throws Failure */
export async function proposeActionOn(
  app: Application,
  action: NodeActionName,
  chosen: readonly ChosenNode[],
): Promise<Proposal<NodesChanged>> {
  if (action !== 'kill' && action !== 'unpause')
    for (const { topology } of chosen) assertPossible(topology, 'change');
  const nodes = chosen.map(({ node }) => node);
  const { doing, done, changed } = describeAction(action, chosen, (names) => text('{0}', names.join(', ')));
  const { warnings, ...options } = await consequencesOf(app.monitor, action, nodes);
  return {
    title: doing,
    remarks: warnings,
    lines: [],
    async run(operation) {
      const remarks = await actOnNodes(app, action, chosen, operation, options);
      const tilt = await tiltAfter(app, action, nodes);
      return { nodes: changed, summary: done, remarks: [...remarks.map(({ what }) => what), ...tilt] };
    },
  };
}
