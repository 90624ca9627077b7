import { existing } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { Finding } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { Diagnoser } from '../../core/monitor/diagnoser';
import type { TopologyReader } from '../../core/monitor/roles';
import { rest } from '../../core/wait';
import { ALL_RULES, evaluateNow } from '../findings/evaluate-rules';
import { type Recheck, recheck, settlingTime } from '../findings/repairs/remaining';
import { mastersIn } from '../findings/roles';
import { stateOf } from './plans/rounds';

interface CheckContext {
  readonly monitor: Pick<TopologyReader, 'now' | 'askAll' | 'relist'> & {
    readonly store: Pick<TopologyReader['store'], 'topologies'>;
  };
  readonly diagnostics: Pick<Diagnoser, 'diagnose'>;
}

const INTERVAL_MS = 1000;

/** What a repair has set in motion takes a moment to reach all nodes. ms */
const MIN_GRACE_MS = 3000;

/** How long a problem has to last after a repair to need one of its own, ms. */
const graceMs = (rule: string): number =>
  Math.max(MIN_GRACE_MS, ALL_RULES.find(({ id }) => id === rule)?.afterMs ?? 0);

const mastersOf = (topology: TopologySnapshot): string =>
  mastersIn(topology)
    .map(({ node }) => node.id)
    .join();

/** What comes after a check, which may then end before everything has settled. */
export interface Sequel {
  /** Another repair is planned already, for which it is enough that the repaired findings are gone. */
  readonly isPlanned?: boolean;
  /** Whether repairing goes on with one of these problems, which have lasted too long to pass by themselves. */
  readonly goesOnWith?: (lasting: readonly Finding[], examined: TopologySnapshot) => Promise<boolean>;
}

/**
 * Examines all nodes again after a repair, until nothing is wrong or what is wrong has had time to go away.
 * @throws Failure, Cancelled
 */
export async function checkRepair(
  { monitor, diagnostics }: CheckContext,
  before: TopologySnapshot,
  repaired: readonly Finding[],
  { isPlanned, goesOnWith }: Sequel,
  { signal, step }: OperationContext,
): Promise<Recheck> {
  step(text('Checking the result'));
  const start = monitor.now();
  const unrelated = evaluateNow(before, start).filter(
    ({ id, causedBy }) => !repaired.some((one) => [id, causedBy].includes(one.id)),
  );
  let firstSeen = new Map<string, number>();
  let offered = '';
  let firstMasters: string | undefined;
  let failoverAt: number | undefined;
  let reported: string | undefined;
  for (;;) {
    await Promise.all(homesOf(before, monitor.store.topologies).map((id) => monitor.askAll(id)));
    // The new answers decide which nodes still belong together.
    await monitor.relist();
    const now = existing(await diagnostics.diagnose(before.id, signal));
    const result = recheck(before, now.topology, now.findings, repaired);
    const areGone = !result.remaining.some(({ id }) => repaired.some((one) => one.id === id));
    const isDone = isPlanned ? areGone : result.resolved;
    // Sentinels that leave TILT mode may still fail over, which then needs its own time to settle.
    firstMasters ??= mastersOf(now.topology);
    if (mastersOf(now.topology) !== firstMasters) failoverAt ??= monitor.now();
    if (isDone || monitor.now() - (failoverAt ?? start) >= settlingTime(result, unrelated)) return result;
    const at = monitor.now();
    const earlier = firstSeen;
    firstSeen = new Map(result.remaining.map(({ id }) => [id, earlier.get(id) ?? at]));
    const lasting = result.remaining.filter(
      ({ id, rule }) => at - (firstSeen.get(id) ?? at) >= graceMs(rule),
    );
    if (goesOnWith && areGone && stateOf(lasting) !== offered) {
      offered = stateOf(lasting);
      if (await goesOnWith(lasting, now.topology)) return result;
    }
    const obstacle = result.remaining[0]?.what ?? result.unchecked[0];
    if (obstacle && obstacle.key !== reported) step(text('Still waiting: {0}', obstacle));
    reported = obstacle?.key;
    await rest(INTERVAL_MS, signal);
  }
}

/** The topology, and those to which its nodes have strayed, like a sentinel that was looked at before it knew its master. */
function homesOf(before: TopologySnapshot, all: readonly TopologySnapshot[]): string[] {
  const containersOf = (topology: TopologySnapshot | undefined): string[] =>
    topology?.nodes.flatMap(({ container }) => container?.id ?? []) ?? [];
  const kept = containersOf(all.find(({ id }) => id === before.id));
  const strayed = containersOf(before).filter((id) => !kept.includes(id));
  const others = all.filter((one) => containersOf(one).some((id) => strayed.includes(id)));
  return [before.id, ...others.map(({ id }) => id)];
}
