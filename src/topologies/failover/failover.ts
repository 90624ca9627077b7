import type { Application } from '../../core/application';
import type { ActivitySeverity } from '../../core/model/activity-entry';
import { assertActionPossible } from '../../core/model/conditions';
import { Failure } from '../../core/model/failure';
import { formatBytes, formatDuration } from '../../core/model/format';
import { masterSwitchEffects } from '../../core/model/health/effects';
import type { NodeRef } from '../../core/model/node-ref';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../core/model/text';
import { userActionTitle } from '../../core/model/user-actions';
import { selectNode } from '../../core/select-node';
import { shardOfNode } from '../nodes/shard-roles';
import { failedOperationOutcome } from '../operations/activity-entry';
import { type Proposal, withoutRoutineRemarks } from '../proposal';
import { runOperation } from '../run-operation';
import { checkPlannedFailover } from './check-readiness';
import { describeNodeCommandSteps, type FailoverOutcome, type PromotionPlan } from './failover-plan';
import { planFailover } from './plan-failover';
import { runPromotion } from './promote';
import { runFailover } from './run-failover';
import type { FailoverOptions } from './switch-roles';

/**
 * Fails over to a replica without losing an acknowledged write.
 * @param topology as it was when the user confirmed the failover
 * @param nodeId the replica to promote, or the master whose most up-to-date replica is to be promoted; may be undefined
 * if there is only one master
 * @throws Failure, also if the master has changed since then; Cancelled
 */
export async function failOver(
  app: Application,
  topology: TopologySnapshot,
  nodeId: string | undefined,
  operation: OperationContext,
  options: FailoverOptions = {},
): Promise<FailoverOutcome> {
  const plan = planFailover(topology, nodeId);
  if (plan.kind === 'cannot')
    throw new Failure(text('The master of {0} cannot be failed over: {1}', topology.name, plan.why));
  return runLoggedFailover(app, topology, plan.to, 'planned', operation, (innerOperation) =>
    runFailover({ monitor: app.monitor, operation: innerOperation }, topology.id, plan.to.id, plan, options),
  );
}

/** Promotes a replica whose master is lost. @throws Failure, Cancelled */
export const promoteReplica = (
  app: Application,
  topology: TopologySnapshot,
  { to, method }: PromotionPlan,
  operation: OperationContext,
): Promise<FailoverOutcome> =>
  runLoggedFailover(app, topology, to, 'forced', operation, (innerOperation) =>
    runPromotion({ monitor: app.monitor, operation: innerOperation }, topology.id, to.id, method),
  );

/**
 * Interleaves our steps in the activity with the events that the nodes report; the outcome becomes the entry's
 * headline.
 */
function runLoggedFailover(
  app: Application,
  topology: TopologySnapshot,
  successor: NodeRef,
  kind: 'planned' | 'forced',
  operation: OperationContext,
  run: (operation: OperationContext) => Promise<FailoverOutcome>,
): Promise<FailoverOutcome> {
  const progressTitle = text('Failover of {0}', topology.name);
  const oldMasterId = shardOfNode(topology, successor.id)?.master?.id;
  const nodeIds = [oldMasterId, successor.id].filter((id) => id !== undefined);
  const shard = topology.nodes.find((n) => n.id === successor.id)?.shard ?? 0;
  const addEntry = (role: 'step' | 'abort' | 'result', severity: ActivitySeverity, what: Text) =>
    app.activity.addEvent(topology.id, { severity, what, nodes: nodeIds, failoverRole: { role, shard } });
  const effects = masterSwitchEffects(topology, nodeIds);
  return runOperation(
    app,
    topology,
    { progressTitle, intendedEffects: effects },
    operation,
    async (innerOperation) => {
      let hasBegun = false;
      const reportStep = (what: Text) => {
        innerOperation.reportStep(what);
        if (hasBegun) addEntry('step', 'info', what);
        else {
          const part = {
            role: 'begin',
            shard,
            oldMaster: oldMasterId,
            isPlanned: kind === 'planned',
          } as const;
          app.activity.addEvent(topology.id, { severity: 'info', what, nodes: nodeIds, failoverRole: part });
        }
        hasBegun = true;
      };
      try {
        const result = await app.featureHooks.observeClientPrograms(
          app,
          topology,
          progressTitle,
          innerOperation,
          () => run({ ...innerOperation, reportStep }),
          { failoverShard: shard },
        );
        addEntry(
          'result',
          result.lostBytes === 0 && !result.evictedKeys ? 'good' : 'warning',
          describeFailoverOutcome(result),
        );
        return result;
      } catch (error) {
        const { severity, what } = failedOperationOutcome(progressTitle, error);
        addEntry('abort', severity, what);
        throw error;
      }
    },
  );
}

/** The outcome of a failover in a sentence, followed by its remarks. */
export function describeFailoverOutcome(outcome: FailoverOutcome): Text {
  const remarks = joinTexts(outcome.remarks ?? [], ' ');
  return (remarks && joinTexts([describeHeadline(outcome), remarks], ' ')) ?? describeHeadline(outcome);
}

/** The loss comes first, because VS Code shows only about 60 characters of a notification. */
function describeHeadline({
  to,
  writesPausedMs,
  lostBytes,
  unreconfiguredOldMaster,
  evictedKeys,
}: FailoverOutcome): Text {
  if (lostBytes === undefined) {
    const promotedMessage = text('{0} is now master; unreplicated writes are lost.', to);
    if (unreconfiguredOldMaster === undefined) return promotedMessage;
    return text(
      '{0} {1} has no configuration file that could be changed, so Docker would start it as a second master. Use {3}, which makes it a replica of {2}.',
      promotedMessage,
      unreconfiguredOldMaster,
      to,
      userActionTitle('startNode'),
    );
  }
  const lostWrites =
    lostBytes === 0 ? text('nothing was lost') : text('up to {0} were lost', formatBytes(lostBytes));
  const loss = evictedKeys ? text('keys were evicted') : lostWrites;
  return text('{0} is now master; {1}. Writes paused for {2}.', to, loss, formatDuration(writesPausedMs));
}

export interface FailoverProposal extends Proposal<FailoverOutcome> {
  /** The replica to promote, if the master is lost and cannot hand over. */
  readonly replicaToPromote?: string;
}

/** A front end's request for a failover. The options of the operation pass through as they are. */
export interface FailoverRequest extends FailoverOptions {
  /** The replica to promote or the master to fail over; needed if there are several masters. */
  readonly node?: string | undefined;
  /** Whether to propose a promotion, which loses writes, if the master is lost. */
  readonly mayPromote?: boolean;
}

/** Plans a failover. @throws Failure */
export function proposeFailover(
  app: Application,
  topology: TopologySnapshot,
  { node, mayPromote = false, ...options }: FailoverRequest = {},
): FailoverProposal {
  assertActionPossible(topology, 'failOver');
  const plan = planFailover(topology, node === undefined ? undefined : selectNode(topology, node).id);
  if (plan.kind === 'failover')
    return {
      title: text('Fail over from {0} to {1}?', plan.master.name, plan.to.name),
      remarks: plan.consequences,
      disruptionSummary: withoutRoutineRemarks(
        plan.consequences,
        text('Connections to the old master are closed, so that clients reconnect to the new one'),
      ),
      stepLines: describeNodeCommandSteps(plan.steps),
      runPreflightChecks: (operation) =>
        checkPlannedFailover({ monitor: app.monitor, topology, operation }, plan),
      run: (operation) => failOver(app, topology, plan.to.id, operation, options),
    };
  const [promotion] = plan.promotions;
  if (!promotion || !mayPromote)
    throw new Failure(text('The master of {0} cannot be failed over: {1}', topology.name, plan.why));
  return proposePromotion(app, topology, promotion);
}

/** Offsets of different replication histories cannot be compared, so such a replica is not known to be up to date. */
export function describePromotionLag({
  behindBytes,
  overwrites,
}: Pick<PromotionPlan, 'behindBytes' | 'overwrites'>): Text {
  if (behindBytes > 0) return text('{0} behind the most up-to-date replica', formatBytes(behindBytes));
  return overwrites.length > 0
    ? text('may lack writes that another replica has')
    : text('not behind any other replica');
}

/** Plans to promote a replica whose master is lost. */
export function proposePromotion(
  app: Application,
  topology: TopologySnapshot,
  promotion: PromotionPlan,
): FailoverProposal {
  return {
    title: text('Promote {0}?', promotion.to.name),
    remarks: promotion.losses,
    stepLines: describeNodeCommandSteps(promotion.steps),
    replicaToPromote: promotion.to.name,
    runPreflightChecks: (operation) =>
      checkPlannedFailover(
        { monitor: app.monitor, topology, operation },
        { to: promotion.to, otherReplicas: promotion.otherReplicas },
      ),
    run: (operation) => promoteReplica(app, topology, promotion, operation),
  };
}
