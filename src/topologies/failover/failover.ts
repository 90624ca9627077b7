import type { Severity } from '../../core/activity/entry';
import type { Application } from '../../core/application';
import { assertPossible } from '../../core/model/conditions';
import { Failure } from '../../core/model/failure';
import { formatBytes, formatDuration } from '../../core/model/format';
import { switching } from '../../core/model/health/effects';
import type { NodeRef } from '../../core/model/node-ref';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../core/model/text';
import { userAction } from '../../core/model/user-actions';
import { selectNode } from '../../core/select-node';
import { type Proposal, without } from '../proposal';
import { failedEntry, runOperation } from '../run-operation';
import { checkFailover } from './check-readiness';
import { type FailoverOutcome, type Promotion, stepLines } from './failover-plan';
import { planFailover, shardFor } from './plan-failover';
import { promote } from './promote';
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
  return onTimeline(app, topology, plan.to, 'planned', operation, (own) =>
    runFailover(app.monitor, topology.id, plan.to.id, own, plan, options),
  );
}

/** Promotes a replica whose master is lost. @throws Failure, Cancelled */
export const promoteReplica = (
  app: Application,
  topology: TopologySnapshot,
  { to, method }: Promotion,
  operation: OperationContext,
): Promise<FailoverOutcome> =>
  onTimeline(app, topology, to, 'forced', operation, (own) =>
    promote(app.monitor, topology.id, to.id, method, own),
  );

/**
 * Interleaves our steps in the timeline with the events that the nodes report; the outcome becomes the entry's
 * headline.
 */
function onTimeline(
  app: Application,
  topology: TopologySnapshot,
  to: NodeRef,
  kind: 'planned' | 'forced',
  operation: OperationContext,
  act: (operation: OperationContext) => Promise<FailoverOutcome>,
): Promise<FailoverOutcome> {
  const doing = text('Failover of {0}', topology.name);
  const old = shardFor(topology, to.id)?.master?.id;
  const nodes = [old, to.id].filter((id) => id !== undefined);
  const shard = topology.nodes.find((n) => n.id === to.id)?.shard ?? 0;
  const tell = (role: 'step' | 'abort' | 'result', severity: Severity, what: Text) =>
    app.timeline.note(topology.id, { severity, what, nodes, part: { role, shard } });
  const effects = switching(topology, nodes);
  return runOperation(app, topology, { doing, effects }, operation, async (own) => {
    let begun = false;
    const step = (what: Text) => {
      own.step(what);
      if (begun) tell('step', 'info', what);
      else {
        const part = { role: 'begin', shard, old, isPlanned: kind === 'planned' } as const;
        app.timeline.note(topology.id, { severity: 'info', what, nodes, part });
      }
      begun = true;
    };
    try {
      const result = await app.features.observePrograms(app, topology, doing, own, () =>
        act({ ...own, step }),
      );
      tell(
        'result',
        result.lostBytes === 0 && !result.evictedKeys ? 'good' : 'warning',
        failoverOutcome(result),
      );
      return result;
    } catch (error) {
      const { severity, what } = failedEntry(doing, error);
      tell('abort', severity, what);
      throw error;
    }
  });
}

/** The outcome of a failover in a sentence, followed by its remarks. */
export function failoverOutcome(outcome: FailoverOutcome): Text {
  const remarks = joinTexts(outcome.remarks ?? [], ' ');
  return (remarks && joinTexts([headline(outcome), remarks], ' ')) ?? headline(outcome);
}

function headline({ to, heldMs, lostBytes, untold, evictedKeys }: FailoverOutcome): Text {
  if (lostBytes === undefined) {
    const done = text('{0} is now master; writes that the old master had not replicated are lost.', to);
    if (untold === undefined) return done;
    return text(
      '{0} {1} has no configuration file that could be changed, so Docker would start it as a second master. Use {3}, which makes it a replica of {2}.',
      done,
      untold,
      to,
      userAction('startNode'),
    );
  }
  if (evictedKeys) return text('{0} is now master; writes paused for {1}.', to, formatDuration(heldMs));
  const lost =
    lostBytes === 0 ? text('nothing was lost') : text('up to {0} were lost', formatBytes(lostBytes));
  return text('{0} is now master; writes paused for {1}, {2}.', to, formatDuration(heldMs), lost);
}

export interface FailoverProposal extends Proposal<FailoverOutcome> {
  /** The replica to promote, if the master is lost and cannot hand over. */
  readonly promotes?: string;
}

/** What a front end asks for. The options of the operation pass through as they are. */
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
  assertPossible(topology, 'failOver');
  const plan = planFailover(topology, node === undefined ? undefined : selectNode(topology, node).id);
  if (plan.kind === 'failover')
    return {
      title: text('Fail over from {0} to {1}?', plan.master.name, plan.to.name),
      remarks: plan.cost,
      brief: without(
        plan.cost,
        text('Connections to the old master are closed, so that clients reconnect to the new one'),
      ),
      lines: stepLines(plan.steps),
      check: (operation) => checkFailover({ monitor: app.monitor, topology, operation }, plan),
      run: (operation) => failOver(app, topology, plan.to.id, operation, options),
    };
  const [promotion] = plan.promotions;
  if (!promotion || !mayPromote)
    throw new Failure(text('The master of {0} cannot be failed over: {1}', topology.name, plan.why));
  return proposePromotion(app, topology, promotion);
}

/** Plans to promote a replica whose master is lost. */
export function proposePromotion(
  app: Application,
  topology: TopologySnapshot,
  promotion: Promotion,
): FailoverProposal {
  return {
    title: text('Promote {0}?', promotion.to.name),
    remarks: promotion.givesUp,
    lines: stepLines(promotion.steps),
    promotes: promotion.to.name,
    check: (operation) =>
      checkFailover(
        { monitor: app.monitor, topology, operation },
        { to: promotion.to, others: promotion.others },
      ),
    run: (operation) => promoteReplica(app, topology, promotion, operation),
  };
}
