import type { Application } from '../../../core/application';
import {
  killContainer,
  pauseContainer,
  stopContainer,
  unpauseContainer,
} from '../../../core/docker/containers/containers';
import { startServerContainer } from '../../../core/docker/servers/start-server';
import { claimedSlotsOf } from '../../../core/model/cluster-facts';
import { Failure, throwIfCancelled } from '../../../core/model/failure';
import { isPaused, isRunningOrPaused } from '../../../core/model/node-presence';
import type { OperationContext } from '../../../core/model/operation-context';
import { includesSlot } from '../../../core/model/slot-ranges';
import { keySlot } from '../../../core/model/slots/key-slot';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { requireContainer, slotOwningMasters } from '../../../core/model/topology';
import { ServerError } from '../../../core/redis/reply';
import type {
  EXERCISE_NODE_ACTIONS,
  ExerciseAction,
  ExerciseCheck,
} from '../../../core/stored/exercise-plan';
import type { RecordedReply } from '../../../core/stored/exercise-progress';
import { poll } from '../../../core/wait';
import type { OperationScope } from '../../../topologies/nodes/operation-scope';
import { rethrowAsFailure } from '../../../topologies/nodes/server-errors';
import { awaitAllThenThrow } from '../../../topologies/nodes/wait';
import { cutOffNodes, removePartition } from '../../../topologies/partition/cut-off-nodes';
import { planPartition } from '../../../topologies/partition/plan-partition';
import {
  confirmNodesKilled,
  confirmNodesStarted,
  confirmNodesStopped,
} from '../../../topologies/verify/node-states';
import { type ExerciseCheckResult, runExerciseChecks } from './checks';
import { ExerciseConnections, truncateRecordedReply } from './clients';
import { compareReplyToExpectation, hasReplyCondition, sendExerciseCommand } from './commands';
import { requireSelectedNodes } from './plan-nodes';

/** Enough for a failover after a split vote, on a busy machine. */
export const EXERCISE_CHECK_TIMEOUT_MS = 90_000;

/** WAIT and a paused write take their time. */
const REPLY_TIMEOUT_MS = 30_000;

export interface ActionRunnerOptions {
  /** Whether an error that the action does not expect ends the run. Otherwise it is evidence. */
  readonly failsOnUnexpectedError: boolean;
  readonly onReply: (reply: RecordedReply, isError: boolean) => void;
}

type ActionWith<Field extends string> = Extract<ExerciseAction, Record<Field, unknown>>;

export class UnexpectedReplyFailure extends Failure {
  constructor(readonly difference: Text) {
    super(text('A server did not reply as the exercise expects'), {
      next: text('{0} If you have changed the servers, undo that, or begin the exercise again.', difference),
    });
  }
}

/** Carries out the actions of a plan, one after the other. The caller holds the topology's lock. */
export class ExerciseActionRunner {
  constructor(
    private readonly app: Application,
    private readonly topologyId: string,
    private readonly operation: OperationContext,
    private readonly options: ActionRunnerOptions,
  ) {}

  /** @throws Failure, Cancelled; what has been done stays done */
  async perform(actions: readonly ExerciseAction[]): Promise<void> {
    using connections = new ExerciseConnections(this.app.monitor, REPLY_TIMEOUT_MS, this.operation.signal);
    for (const action of actions) {
      throwIfCancelled(this.operation.signal);
      await this.operation.assertLockHeld?.();
      const topology = await this.app.monitor.queryNodesOrThrow(this.topologyId, { retry: true });
      if ('wait' in action) await this.#waitForCheck(action.wait);
      else if ('run' in action) await this.#runCommands(action, topology, connections);
      else if ('traffic' in action) await this.#sendTraffic(action, topology);
      else await this.#runNodeAction(action, topology);
    }
  }

  async #waitForCheck(check: ExerciseCheck): Promise<void> {
    const { signal, reportStep: step } = this.operation;
    const runCheck = async (): Promise<ExerciseCheckResult> => {
      const topology = await this.app.monitor.queryNodesOrThrow(this.topologyId);
      const result = await runExerciseChecks(this.app, topology, [check], signal);
      if (result.failureReason) step(text('Waiting. {0}', result.failureReason));
      return result;
    };
    const { failureReason: missing, recordedReplies: seen } = await poll(
      runCheck,
      (one) => !one.failureReason,
      {
        timeoutMs: EXERCISE_CHECK_TIMEOUT_MS,
        intervalMs: 200,
        signal,
      },
    );
    if (missing) throw new UnexpectedReplyFailure(missing);
    for (const reply of seen) this.options.onReply(reply, false);
  }

  async #runCommands(
    action: ActionWith<'run'>,
    topology: TopologySnapshot,
    connections: ExerciseConnections,
  ): Promise<void> {
    const { on } = action;
    const lines = [action.run].flat();
    for (const node of requireSelectedNodes(on, topology))
      for (const [i, line] of lines.entries()) {
        const response = await sendExerciseCommand(
          { connections, topology, nodeSelector: on, isForCheck: false },
          node,
          line,
        );
        const expectation = i === lines.length - 1 ? action : {};
        const { seen, mismatchMessage } = compareReplyToExpectation(response, expectation, topology);
        const isError = response.reply.kind === 'error';
        this.options.onReply(truncateRecordedReply(seen), isError);
        if (mismatchMessage) throw new UnexpectedReplyFailure(mismatchMessage);
        if (isError && this.options.failsOnUnexpectedError && !hasReplyCondition(expectation))
          throw new Failure(text('{0} refused {1}', seen.node, seen.line), { why: seen.reply[0] });
      }
  }

  async #sendTraffic(action: ActionWith<'traffic'>, topology: TopologySnapshot): Promise<void> {
    const { on, traffic, prefix = 'key:', valueBytes = 1, contains } = action;
    const keys = Array.from({ length: traffic }, (_, i) => `${prefix}${i + 1}`);
    const value = 'x'.repeat(valueBytes);
    const slotOwnerOf = (key: string, fallback: NodeSnapshot): NodeSnapshot =>
      ([on].flat().includes('current-master') && topology.shape === 'cluster'
        ? slotOwningMasters(topology).find((node) => includesSlot(claimedSlotsOf(node), keySlot(key)))
        : undefined) ?? fallback;
    const keysByNode = requireSelectedNodes(on, topology).flatMap((node) => [
      ...Map.groupBy(keys, (key) => slotOwnerOf(key, node)),
    ]);
    for (const [{ id, name }, nodeKeys] of keysByNode) {
      const line = `SET ${nodeKeys[0]} … SET ${nodeKeys.at(-1)}`;
      const connection = await this.app.monitor.connectionTo(id);
      const commands = nodeKeys.map((key) => ['SET', key, value]);
      const replies = await connection
        .runAllSettled(commands, REPLY_TIMEOUT_MS)
        .catch(rethrowAsFailure(text('{0} did not reply to {1}', name, line)));
      const replyTexts = replies.map((reply) =>
        reply instanceof ServerError ? reply.message : String(reply),
      );
      const replyCountLines = [...Map.groupBy(replyTexts, (one) => one.split(' ')[0]).values()].map(
        (group) => `${group.length} × ${group[0]}`,
      );
      const isError = replies.some((reply) => reply instanceof ServerError);
      this.options.onReply(truncateRecordedReply({ node: name, line, reply: replyCountLines }), isError);
      const expectedText = contains ?? (this.options.failsOnUnexpectedError ? 'OK' : '');
      const unexpectedReply = replyTexts.find((one) => !one.includes(expectedText));
      if (unexpectedReply)
        throw new UnexpectedReplyFailure(
          text('On {0}, {1} gives “{2}”, without “{3}”.', name, line, unexpectedReply, expectedText),
        );
    }
  }

  async #runNodeAction(action: ActionWith<'do'>, topology: TopologySnapshot): Promise<void> {
    const { monitor } = this.app;
    const reportLine = (line: string): void => this.options.onReply({ node: '', line, reply: [] }, false);
    if (action.do === 'heal') {
      await removePartition(monitor, topology.id, this.operation);
      return reportLine(`redis-topology-lab heal ${topology.name}`);
    }
    const nodes = requireSelectedNodes(action.on, topology);
    if (action.do === 'partition') {
      const ids = nodes.map(({ id }) => id);
      const isAlreadyPartitioned =
        topology.partition?.cutOffNodeIds.toSorted().join() === ids.toSorted().join();
      if (!isAlreadyPartitioned)
        await cutOffNodes({ monitor, operation: this.operation }, planPartition(topology, ids));
      return reportLine(
        `redis-topology-lab partition ${topology.name} ${nodes.map(({ name }) => name).join(' ')}`,
      );
    }
    const line = `docker ${action.do} ${nodes.map((node) => requireContainer(node).name).join(' ')}`;
    this.operation.reportStep(text('{0}', line));
    await applyContainerAction({ monitor, operation: this.operation }, action.do, nodes);
    reportLine(line);
  }
}

/**
 * Unlike the commands of the same names, these actions protect no data: the loss is the lesson. A node that is in the wanted
 * state is left alone, since the learner may have been quicker.
 * @throws Failure, Cancelled
 */
async function applyContainerAction(
  { monitor, operation }: OperationScope,
  action: Exclude<(typeof EXERCISE_NODE_ACTIONS)[number], 'partition'>,
  nodes: readonly NodeSnapshot[],
): Promise<void> {
  const engine = await monitor.connect();
  await awaitAllThenThrow(
    nodes.map(async (node) => {
      const { id } = requireContainer(node);
      if (action === 'kill' && isRunningOrPaused(node)) await killContainer(engine, id, 'SIGKILL');
      if (action === 'stop' || action === 'restart') await stopContainer(engine, id);
      if (action === 'restart' || (action === 'start' && !isRunningOrPaused(node)))
        await startServerContainer(engine, id);
      if (action === 'pause' && !isPaused(node)) await pauseContainer(engine, id);
      if (action === 'unpause') await unpauseContainer(engine, id);
    }),
  );
  await monitor.relistTopologies();
  const confirmByAction = {
    kill: confirmNodesKilled,
    stop: confirmNodesStopped,
    start: confirmNodesStarted,
    restart: confirmNodesStarted,
  };
  const ids = nodes.map(({ id }) => id);
  if (action !== 'pause' && action !== 'unpause') await confirmByAction[action]({ monitor, operation }, ids);
}
