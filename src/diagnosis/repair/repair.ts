import type { Application } from '../../core/application';
import { existing, Failure, onFailure, withCause, withoutClaim } from '../../core/model/failure';
import type { NextStart } from '../../core/model/observed/next-start';
import { LockLost, LossRefused, type OperationContext } from '../../core/model/operation-context';
import { repairedText } from '../../core/model/rules/repair-text';
import { currentFinding, type Finding } from '../../core/model/rules/rule';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { inEditor, joinTexts, type Text, text } from '../../core/model/text';
import { userAction } from '../../core/model/user-actions';
import { distinctBy, groupBy } from '../../core/model/util/collections';
import { proposeApply } from '../../topologies/apply/apply';
import { runOperation } from '../../topologies/run-operation';
import { problemsIn, type Recheck, recheck } from '../findings/repairs/remaining';
import { checkRepair, type Sequel } from './await-effect';
import { noChanges, watchFiles } from './mounted-files';
import { findingName } from './plans/finding-name';
import type { RepairOf, RepairPlan, ResolveConflict } from './plans/repair-plan';
import { findingsToRepair, isCoveredBy, joinKey, joinRepairs, newRisk, stateOf } from './plans/rounds';
import { type StrategyChoice, StrategyNeeded } from './plans/strategy';
import { prepareRepair } from './prepare-repair';
import {
  choiceRemarks,
  examine,
  type FindingPlan,
  guessedEdits,
  planRepairs,
  type RepairPreview,
  type RepairRequest,
  tryPlan,
  withMoreAdvice,
} from './preview-repairs';
import { recordRepair } from './repair-record';
import { runRepair } from './run-repair';

export interface RepairResult extends Recheck {
  readonly summary: Text;
  /** The findings that are gone, and what was done about each. */
  readonly repaired: readonly { readonly finding: Finding; readonly done: Text }[];
  /** What to change in the user's files or commands where no file could be read. */
  readonly edits: readonly Text[];
  /** Whether a problem returns without those edits. Edits that only follow advice are optional. */
  readonly needsEdits?: boolean;
  /** Undefined unless Compose has started the topology. */
  readonly nextStart?: NextStart | undefined;
  /** Whether a patch was planned before the repair, which has since changed what the files need. */
  readonly isPatchRevised?: boolean;
  /** The mounted files that changed while the servers were repaired, as paths on the engine's host. */
  readonly changedFiles: readonly string[];
  /** Backups that were made, what a restart would undo, and advice that was not followed. */
  readonly remarks: readonly Text[];
}

/**
 * Plans and runs the repair of one finding, or of all. If a key has two values, both are kept.
 * @throws Failure, StrategyNeeded, Cancelled
 */
export async function repairTopology(
  app: Application,
  topologyId: string,
  request: RepairRequest,
  operation: OperationContext,
): Promise<RepairResult> {
  return runRepairs(app, await planRepairs(app, topologyId, request), request, operation);
}

/** Far more than any known chain of problems needs. Ends a repair whose findings keep changing. */
const MAX_ROUNDS = 8;

/**
 * Carries out the plans that the user has agreed to. Unless the request names a finding, it then plans again, round
 * after round, until nothing is wrong, a round changes nothing, or only repairs with a new risk are left.
 * @param decide chooses which of two values of a key to keep; by default, both are kept
 * @throws Failure if the first plan fails; the failure of a later one is a remark of the result. Cancelled
 */
export async function runRepairs(
  app: Application,
  { examined: before, plans, remaining, remarks: skipped, nextStart: planned }: RepairPreview,
  { finding: named, strategy, patchesFiles, ignore }: RepairRequest,
  operation: OperationContext,
  decide: ResolveConflict = async () => 'leave',
): Promise<RepairResult> {
  // A loss that was not accepted must not hold up the other repairs.
  const held = named === undefined && !operation.acceptLoss ? plans.filter(({ plan }) => plan.losses) : [];
  const agreed = plans.filter((one) => !held.includes(one));
  const run: RepairRun = {
    app,
    before,
    operation,
    decide,
    strategy,
    agreed: agreed.map(({ plan }) => plan),
    goesOn: named === undefined,
    hasFilesToFix: patchesFiles === true && Boolean(planned?.problems.length),
    applied: [],
    remarks: [],
    check: recheck(before, before, [...findingsOf(held), ...remaining], []),
  };
  const findChanges = agreed.length > 0 ? await watchFiles(app.monitor, before) : noChanges;
  try {
    const stop = await tryRound(run, agreed, 1);
    const found = [...findingsOf(plans), ...remaining];
    if (stop) run.remarks.push(stop);
    else if (run.goesOn && plans.length > 0) run.remarks.push(...(await runLaterRounds(run, found)));
  } catch (error) {
    // There is no result, but the user still needs the names of backups and changed files, and the edits to make.
    const { remarks } = await findChanges();
    for (const said of distinct([...run.remarks, ...guessedEdits(run.applied, undefined), ...remarks]))
      operation.step(said);
    throw withRemarks(error, remarks);
  }
  const changed = await findChanges();
  // A choice may have shown only now, such as that of a replica which was stopped.
  const left = named === undefined ? choiceRemarks(run.check.advice) : [];
  const result = resultOf(run.applied, run.check, [...run.remarks, ...changed.remarks, ...skipped, ...left]);
  const { examined: topology, remaining: problems, advice } = result;
  const isToLast = ({ severity }: Finding): boolean => named !== undefined || severity !== 'info';
  const nextStart =
    run.applied.length === 0 && planned
      ? planned
      : await app.features.nextStartOf(
          app,
          { topology, findings: [...problems, ...advice] },
          findingsOf(plans).filter(isToLast),
          ignore,
        );
  const lasting = run.applied.filter(({ finding }) => isToLast(finding));
  return {
    ...result,
    nextStart,
    isPatchRevised: planned?.patch !== undefined && planned.patch.diff !== nextStart?.patch?.diff,
    changedFiles: changed.paths,
    edits: guessedEdits(run.applied, nextStart),
    needsEdits: guessedEdits(lasting, nextStart).length > 0,
  };
}

/** Steps are not shown everywhere. Callers tell the kinds of Failure apart, so only a plain one is replaced. */
function withRemarks(error: unknown, remarks: readonly Text[]): unknown {
  if (!(error instanceof Failure) || error.constructor !== Failure || remarks.length === 0) return error;
  return withMoreAdvice(error, remarks, '\n');
}

interface RepairRun {
  readonly app: Application;
  readonly before: TopologySnapshot;
  readonly operation: OperationContext;
  readonly decide: ResolveConflict;
  readonly strategy: StrategyChoice;
  readonly agreed: readonly RepairPlan[];
  /** Whether problems that turn up are repaired too. */
  readonly goesOn: boolean;
  /** Whether the files are to be patched, which may cure what no repair of the servers can. */
  readonly hasFilesToFix: boolean;
  readonly applied: FindingPlan[];
  readonly remarks: Text[];
  /** The latest examination. */
  check: Recheck;
  /** Set if that examination ended early, because these can be repaired. */
  next?: UnseenPlans | undefined;
}

interface UnseenPlans {
  readonly plans: readonly FindingPlan[];
  /** Why the other problems are left alone. */
  readonly obstacles: readonly Text[];
}

/**
 * @param found what was wrong before the first round
 * @returns why it stopped although repairable problems are left
 */
async function runLaterRounds(run: RepairRun, found: readonly Finding[]): Promise<readonly Text[]> {
  const states = new Set(run.applied.length > 0 ? [stateOf(found), stateOf(problemsIn(found))] : []);
  for (let round = 2; !run.check.resolved; round++) {
    const { examined, advice } = run.check;
    // If no problem is left and it is still not healthy, advice may be about the reason, such as a replica that is gone.
    const remaining = run.check.remaining.length > 0 ? run.check.remaining : advice;
    const { plans, obstacles } = run.next ?? (await planUnseen(run, remaining, examined));
    run.next = undefined;
    if (plans.length === 0) return obstacles;
    if (states.has(stateOf(remaining)))
      return [...obstacles, text('The repair stopped, because its last round changed nothing.')];
    if (round > MAX_ROUNDS)
      return [
        ...obstacles,
        text('The repair stopped after {0} rounds, because new problems keep appearing.', MAX_ROUNDS),
      ];
    states.add(stateOf(remaining));
    run.operation.step(text('Round {0}: repairing what is left', round));
    const stop = await tryRound(run, plans, round);
    if (stop) return [stop];
  }
  return [];
}

/**
 * Runs a round. Once anything was repaired, a failure must not hide that, so it becomes part of the result.
 * @returns why the round stopped; undefined if it did not
 */
async function tryRound(
  run: RepairRun,
  plans: readonly FindingPlan[],
  round: number,
): Promise<Text | undefined> {
  try {
    await runRound(run, plans, round > 1);
    return undefined;
  } catch (error) {
    const isAll = round === 1 && run.applied.length === 0 && !run.hasFilesToFix;
    if (!(error instanceof Failure) || error instanceof LockLost || isAll) throw error;
    const { topology, findings } = await examine(run.app, run.before.id);
    run.check = recheck(run.before, topology, findings, findingsOf(plans));
    return text('The repair stopped in round {0}: {1}', round, explanationOf(error, '\n'));
  }
}

/** For a result, which lists what was changed. */
function explanationOf({ what, why, next }: Failure, separator = '. '): Text {
  const cause = withCause({ what: withoutClaim(what) ?? what, why });
  const advice = withoutClaim(next);
  return advice ? joinTexts([cause, advice], separator) : cause;
}

/** Plans for problems that no preview has shown. */
async function planUnseen(
  run: RepairRun,
  findings: readonly Finding[],
  examined: TopologySnapshot,
): Promise<UnseenPlans> {
  const plans: FindingPlan[] = [];
  const obstacles: Text[] = [];
  for (const finding of findingsToRepair(findings)) {
    const planning = tryPlan(run.app, examined, finding, laterStrategy(run));
    const planned = await planning.catch(onFailure((failure) => failure));
    const obstacle = planned instanceof Failure ? refusalRemark(planned, finding) : riskRemark(planned, run);
    if (obstacle) obstacles.push(text('{0}. {1}', finding.what, obstacle));
    else if (!(planned instanceof Failure)) plans.push(planned);
  }
  return { plans, obstacles };
}

const refusalRemark = (refusal: Failure, finding: Finding): Text =>
  refusal instanceof StrategyNeeded
    ? inEditor(
        text(
          'This needs your decision: repair {0} with {1} ({2}).',
          findingName(finding),
          userAction('chooseStrategy'),
          refusal.strategies.map(({ name }) => name).join(', '),
        ),
        text('This needs your decision: choose Repair… on this finding in the dashboard.'),
      )
    : explanationOf(refusal);

/** A position referred to the strategies that the user saw. */
const laterStrategy = ({ strategy }: RepairRun): StrategyChoice =>
  typeof strategy === 'string' ? strategy : undefined;

function riskRemark({ finding, plan }: FindingPlan, { agreed, applied }: RepairRun): Text | undefined {
  const loss = joinTexts(plan.losses ?? [], ' ');
  if (loss)
    return inEditor(
      text('{0} To go ahead, repair {1} with {2}.', loss, findingName(finding), userAction('acceptLoss')),
      text('{0} To go ahead, choose Repair… on this finding in the dashboard.'),
    );
  const risk = newRisk(plan, agreed);
  if (risk && applied.some((one) => stateOf([one.finding]) === stateOf([finding])))
    return text('Its repair was carried out, but did not solve it.');
  return (
    risk &&
    inEditor(
      text(
        'This problem is repaired only if you specify it by name ({0}), because the repair has a drawback: {1}',
        findingName(finding),
        risk,
      ),
      text(
        'This problem is repaired only if you choose Repair… on it in the dashboard, because the repair has a drawback: {1}',
      ),
    )
  );
}

/**
 * Runs plans one after another, and those that do the same on different nodes together.
 * @param isUnseen whether no preview has shown them. They then take no new risk, and no accepted loss extends to them
 */
async function runRound(run: RepairRun, plans: readonly FindingPlan[], isUnseen = false): Promise<void> {
  const { app, before, agreed } = run;
  const operation = isUnseen ? { ...run.operation, acceptLoss: false } : run.operation;
  const isAllowed = (plan: RepairPlan): boolean => !isUnseen || newRisk(plan, agreed) === undefined;
  const goesOnWith: Sequel['goesOnWith'] = async (lasting, examined) => {
    const next = await planUnseen(run, lasting, examined);
    if (next.plans.length > 0) run.next = next;
    return run.next !== undefined;
  };
  const groups: FindingPlan[][] = groupBy(plans, (one) => joinKey(one.plan.repair) ?? one);
  // A change needs a sound topology, so what its process has left behind is repaired first.
  const turnOf = ([one]: FindingPlan[]): number => Number(one?.plan.repair.kind === 'finishChange');
  groups.sort((a, b) => turnOf(a) - turnOf(b));
  let hasChanged = false;
  for (let group = groups.shift(); group; group = groups.shift()) {
    const current = hasChanged
      ? await planAgain(run, group, isUnseen ? laterStrategy(run) : run.strategy)
      : group;
    const plan = await planTogether(run, current);
    const sequel = { isPlanned: groups.length > 0, ...(run.goesOn && { goesOnWith }) };
    if (plan && isAllowed(plan)) {
      const together = current.map((one) => ({ ...one, plan }));
      run.check = await carryOut(run, together, plan, sequel, operation);
      hasChanged = true;
    } else if (current.length > 1) {
      groups.unshift(...current.map((one) => [one]));
    } else if (groups.length === 0) {
      run.check = await checkRepair(app, before, findingsOf(group), sequel, operation);
    }
  }
}

/** An earlier repair may have solved a problem, or changed what its repair would have to do. */
async function planAgain(
  { app, agreed }: RepairRun,
  group: readonly FindingPlan[],
  strategy: StrategyChoice,
): Promise<FindingPlan[]> {
  const { topology, findings } = await examine(app, existing(group[0]).examined.id);
  const plans: FindingPlan[] = [];
  for (const { finding, plan } of group) {
    const current = currentFinding(findingsToRepair(findings), finding.id);
    const planned = current && (await tryPlan(app, topology, current, strategy));
    if (!planned || planned instanceof Failure) continue;
    if (planned.plan.repair.kind === plan.repair.kind && mayReplace(planned.plan, [plan], agreed))
      plans.push(planned);
  }
  return plans;
}

/** One plan that does what all of these do; undefined if there are none, or if they have to run one by one. */
async function planTogether(
  { app, agreed }: RepairRun,
  group: readonly FindingPlan[],
): Promise<RepairPlan | undefined> {
  const [first, ...others] = group;
  if (!first || others.length === 0) return first?.plan;
  const plans = group.map(({ plan }) => plan);
  if (new Set(plans.map(({ repair }) => joinKey(repair))).size > 1) return undefined;
  const repair = joinRepairs(
    first.plan.repair,
    others.map(({ plan }) => plan.repair),
  );
  const joined = await prepareRepair(app, first.examined.id, repair);
  return joined.kind === 'repair' && mayReplace(joined, plans, agreed) ? joined : undefined;
}

/** Beyond the plans that it replaces, a plan may do only what a later round could do without asking. */
const mayReplace = (
  plan: RepairPlan,
  earlier: readonly RepairPlan[],
  agreed: readonly RepairPlan[],
): boolean => isCoveredBy(plan, earlier) || newRisk(plan, agreed) === undefined;

/** Applies an interrupted change again, with all checks of `apply`. @returns remarks */
async function finishChange(
  { app, before }: RepairRun,
  repair: RepairOf<'finishChange'>,
  operation: OperationContext,
): Promise<readonly Text[]> {
  await app.monitor.relist();
  const planned = await prepareRepair(app, before.id, repair);
  if (planned.kind === 'cannot') throw new Failure(planned.why);
  const topology = existing(app.monitor.store.get(before.id));
  const proposal = await proposeApply(app, topology, repair.request, operation);
  // The plan of the repair has shown no loss, so none was accepted.
  const applied = await proposal.run({ ...operation, acceptLoss: false }).catch((error: unknown) => {
    if (!(error instanceof LossRefused)) throw error;
    throw new Failure(error.what, { next: text('To go ahead, apply the change again.'), cause: error });
  });
  return applied.remarks;
}

async function carryOut(
  run: RepairRun,
  applied: readonly FindingPlan[],
  plan: RepairPlan,
  sequel: Sequel,
  operation: OperationContext,
): Promise<RepairResult> {
  const { app, before, decide } = run;
  const findings = findingsOf(applied);
  const ended = ({ resolved, summary }: RepairResult) =>
    ({ severity: resolved ? 'good' : 'warning', what: summary }) as const;
  const shown = {
    doing: text('Repairing {0}', before.name),
    entry: { nodes: [...new Set(findings.flatMap(({ nodes }) => nodes))], gathers: [], ended },
  };
  // A change takes the lock itself.
  const changed = plan.repair.kind === 'finishChange' && (await finishChange(run, plan.repair, operation));
  return runOperation(app, before, shown, operation, async (own) => {
    const examined = applied[0]?.examined ?? before;
    const reason = run.goesOn && findings.every(({ severity }) => severity === 'info') ? 'advice' : 'repair';
    await recordRepair(app, examined, plan, reason);
    const remarks = changed || (await runRepair({ ...app, decide }, before.id, plan, own));
    run.remarks.push(...remarks);
    run.applied.push(...applied);
    return resultOf(applied, await checkRepair(app, before, findings, sequel, own), remarks);
  });
}

function resultOf(applied: readonly FindingPlan[], check: Recheck, remarks: readonly Text[]): RepairResult {
  const gone = applied.filter(({ finding }) => !currentFinding(check.remaining, finding.id));
  // A finding may have taken two rounds.
  const repaired = groupBy(gone, ({ finding }) => finding.id).map(([{ finding, plan }]) => ({
    finding,
    done: doneText(plan),
  }));
  const done = joinTexts(distinct(repaired.map((one) => one.done)), '. ');
  const result = { ...check, repaired, remarks: distinct(remarks), edits: [], changedFiles: [] };
  if (check.resolved) return { ...result, summary: done ?? text('There is nothing to repair') };
  if (done) return { ...result, summary: text('{0}, but problems remain', done) };
  const summary =
    applied.length > 0
      ? text('The repair did not solve the problem')
      : text('Nothing can be repaired automatically');
  return { ...result, summary };
}

const findingsOf = (plans: readonly FindingPlan[]): Finding[] => plans.map(({ finding }) => finding);

const distinct = (texts: readonly Text[]): Text[] => distinctBy(texts, (one) => JSON.stringify(one));

function doneText({ repair, steps }: RepairPlan): Text {
  const namesOf = (some: RepairPlan['steps']) => some.map(({ node }) => node.name);
  const promotions = steps.filter(({ kind }) => kind === 'takeOver');
  if (repair.kind !== 'startNodes' || promotions.length === 0) return repairedText(repair, namesOf(steps));
  const starts = steps.filter(({ kind }) => kind === 'start');
  return text('Promoted {0} and started {1}', namesOf(promotions).join(', '), namesOf(starts).join(', '));
}
