import { assertLossAccepted } from '../../core/model/refuse-loss';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { render, type Text, text } from '../../core/model/text';
import type { NodeProvisioner } from '../../core/monitor/monitor-interfaces';
import type { BuiltInExerciseStepId } from '../../core/stored/built-in-steps';
import { whyFollowingLosesData } from '../../diagnosis/repair-plans/discarded-data';
import type { OperationScope, TopologyOperationScope } from '../../topologies/nodes/operation-scope';
import { wrapServerError } from '../../topologies/nodes/server-errors';
import { ConditionNotMet, waitUntil } from '../../topologies/nodes/wait';
import { startNodes, stopNodes } from '../../topologies/start-stop/lifecycle';
import { joinCommandLine } from '../console/command-line';
import { type ExerciseStepAction, planExerciseStep } from '../console/exercise-step';
import { transcriptOf } from '../console/transcript';
import { currentBuiltInStep } from '../goals/exercise-steps';
import { findStepShortcomings } from '../goals/progress';

/** Enough for a failover after a split vote. */
const STEP_TIMEOUT_MS = 90_000;

const actionKeyOf = (action: ExerciseStepAction): string =>
  `${action.node.id} ${action.kind === 'start' ? '' : action.command.join(' ')}`;

/**
 * Performs the actions that the learner is shown for a step, each once, until the servers' state completes the step.
 * @throws LossNotAcceptedFailure if a node would discard keys of its own; Failure, Cancelled
 */
export async function performBuiltInStep(
  { monitor, operation }: OperationScope<NodeProvisioner>,
  topologyId: string,
  step: BuiltInExerciseStepId,
): Promise<void> {
  const performedActionKeys = new Set<string>();
  await waitUntil(
    text('waiting for the servers to complete the step'),
    async () => {
      const topology = await monitor.queryNodesOrThrow(topologyId);
      if (currentBuiltInStep(topology) !== step) return true;
      const actions = planExerciseStep(step, topology).filter(
        (action) => !performedActionKeys.has(actionKeyOf(action)),
      );
      assertLossAccepted(
        operation,
        describeLosses(actions, topology),
        topology.shape === 'cluster'
          ? text('Note the keys that you need, and write them again afterwards.')
          : text('Write the keys that you need to the master first.'),
      );
      await performActions({ monitor, topology, operation }, actions);
      for (const action of actions) performedActionKeys.add(actionKeyOf(action));
      const shortcomingTexts = findStepShortcomings(step, topology).map(({ message: what }) => render(what));
      return new ConditionNotMet(shortcomingTexts.join(' ') || 'a finding is still open');
    },
    {
      signal: operation.signal,
      timeoutMs: STEP_TIMEOUT_MS,
      pollIntervalMs: 250,
      timeoutAdvice: text('Check the findings, or start a new exercise.'),
    },
  );
}

const describeLosses = (actions: readonly ExerciseStepAction[], topology: TopologySnapshot): Text[] =>
  actions.flatMap((action) => {
    if (action.kind !== 'command') return [];
    const { node, command, syncsFrom } = action;
    if (command[0] === 'FLUSHALL')
      return [text('{0} would delete its keys in order to give up slots.', node.name)];
    return syncsFrom && whyFollowingLosesData(node.id, syncsFrom.id, topology)
      ? [text('{0} would discard its own keys and copy those of {1}.', node.name, syncsFrom.name)]
      : [];
  });

async function performActions(
  scope: TopologyOperationScope<NodeProvisioner>,
  actions: readonly ExerciseStepAction[],
): Promise<void> {
  const { monitor, topology, operation } = scope;
  const step = topology.exercise?.done;
  const addTranscriptEntry = (node: string, line: string, ...reply: string[]): void => {
    transcriptOf(monitor, topology.id).add({ by: 'lab', step, node, line, reply, state: 'done' });
  };
  const addDockerTranscriptEntry = (verb: string, { container, name }: NodeSnapshot): void =>
    addTranscriptEntry('', `docker ${verb} ${container?.name ?? name}`);
  const nodesToStart = actions.filter(({ kind }) => kind === 'start').map(({ node }) => node);
  const ids = nodesToStart.map(({ id }) => id);
  if (ids.length > 0) await startNodes({ monitor, operation }, ids);
  for (const node of nodesToStart) addDockerTranscriptEntry('start', node);
  for (const action of actions) {
    if (action.kind !== 'command') continue;
    const { node, command } = action;
    await operation.assertLockHeld?.();
    const description = text('{0}: {1}', node.name, command.join(' '));
    operation.reportStep(description);
    try {
      // SHUTDOWN has no reply that would tell success from a broken connection.
      if (command[0] === 'SHUTDOWN') {
        await stopNodes({ monitor, operation }, [node.id]);
        addDockerTranscriptEntry('stop', node);
      } else {
        const connection = await monitor.connectionTo(node.id);
        addTranscriptEntry(node.name, joinCommandLine(command), String(await connection.run(command)));
      }
    } catch (error) {
      throw wrapServerError(description, error);
    }
  }
}
