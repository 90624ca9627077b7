import type { Application } from '../../core/application';
import { startableNodes } from '../../core/model/capabilities';
import { assertActionPossible } from '../../core/model/conditions';
import { withNothingChanged } from '../../core/model/failure';
import { isPaused } from '../../core/model/node-presence';
import { NEVER_ABORTED, type OperationContext } from '../../core/model/operation-context';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import { resolvePausedNodeName, selectContainerNodes } from '../../core/select-node';
import { findStoppedNodeWithRole } from '../newest-copy/read-member';
import type { Proposal } from '../proposal';
import {
  releaseLeftoverPromotionBlocks,
  resumeLeftoverSentinelPauses,
} from '../start-stop/leftover-promotion-blocks';
import { findStoppedNodeIds } from '../start-stop/lifecycle';
import { makeTopologyPermanent } from '../temporary/keep-topology';
import { describeTiltedSentinels } from '../verify/tilted-sentinels';
import { describeNodeAction, type NodeActionName, runNodeAction, type SelectedNode } from './node-actions';
import { findNodeActionConsequences } from './node-consequences';

export interface NodeActionOutcome {
  /** The names of the changed nodes, without those that were in the requested state already. */
  readonly nodes: readonly string[];
  readonly summary: Text;
  readonly remarks: readonly Text[];
}

const isContainerUp = ({ container }: NodeSnapshot): boolean =>
  container !== undefined && !['exited', 'created'].includes(container.state);

/** Whether an action would change a node. */
const WOULD_CHANGE_NODE_BY_ACTION: Readonly<Record<NodeActionName, (node: NodeSnapshot) => boolean>> = {
  // Docker lists a container as running for up to a second after it has exited.
  start: (node) => observedRole(node) === undefined,
  stop: isContainerUp,
  kill: isContainerUp,
  restart: () => true,
  pause: (node) => !isPaused(node),
  unpause: isPaused,
};

/** After an action that brings nodes back, users count on the sentinels. */
const sentinelTiltRemarksAfter = async (
  { monitor }: Application,
  action: NodeActionName,
  nodes: readonly NodeSnapshot[],
): Promise<Text[]> =>
  action === 'start' || action === 'restart' || action === 'unpause'
    ? describeTiltedSentinels(monitor, nodes)
    : [];

/** Includes nodes that have to be rebuilt, which stops all others if their network is gone. */
function nodesToStart(topology: TopologySnapshot, selectors: readonly string[]): NodeSnapshot[] {
  const { missingParts: missing } = topology;
  if (selectors.length === 0 && (missing?.isNetworkMissing || missing?.isNetworkHolderMissing))
    return startableNodes(topology);
  const removedNodes = (missing?.nodes ?? []).filter(
    ({ name }) => selectors.length === 0 || selectors.includes(name),
  );
  const otherSelectors = selectors.filter((one) => !removedNodes.some(({ name }) => name === one));
  if (selectors.length > 0 && otherSelectors.length === 0) return removedNodes;
  const existingNodes = selectContainerNodes(topology, otherSelectors)
    .filter(WOULD_CHANGE_NODE_BY_ACTION.start)
    .filter(({ container }) => selectors.length > 0 || container?.state !== 'paused');
  return [...existingNodes, ...removedNodes];
}

/** The ids of the nodes whose containers run and keep running, although their servers have not told their roles. */
async function findRunningUnresponsiveIds(
  { monitor }: Application,
  { missingParts: missing }: TopologySnapshot,
  nodes: readonly NodeSnapshot[],
  signal: AbortSignal,
): Promise<string[]> {
  const listedAsRunning = nodes.filter(({ container }) => container?.state === 'running').map(({ id }) => id);
  if (listedAsRunning.length === 0 || missing?.isNetworkMissing || missing?.isNetworkHolderMissing) return [];
  const exitedIds = await findStoppedNodeIds(monitor, listedAsRunning, signal);
  return listedAsRunning.filter((id) => !exitedIds.includes(id));
}

/** `start master` undoes `stop master`, so a role means a node that had it when it stopped. Names come first. */
const resolveStoppedRoles = (
  { monitor }: Application,
  topology: TopologySnapshot,
  selectors: readonly string[],
): Promise<string[]> =>
  Promise.all(
    selectors.map(async (selector) =>
      topology.nodes.some(({ name }) => name === selector)
        ? selector
        : ((await findStoppedNodeWithRole(monitor, topology, selector))?.name ?? selector),
    ),
  );

/** A node whose container was removed is as stopped as it can be. */
function nodesToChange(
  topology: TopologySnapshot,
  action: NodeActionName,
  selectors: readonly string[],
): NodeSnapshot[] {
  const removedNodes = action === 'stop' || action === 'unpause' ? (topology.missingParts?.nodes ?? []) : [];
  const otherSelectors = selectors.filter((one) => !removedNodes.some(({ name }) => name === one));
  if (selectors.length > 0 && otherSelectors.length === 0) return [];
  const resolvedSelectors =
    action === 'unpause' ? otherSelectors.map((one) => resolvePausedNodeName(topology, one)) : otherSelectors;
  return selectContainerNodes(topology, resolvedSelectors).filter(WOULD_CHANGE_NODE_BY_ACTION[action]);
}

/**
 * Plans an action on the containers of nodes. If there are remarks, it runs only with `acceptLoss`.
 * @param selectors names or roles; all nodes if empty
 * @param acceptsMemoryLoss whether data that the stopping nodes have only in memory may be lost. Any other loss still
 * needs `acceptLoss`
 * @throws Failure, Cancelled
 */
export async function proposeNodeAction(
  app: Application,
  topology: TopologySnapshot,
  action: NodeActionName,
  selectors: readonly string[],
  signal: AbortSignal = NEVER_ABORTED,
  acceptsMemoryLoss = false,
): Promise<Proposal<NodeActionOutcome>> {
  // Like a stopped node, one without a container is restarted by starting it.
  if (action === 'restart' && topology.nodes.length === 0)
    return proposeNodeAction(app, topology, 'start', selectors, signal);
  if (action === 'start' || action === 'kill' || action === 'pause') assertActionPossible(topology, action);
  const nodes =
    action === 'start'
      ? nodesToStart(topology, await resolveStoppedRoles(app, topology, selectors))
      : nodesToChange(topology, action, selectors);
  if (nodes.length === 0) {
    const summary =
      topology.nodes.length === 0
        ? text(
            'Nothing to do: {0} has no containers. Use {1} to create them.',
            topology.name,
            userActionTitle('startAll'),
          )
        : text('Nothing to do: the nodes are already in that state.');
    const run = async (operation: OperationContext): Promise<NodeActionOutcome> => {
      // Whoever starts a topology means to use it, whether or not it was running.
      await makeTopologyPermanent(app, topology, operation);
      const resumeRemarks =
        action === 'start' ? await resumeLeftoverSentinelPauses(app, topology, operation) : [];
      const promotionBlockRemarks =
        action === 'start' ? await releaseLeftoverPromotionBlocks(app, topology, operation) : [];
      const remarks = [...resumeRemarks, ...promotionBlockRemarks].map(({ what }) => what);
      return {
        nodes: [],
        summary: remarks.length > 0 ? text('None of these nodes is stopped.') : summary,
        remarks: [...remarks, ...(await sentinelTiltRemarksAfter(app, action, topology.nodes))],
      };
    };
    return { title: summary, remarks: [], stepLines: [], run };
  }
  const runningUnresponsiveIds =
    action === 'start' ? await findRunningUnresponsiveIds(app, topology, nodes, signal) : [];
  const proposal = await proposeActionOnNodes(
    app,
    action,
    nodes.map((node) => ({ node, topology, isAlreadyRunning: runningUnresponsiveIds.includes(node.id) })),
  );
  if (acceptsMemoryLoss) return proposal;
  return {
    ...proposal,
    async run(operation) {
      const loss = joinTexts(proposal.remarks, '. ');
      const next = text('To keep a copy of the data, use {0} first.', userActionTitle('backUp'));
      if (loss) assertLossAccepted(operation, [loss], withNothingChanged(next));
      return proposal.run(operation);
    },
  };
}

/** Plans an action on nodes of any topologies. The caller has its remarks confirmed. @throws Failure */
export async function proposeActionOnNodes(
  app: Application,
  action: NodeActionName,
  selectedNodes: readonly SelectedNode[],
): Promise<Proposal<NodeActionOutcome>> {
  if (action !== 'kill' && action !== 'unpause')
    for (const { topology } of selectedNodes) assertActionPossible(topology, 'change');
  const nodes = selectedNodes.map(({ node }) => node);
  const { progressTitle, done, changed } = describeNodeAction(action, selectedNodes, (names) =>
    text('{0}', names.join(', ')),
  );
  const { warnings, ...options } = await findNodeActionConsequences(app.monitor, action, nodes);
  return {
    title: progressTitle,
    remarks: warnings,
    stepLines: [],
    async run(operation) {
      const remarks = await runNodeAction(app, action, selectedNodes, operation, options);
      const tiltMessages = await sentinelTiltRemarksAfter(app, action, nodes);
      return {
        nodes: changed,
        summary: done,
        remarks: [...remarks.map(({ what }) => what), ...tiltMessages],
      };
    },
  };
}
