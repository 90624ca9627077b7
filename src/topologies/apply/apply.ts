import type { Application } from '../../core/application';
import { beginWork } from '../../core/locks/work-lease';
import { assertPossible } from '../../core/model/conditions';
import { Failure } from '../../core/model/failure';
import { ALL_SLOTS, removing, restarting } from '../../core/model/health/effects';
import { versionOf } from '../../core/model/images/server-version';
import type { ProgramImpact } from '../../core/model/observed/program-impact';
import { NEVER, type OperationContext } from '../../core/model/operation-context';
import { idsOf } from '../../core/model/rules/rule';
import type { Effects, TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { joinTexts, type Text, text } from '../../core/model/text';
import { deepEqual } from '../../core/model/util/deep-equal';
import type { NodeControl } from '../../core/monitor/roles';
import { settlePorts } from '../create/published-ports';
import { loadedTopology } from '../loaded-topology';
import type { Proposal } from '../proposal';
import { runOperation } from '../run-operation';
import { movedTag } from '../servers/running-image';
import { keepTopology } from '../temporary/keep-topology';
import {
  type Applied,
  type ApplyPlan,
  changesAnything,
  type Difference,
  describeDifference,
  kindsOf,
  removedBy,
} from './apply-plan';
import { effectiveDifferences, interruption, overrideRemarks, planLines, planRemarks } from './describe-plan';
import { differencesFrom, goalOf, portDifferences } from './differences';
import { concernedDirectives, differs, editedDirectives, planApply } from './plan-apply';
import { prepareApply } from './prepare-apply';
import { readRunning, trySettings } from './read-settings';
import { checkRestart } from './rolling-restart/check-restart';
import type { RestartCheck } from './rolling-restart/restart-plan';
import { runApply } from './run-apply';
import { literalSetting, settingLines, wantedValue } from './settings';
import type { ApplyRequest } from './wanted-spec';

/** A plan whose settings and version were tried on temporary servers. */
interface CheckedChange {
  readonly request: ApplyRequest;
  readonly plan: ApplyPlan;
  /** Undefined if no node restarts. */
  readonly checked: RestartCheck | undefined;
  readonly unapplied: readonly Text[];
}

/** What a request asks for, and the topology will not have afterwards. @throws Failure, Cancelled */
async function unappliedRemarks(
  monitor: NodeControl,
  request: ApplyRequest,
  plan: ApplyPlan,
): Promise<Text[]> {
  // A topology file says `redis:8` every time it is applied. That is no request for the newest image with this tag.
  const asksForImage = request.omitted === 'keep' && request.fields.image !== undefined;
  const stays = asksForImage ? await movedTag(monitor, plan.topology, plan.goal.wanted.image) : [];
  return [
    ...overrideRemarks(plan),
    ...portDifferences(plan.topology, request).map(({ field, from, to }) =>
      text(
        '{0} is not applied, because the ports of a topology cannot be changed. Set it back to {1}, or use {2} for a new topology with a copy of the data (--copy-to).',
        field,
        from,
        to,
      ),
    ),
    ...stays.map((note) =>
      text('{0} To switch to the new image, specify it with a more exact tag or with its digest.', note),
    ),
  ];
}

/** Changes a topology as planned, all under one lock. @throws LossRefused, Failure, Cancelled */
async function applyChange(
  app: Application,
  { request, plan: agreed, checked, unapplied }: CheckedChange,
  operation: OperationContext,
): Promise<Applied> {
  const { monitor, migrations } = app;
  const { topology } = agreed;
  const differences = effectiveDifferences(agreed);
  const isUnmet = text('{0} was not changed as requested', topology.name);
  await keepTopology(app, topology, operation);
  if (!changesAnything(agreed))
    return {
      changed: false,
      differences,
      summary: unapplied.length > 0 ? isUnmet : text('{0} is already as requested', topology.name),
      remarks: unapplied,
      programs: [],
    };
  const doing = text('Changing {0}', topology.name);
  const list = joinTexts(differences.map(describeDifference), '; ');
  const isOverridden = !list && agreed.differences.length > 0;
  const isResumed = !list || differences.some(({ from, to }) => from === to);
  const done = isResumed
    ? text('Finished the interrupted change of {0}', topology.name)
    : text('Changed {0} ({1})', topology.name, list);
  const summary = isOverridden ? isUnmet : done;
  const entry = {
    nodes: idsOf(topology.nodes),
    gathers: ['making', 'start', 'end', 'removal'] as const,
    ended: ({ remarks }: Applied) => {
      const all = joinTexts(remarks, ' ');
      return { severity: 'good' as const, what: all ? text('{0}. {1}', summary, all) : summary };
    },
  };
  const effects = applying(agreed);
  return runOperation(app, topology, { doing, effects, entry }, operation, async (own) => {
    const plan = await prepareApply({ monitor, operation: own }, topology.id, request, agreed);
    if (!isAgreed(plan, agreed))
      throw new Failure(text('{0} has changed since the plan was made', topology.name), {
        next: text('Nothing was changed.'),
        remedies: ['retry'],
      });
    let programs: readonly ProgramImpact[] = [];
    const onPrograms = (found: readonly ProgramImpact[]): void => {
      programs = found;
      own.onPrograms?.(found);
    };
    const work = await beginWork(await monitor.connect(), topology.id, monitor.log);
    // A seed is a path on this machine, and is loaded only once.
    const again = { ...request, fields: { ...request.fields, seed: undefined } };
    const resumable = { creator: work.creator, request: again };
    const options = { monitor, migrations, checked, resumable, budgetMs: app.blockBudgetMs() };
    const slotsMove = differences.some(({ field }) => field === 'masters');
    const apply = () => runApply(options, plan, own);
    const result = await app.features
      .observePrograms(app, plan.topology, doing, { ...own, onPrograms }, apply, { slotsMove })
      .finally(() => work.release());
    await settlePorts(app, topology.id, own);
    const changed = !isOverridden || plan.steps.length > 0;
    return { ...result, changed, differences, summary, programs, remarks: [...unapplied, ...result.remarks] };
  });
}

/** Whether a plan has the same goal as the one that the user saw, and restarts and removes no more. */
function isAgreed(plan: ApplyPlan, agreed: ApplyPlan): boolean {
  const fields = agreed.differences.map(({ field }) => field);
  // After an interruption, the servers may still be settling, which shows up in other fields.
  const isResumed = agreed.topology.unfinishedChange !== undefined;
  return (
    deepEqual(plan.goal.wanted, agreed.goal.wanted) &&
    (isResumed || plan.differences.every(({ field }) => fields.includes(field))) &&
    (kindsOf(agreed).has('restart') || !kindsOf(plan).has('restart')) &&
    removedBy(plan).length <= removedBy(agreed).length
  );
}

export interface ApplyProposal extends Proposal<Applied> {
  readonly differences: readonly Difference[];
  readonly brief: readonly Text[];
  readonly wanted: Spec;
  /** False if there is nothing to confirm. */
  readonly changes: boolean;
  /** What `run` refuses without `acceptLoss`. These are also the first remarks. */
  readonly losses: readonly Text[];
  readonly avoidLosses: Text | undefined;
}

/** Plans to make a running topology match a request. May pull an image. @throws CannotChangeInPlace, Failure, Cancelled */
export async function proposeApply(
  app: Application,
  topology: TopologySnapshot,
  request: ApplyRequest,
  operation: OperationContext,
): Promise<ApplyProposal> {
  assertPossible(topology, 'apply');
  const loaded = await loadedTopology(app, topology, 'apply', operation);
  const plan = await prepareApply({ monitor: app.monitor, operation }, loaded.id, request);
  const unapplied = await unappliedRemarks(app.monitor, request, plan);
  const restart = plan.steps.find((step) => step.kind === 'restart');
  const shown = { doing: text('Checking {0}', loaded.name), leavesNothing: true };
  // Locked, because the check writes and deletes snapshots on the nodes, as backups and restarts do.
  const checked =
    restart &&
    (await runOperation(app, loaded, shown, operation, (own) =>
      checkRestart(app.monitor, loaded.id, restart.change, own),
    ));
  const changes = changesAnything(plan);
  const effective = effectiveDifferences(plan);
  const asItIs =
    unapplied.length > 0
      ? text('{0} cannot be changed as requested', topology.name)
      : text('{0} is already as requested', topology.name);
  const first = [...plan.losses, ...effective.map(describeDifference), ...unapplied];
  const notes = checked?.notes ?? [];
  const wayBack =
    checked?.wayBack === false
      ? [text('To downgrade, restore the backup from before the change into a new topology.')]
      : [];
  return {
    title: changes ? text('Change {0}?', topology.name) : asItIs,
    remarks: [...first, ...(checked?.tried ?? []), ...notes, ...wayBack, ...planRemarks(plan)],
    brief: [...first, ...interruption(plan), ...notes, ...planRemarks(plan)],
    lines: planLines(plan),
    differences: [...effective, ...portDifferences(plan.topology, request)],
    wanted: plan.goal.wanted,
    changes,
    losses: plan.losses,
    avoidLosses: plan.avoidLosses,
    run: (own) => applyChange(app, { request, plan, checked, unapplied }, own),
  };
}

/**
 * The differences that a plan for a request would have, including those that cannot be applied. Nodes that do not respond
 * are judged by the topology's spec. Needs no lock.
 * @throws Failure, Cancelled
 */
export async function readDifferences(
  { monitor }: Application,
  listed: TopologySnapshot,
  request: ApplyRequest,
): Promise<Difference[]> {
  const topology = await monitor.query(listed.id, { retry: true });
  const goal = goalOf(topology, request);
  const ports = portDifferences(listed, request);
  const [facts] = topology.nodes.flatMap(({ answer }) => (answer.kind === 'data' ? [answer.server] : []));
  const server = facts && versionOf(facts);
  if (!server || topology.spec?.shape !== goal.wanted.shape || topology.state !== 'complete')
    return [...differencesFrom(topology, goal), ...ports];
  // A directive that the user has edited is a difference already,
  // so it is not tried on a server: the present image may not even know it.
  const edited = editedDirectives(topology, goal);
  const directives = concernedDirectives(topology, goal).filter((name) => !edited.includes(name));
  const lines = settingLines(goal.current, server, directives);
  let settings = directives.map((name) => literalSetting(name, lines));
  let running = await readRunning(monitor, topology, settings);
  // Starting a server takes a second, so that is only done if a value may just be spelled differently.
  if (settings.some((setting) => differs(running.data, setting.name, wantedValue(setting)))) {
    settings = await trySettings(monitor, topology, goal.current, directives, { signal: NEVER, step() {} });
    running = await readRunning(monitor, topology, settings);
  }
  return [...planApply(running, goal, settings).differences, ...ports];
}

/** Nodes that are added show no symptoms until they have joined, which is an activity of its own. */
function applying(plan: ApplyPlan): Effects {
  const { topology } = plan;
  const kinds = kindsOf(plan);
  const leavers = idsOf(removedBy(plan));
  return {
    ...(leavers.length > 0 && removing(topology, leavers)),
    ...(kinds.has('restart') && restarting(topology, idsOf(topology.nodes))),
    ...(kinds.has('moveSlots') && { slots: ALL_SLOTS }),
  };
}
