import { requireTopologyExists } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { Finding } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { Diagnoser, TopologyReader } from '../../core/monitor/monitor-interfaces';
import { cancelableDelay } from '../../core/wait';
import { ALL_RULES, evaluateRulesWithoutDelay } from '../findings/evaluate-rules';
import {
  type RepairRecheckResult,
  recheckAfterRepair,
  repairEffectTimeoutMs,
} from '../findings/repairs/recheck';
import { findingsFingerprint } from '../repair-plans/repair-rounds';
import { mastersIn } from '../roles';

interface RepairRecheckContext {
  readonly monitor: Pick<TopologyReader, 'now' | 'queryNodes' | 'relistTopologies'> & {
    readonly store: Pick<TopologyReader['store'], 'topologies'>;
  };
  readonly diagnostics: Pick<Diagnoser, 'diagnose'>;
}

const RECHECK_INTERVAL_MS = 1000;

/** The effects of a repair take a moment to reach all nodes. */
const MIN_GRACE_MS = 3000;

/** How long a problem has to last after a repair to need a repair of its own. */
const graceMsOf = (rule: string): number =>
  Math.max(MIN_GRACE_MS, ALL_RULES.find(({ id }) => id === rule)?.reportAfterMs ?? 0);

const masterIdsKeyOf = (topology: TopologySnapshot): string =>
  mastersIn(topology)
    .map(({ node }) => node.id)
    .join();

/** The repairs that may follow a check, which can then end before everything has settled. */
export interface RepairFollowUp {
  /** Another repair is planned already, for which it is enough that the repaired findings are gone. */
  readonly isNextRepairPlanned?: boolean;
  /** Whether repairing goes on with one of these problems, which have lasted too long to pass by themselves. */
  readonly canContinueWith?: (
    lastingFindings: readonly Finding[],
    topology: TopologySnapshot,
  ) => Promise<boolean>;
}

/**
 * Examines all nodes again after a repair, until nothing is wrong or what is wrong has had time to go away.
 * @throws Failure, Cancelled
 */
export async function waitForRepairResult(
  { monitor, diagnostics }: RepairRecheckContext,
  topologyBefore: TopologySnapshot,
  repairedFindings: readonly Finding[],
  { isNextRepairPlanned, canContinueWith }: RepairFollowUp,
  { signal, reportStep: step }: OperationContext,
): Promise<RepairRecheckResult> {
  step(text('Checking the result'));
  const startedAt = monitor.now();
  const unrelatedFindings = evaluateRulesWithoutDelay(topologyBefore, startedAt).filter(
    ({ id, causedBy }) => !repairedFindings.some((one) => [id, causedBy].includes(one.id)),
  );
  let firstSeen = new Map<string, number>();
  let offeredFindingsKey = '';
  let initialMasterIdsKey: string | undefined;
  let failoverAt: number | undefined;
  let reportedObstacleKey: string | undefined;
  for (;;) {
    await Promise.all(
      topologyIdsHoldingNodesOf(topologyBefore, monitor.store.topologies).map((id) => monitor.queryNodes(id)),
    );
    // The new poll results decide which nodes still belong together.
    await monitor.relistTopologies();
    const examination = requireTopologyExists(await diagnostics.diagnose(topologyBefore.id, signal));
    const result = recheckAfterRepair(
      topologyBefore,
      examination.topology,
      examination.findings,
      repairedFindings,
    );
    const areRepairedGone = !result.remainingProblems.some(({ id }) =>
      repairedFindings.some((one) => one.id === id),
    );
    const isDone = isNextRepairPlanned ? areRepairedGone : result.isResolved;
    // Sentinels that leave TILT mode may still fail over, which then needs its own time to settle.
    initialMasterIdsKey ??= masterIdsKeyOf(examination.topology);
    if (masterIdsKeyOf(examination.topology) !== initialMasterIdsKey) failoverAt ??= monitor.now();
    if (
      isDone ||
      monitor.now() - (failoverAt ?? startedAt) >= repairEffectTimeoutMs(result, unrelatedFindings)
    )
      return result;
    const now = monitor.now();
    const previousFirstSeen = firstSeen;
    firstSeen = new Map(result.remainingProblems.map(({ id }) => [id, previousFirstSeen.get(id) ?? now]));
    const lastingFindings = result.remainingProblems.filter(
      ({ id, rule }) => now - (firstSeen.get(id) ?? now) >= graceMsOf(rule),
    );
    if (canContinueWith && areRepairedGone && findingsFingerprint(lastingFindings) !== offeredFindingsKey) {
      offeredFindingsKey = findingsFingerprint(lastingFindings);
      if (await canContinueWith(lastingFindings, examination.topology)) return result;
    }
    const obstacle = result.remainingProblems[0]?.what ?? result.problemsWithoutFinding[0];
    if (obstacle && obstacle.key !== reportedObstacleKey) step(text('Still waiting: {0}', obstacle));
    reportedObstacleKey = obstacle?.key;
    await cancelableDelay(RECHECK_INTERVAL_MS, signal);
  }
}

/**
 * The ids of the topology and of any other in which its nodes have ended up, such as a sentinel that was queried before
 * it knew its master.
 */
function topologyIdsHoldingNodesOf(
  topologyBefore: TopologySnapshot,
  topologies: readonly TopologySnapshot[],
): string[] {
  const containerIdsOf = (topology: TopologySnapshot | undefined): string[] =>
    topology?.nodes.flatMap(({ container }) => container?.id ?? []) ?? [];
  const remainingIds = containerIdsOf(topologies.find(({ id }) => id === topologyBefore.id));
  const movedIds = containerIdsOf(topologyBefore).filter((id) => !remainingIds.includes(id));
  const otherTopologies = topologies.filter((one) => containerIdsOf(one).some((id) => movedIds.includes(id)));
  return [topologyBefore.id, ...otherTopologies.map(({ id }) => id)];
}
