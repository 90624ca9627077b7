import { inspectContainer } from '../../core/docker/containers/containers';
import { KILLED_EXIT_REPORT, readExitReport } from '../../core/docker/containers/logs';
import { ignoreNotFound } from '../../core/docker/engine-errors';
import { errorMessage, Failure } from '../../core/model/failure';
import { untestedVersionRemark } from '../../core/model/images/untested-version';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { requireContainer } from '../../core/model/topology';
import type { RedisServerAccess, ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { isLoadingError, ServerError } from '../../core/redis/reply';
import { isTlsTrustError } from '../../core/redis/tls';
import { poll } from '../../core/wait';
import type { OperationScope } from '../nodes/operation-scope';
import type { Remark } from '../nodes/remark';
import { ConditionNotMet, forEachLimit, waitUntil, waitWithProgress } from '../nodes/wait';
import { readServerVersion } from '../servers/inspect-image';
import { readContainerImageName } from '../servers/running-image';

/**
 * Reads back the result of an action on nodes. That an engine accepted a request says little: it reports a container as
 * started even if its server exits a moment later.
 * @returns remarks for the user
 * @throws Failure if a node is not in the promised state; Cancelled
 */
export type NodeStateCheck = (scope: OperationScope, nodeIds: readonly string[]) => Promise<Remark[]>;

const NODE_STATE_TIMEOUT_MS = 15_000;

const MAX_CONCURRENT_CHECKS = 6;

const confirmEachNode =
  (check: (scope: OperationScope, node: NodeSnapshot) => Promise<Text | undefined>): NodeStateCheck =>
  async (scope, nodeIds) => {
    const remarks: Remark[] = [];
    await forEachLimit(nodeIds, MAX_CONCURRENT_CHECKS, async (id) => {
      const node = scope.monitor.store.findNode(id)?.node;
      if (!node?.container) return;
      const message = await check(scope, node);
      if (message) remarks.push({ node: id, what: message });
    });
    return remarks;
  };

/** Confirms that the servers reply. A server that runs but is still loading or silent gets a remark. */
export const confirmNodesStarted: NodeStateCheck = confirmEachNode(
  ({ monitor, operation: { signal, reportStep: step } }, node) =>
    waitWithProgress(step, text('Waiting for {0} to respond', node.name), (reportCause) =>
      waitForReply(monitor, node, signal, reportCause),
    ),
);

async function waitForReply(
  monitor: ServerAndContainerAccess,
  node: NodeSnapshot,
  signal: AbortSignal,
  reportCause: (cause: string) => void,
): Promise<Text | undefined> {
  const engine = await monitor.connect();
  const checkReply = async (): Promise<Text | undefined> => {
    const noReplyReason = await findNoReplyReason(monitor, node);
    if (noReplyReason === undefined) return undefined;
    reportCause(noReplyReason);
    const why = await readExitReport(engine, requireContainer(node).id, signal);
    if (why !== undefined) {
      const what = text('{0} exited right after it was started', node.name);
      if (why === KILLED_EXIT_REPORT) throw new Failure(what, { why });
      const next = text('Fix the problem shown in the node’s log, then start the node again.');
      const versionWarning = await describeUntestedVersion(monitor, node, signal);
      throw new Failure(what, {
        why,
        next: versionWarning ? text('{0} {1}', next, versionWarning) : next,
      });
    }
    return text('The container of {0} runs, but its server is not ready: {1}', node.name, noReplyReason);
  };
  return poll(checkReply, (remark) => remark === undefined, {
    timeoutMs: NODE_STATE_TIMEOUT_MS,
    intervalMs: 100,
    signal,
  });
}

/** A rebuilt node runs what its tag means now. Other people's images are not started just to learn their version. */
async function describeUntestedVersion(
  monitor: ServerAndContainerAccess,
  node: NodeSnapshot,
  signal: AbortSignal,
): Promise<Text | undefined> {
  if (monitor.store.findNode(node.id)?.topology.origin !== 'created') return undefined;
  const engine = await monitor.connect();
  const image = await readContainerImageName(engine, requireContainer(node).id, signal);
  return untestedVersionRemark(await readServerVersion(engine, image, signal));
}

async function findNoReplyReason(
  monitor: RedisServerAccess,
  { id }: NodeSnapshot,
): Promise<string | undefined> {
  try {
    await (await monitor.connectionTo(id)).run(['PING']);
    return undefined;
  } catch (error) {
    // A server that rejects our login or certificate is up. One that is loading may yet find its files damaged.
    const isUp = (error instanceof ServerError && !isLoadingError(error)) || isTlsTrustError(error);
    return isUp ? undefined : errorMessage(error);
  }
}

type InspectedContainerState = Awaited<ReturnType<typeof inspectContainer>>['State'];

/** A container that is gone passes: one that was started with `--rm` is deleted when it stops. */
const confirmContainerState = (
  describeAction: (node: string) => Text,
  isExpectedState: (state: InspectedContainerState) => boolean,
  remarkFor?: (node: NodeSnapshot, state: InspectedContainerState) => Text | undefined,
): NodeStateCheck =>
  confirmEachNode(async ({ monitor, operation: { signal } }, node) => {
    const engine = await monitor.connect();
    const checkState = async (): Promise<InspectedContainerState | ConditionNotMet | undefined> => {
      const inspection = await inspectContainer(engine, requireContainer(node).id, signal).catch(
        ignoreNotFound,
      );
      const state = inspection?.State;
      return !state || isExpectedState(state)
        ? state
        : new ConditionNotMet(`its container is ${state.Status}`);
    };
    const finalState = await waitUntil(describeAction(node.name), checkState, {
      signal,
      timeoutMs: NODE_STATE_TIMEOUT_MS,
      pollIntervalMs: 200,
    });
    return finalState && remarkFor?.(node, finalState);
  });

export const confirmNodesPaused = confirmContainerState(
  (node) => text('Pausing {0}', node),
  ({ Paused }) => Paused,
);

export const confirmNodesUnpaused = confirmContainerState(
  (node) => text('Unpausing {0}', node),
  ({ Running, Paused }) => Running && !Paused,
);

export const confirmNodesKilled = confirmContainerState(
  (node) => text('Killing {0}', node),
  ({ Running }) => !Running,
);

/** The containers have exited. A data node that did not exit cleanly gets a remark. */
export const confirmNodesStopped = confirmContainerState(
  (node) => text('Stopping {0}', node),
  ({ Running }) => !Running,
  ({ name, intendedRole: intended }, { ExitCode }) =>
    ExitCode === 0 || intended === 'sentinel'
      ? undefined
      : text('{0} exited with code {1}, so it may not have saved its data', name, ExitCode),
);
