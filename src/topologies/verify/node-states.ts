import { inspectContainer } from '../../core/docker/containers/containers';
import { exitReport, WAS_KILLED } from '../../core/docker/containers/logs';
import { ignoreNotFound } from '../../core/docker/engine-errors';
import { errorMessage, Failure } from '../../core/model/failure';
import { untestedNote } from '../../core/model/images/official-images';
import type { OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { containerOf } from '../../core/model/topology';
import type { NodeControl, ServerAccess } from '../../core/monitor/roles';
import { isLoading, ServerError } from '../../core/redis/reply';
import { isUntrusted } from '../../core/redis/tls';
import { poll } from '../../core/wait';
import type { Remark } from '../nodes/node-handle';
import { forEachLimit, NotYet, reportingWait, waitUntil } from '../nodes/wait';
import { serverVersionOf } from '../servers/inspect-image';
import { runningImage } from '../servers/running-image';

/**
 * Reads back the result of an action on nodes. That an engine accepted a request says little: it reports a container as
 * started even if its server exits a moment later.
 * @returns what the user should know beyond success
 * @throws Failure if a node is not in the promised state; Cancelled
 */
export type Confirmation = (
  monitor: NodeControl,
  nodeIds: readonly string[],
  operation: OperationContext,
) => Promise<Remark[]>;

/** How long nodes may take to reach a state, ms. */
const WITHIN_MS = 15_000;

const AT_A_TIME = 6;

const onEach =
  (
    check: (
      monitor: NodeControl,
      node: NodeSnapshot,
      operation: OperationContext,
    ) => Promise<Text | undefined>,
  ): Confirmation =>
  async (monitor, nodeIds, operation) => {
    const remarks: Remark[] = [];
    await forEachLimit(nodeIds, AT_A_TIME, async (id) => {
      const node = monitor.store.findNode(id)?.node;
      if (!node?.container) return;
      const what = await check(monitor, node, operation);
      if (what) remarks.push({ node: id, what });
    });
    return remarks;
  };

/** The servers reply. One that runs but is still loading or silent gets a remark. */
export const confirmStarted: Confirmation = onEach((monitor, node, { signal, step }) =>
  reportingWait(step, text('Waiting for {0} to respond', node.name), (because) =>
    awaitReply(monitor, node, signal, because),
  ),
);

async function awaitReply(
  monitor: NodeControl,
  node: NodeSnapshot,
  signal: AbortSignal,
  because: (cause: string) => void,
): Promise<Text | undefined> {
  const engine = await monitor.connect();
  const look = async (): Promise<Text | undefined> => {
    const silence = await whySilent(monitor, node);
    if (silence === undefined) return undefined;
    because(silence);
    const why = await exitReport(engine, containerOf(node).id, signal);
    if (why !== undefined) {
      const what = text('{0} exited right after it was started', node.name);
      if (why === WAS_KILLED) throw new Failure(what, { why });
      const next = text('Fix the problem shown in the node’s log, then start the node again.');
      const untested = await versionNote(monitor, node, signal);
      throw new Failure(what, {
        why,
        next: untested ? text('{0} {1}', next, untested) : next,
      });
    }
    return text('The container of {0} runs, but its server is not ready: {1}', node.name, silence);
  };
  return poll(look, (remark) => remark === undefined, { timeoutMs: WITHIN_MS, everyMs: 100, signal });
}

/** A rebuilt node runs what its tag means now. Other people's images are not started just to learn their version. */
async function versionNote(
  monitor: NodeControl,
  node: NodeSnapshot,
  signal: AbortSignal,
): Promise<Text | undefined> {
  if (monitor.store.findNode(node.id)?.topology.origin !== 'created') return undefined;
  const engine = await monitor.connect();
  const image = await runningImage(engine, containerOf(node).id, signal);
  return untestedNote(await serverVersionOf(engine, image, signal));
}

async function whySilent(monitor: ServerAccess, { id }: NodeSnapshot): Promise<string | undefined> {
  try {
    await (await monitor.connectionTo(id)).run(['PING']);
    return undefined;
  } catch (error) {
    // A server that rejects our login or certificate is up. One that is loading may yet find its files damaged.
    const isUp = (error instanceof ServerError && !isLoading(error)) || isUntrusted(error);
    return isUp ? undefined : errorMessage(error);
  }
}

type State = Awaited<ReturnType<typeof inspectContainer>>['State'];

/** A container that is gone passes: one that was started with `--rm` is deleted when it stops. */
const reaches = (
  what: (node: string) => Text,
  isReached: (state: State) => boolean,
  remarkOn?: (node: NodeSnapshot, state: State) => Text | undefined,
): Confirmation =>
  onEach(async (monitor, node, { signal }) => {
    const engine = await monitor.connect();
    const look = async (): Promise<State | NotYet | undefined> => {
      const found = await inspectContainer(engine, containerOf(node).id, signal).catch(ignoreNotFound);
      const state = found?.State;
      return !state || isReached(state) ? state : new NotYet(`its container is ${state.Status}`);
    };
    const reached = await waitUntil(what(node.name), look, { signal, timeoutMs: WITHIN_MS, everyMs: 200 });
    return reached && remarkOn?.(node, reached);
  });

export const confirmPaused = reaches(
  (node) => text('Pausing {0}', node),
  ({ Paused }) => Paused,
);

export const confirmUnpaused = reaches(
  (node) => text('Unpausing {0}', node),
  ({ Running, Paused }) => Running && !Paused,
);

export const confirmKilled = reaches(
  (node) => text('Killing {0}', node),
  ({ Running }) => !Running,
);

/** The containers have exited. A data node that did not exit cleanly gets a remark. */
export const confirmStopped = reaches(
  (node) => text('Stopping {0}', node),
  ({ Running }) => !Running,
  ({ name, intended }, { ExitCode }) =>
    ExitCode === 0 || intended === 'sentinel'
      ? undefined
      : text('{0} exited with code {1}, so it may not have saved its data', name, ExitCode),
);
