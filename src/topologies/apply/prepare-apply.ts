import type { OperationContext } from '../../core/model/operation-context';
import { openSlots, slotOwners } from '../../core/model/slots/slot-owners';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { deepEqual } from '../../core/model/util/deep-equal';
import type { NodeControl, ServerAccess } from '../../core/monitor/roles';
import { remainingNodes } from '../nodes/node-handle';
import { NotYet, waitUntil } from '../nodes/wait';
import { COPY_DATA_MS } from '../scaling/join-cluster';
import { isMigratingAtomically } from '../slots/atomic';
import type { ApplyPlan } from './apply-plan';
import { checkSize } from './check-size';
import { concernedDirectives, planApply, reachableGoal } from './plan-apply';
import { readRunning } from './read-running';
import { trySettings } from './try-settings';
import type { ApplyRequest } from './wanted-spec';

/**
 * Asks the servers what they have, and plans a request. Changes nothing.
 * @param earlier a plan whose settings need not be tried again if they are the same
 * @throws CannotChangeInPlace, Failure, Cancelled
 */
export async function prepareApply(
  monitor: NodeControl,
  topologyId: string,
  request: ApplyRequest,
  operation: OperationContext,
  earlier?: ApplyPlan,
): Promise<ApplyPlan> {
  await monitor.relist();
  const asked = await monitor.query(topologyId, { retry: true });
  const topology = asked.unfinishedChange?.rebalance
    ? await onceSlotsRest(monitor, topologyId, operation)
    : asked;
  const goal = reachableGoal(topology, request);
  const directives = concernedDirectives(topology, goal);
  const isTried =
    earlier &&
    deepEqual([earlier.goal.wanted, earlier.settings.map(({ name }) => name)], [goal.wanted, directives]);
  const settings = isTried
    ? earlier.settings
    : await trySettings(monitor, topology, goal.wanted, directives, operation);
  const plan = planApply(await readRunning(monitor, topology, settings), goal, settings);
  const losses = await checkSize(monitor, plan, operation);
  return {
    ...plan,
    losses: [...plan.losses, ...losses.map(({ what }) => what)],
    avoidLosses: losses[0]?.next,
  };
}

/** Waits for atomic migrations that an interrupted change has started, and until all nodes know their result. */
export function onceSlotsRest(
  monitor: ServerAccess,
  topologyId: string,
  { signal, step }: OperationContext,
): Promise<TopologySnapshot> {
  const what = text('Waiting for the servers to finish moving slots');
  const notYet = (because: string): NotYet => {
    step(what);
    return new NotYet(because);
  };
  const look = async (): Promise<TopologySnapshot | NotYet> => {
    const nodes = await remainingNodes(monitor, await monitor.query(topologyId, { retry: true }));
    for (const { name, role, connection } of nodes)
      if (role === 'master' && (await isMigratingAtomically(connection)))
        return notYet(`${name} is migrating slots`);
    const topology = await monitor.query(topologyId, { retry: true });
    // Open slots do not settle by themselves.
    const isSpreading = slotOwners(topology).disputed.length > 0 && openSlots(topology).length === 0;
    return isSpreading ? notYet('the nodes disagree about the owners of slots') : topology;
  };
  return waitUntil(what, look, { signal, timeoutMs: COPY_DATA_MS, everyMs: 250 });
}
