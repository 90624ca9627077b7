import type { Migrations } from '../../core/activity/running-migrations';
import { assertChecks } from '../../core/model/checks';
import { afterChanges, Cancelled, Failure, throwIfCancelled } from '../../core/model/failure';
import { monitoredName } from '../../core/model/health/node-health';
import type { UnfinishedChange } from '../../core/model/observed/unfinished-change';
import { LossRefused, type OperationContext, refuseLoss } from '../../core/model/operation-context';
import { idsOf } from '../../core/model/rules/rule';
import { type MigrationResult, migrationLine } from '../../core/model/slots/migration-progress';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { masterNameOf } from '../../core/model/spec';
import { render, type Text, text } from '../../core/model/text';
import type { Provisioner } from '../../core/monitor/roles';
import { removeUnkeptSnapshots } from '../backup/snapshots/data-files';
import { PROOF_MS } from '../create/create-topology';
import { specToRepeat } from '../export/current-spec';
import { announceFor } from '../nodes/announce-endpoints';
import { explained, isData, type NodeHandle, remainingNodes } from '../nodes/node-handle';
import { addNodes, prepareAddition, removeAddition } from '../scaling/add-nodes';
import { missingIndexes } from '../scaling/copy-settings';
import { keepingRoles } from '../scaling/keep-roles';
import type { AdditionRequest } from '../scaling/plan-addition';
import { removeSpareNodes } from '../scaling/remove-node';
import { finishMigration } from '../slots/close-migration';
import { moveSlots } from '../slots/move-slots';
import { slotsByMaster } from '../slots/plans/moves';
import { checkTopology } from '../verify/verify-topology';
import { type ApplyPlan, type ApplyStep, describeDifference, type SizeStep } from './apply-plan';
import { ChangeRecord } from './change-record';
import { changeSentinelSettings, configureDataNodes, SettingsRestored } from './change-settings';
import { planLines } from './describe-plan';
import { assertStable, planApply } from './plan-apply';
import { planShares, planSize, releasedNodes, withoutReleased } from './plan-size';
import { additionOf, onceSlotsRest } from './prepare-apply';
import { readRunning } from './read-settings';
import { BackedOut } from './rolling-restart/restart-all';
import type { RestartCheck } from './rolling-restart/restart-plan';
import { rollingRestart } from './rolling-restart/rolling-restart';
import { AVOID_MEMORY_LOSS } from './settings';
import { withSettingsOf } from './wanted-spec';

interface ApplyOptions {
  readonly monitor: Provisioner;
  readonly migrations: Migrations;
  /** Limit for moving slots; see moveSlots. */
  readonly budgetMs: number;
  /** Of the plan's restart, if it has one. */
  readonly checked: RestartCheck | undefined;
  /** Kept in the record, for the case that this process dies. */
  readonly resumable: Pick<UnfinishedChange, 'creator' | 'request'>;
}

interface Run extends ApplyOptions {
  readonly plan: ApplyPlan;
  readonly record: ChangeRecord;
  readonly operation: OperationContext;
  backup?: string | undefined;
  /** Whether a step has been carried out, also one within another. */
  hasChanged?: boolean;
}

/**
 * Carries out a plan, and reads the result back. Wherever it stops, the next plan for the same request has the rest.
 * @throws LossRefused, Failure, Cancelled
 */
export async function runApply(
  options: ApplyOptions,
  plan: ApplyPlan,
  operation: OperationContext,
): Promise<{ remarks: Text[]; backup: string | undefined }> {
  refuseLoss(operation, plan.losses, plan.avoidLosses ?? AVOID_MEMORY_LOSS);
  throwIfCancelled(operation.signal);
  const record = new ChangeRecord(options.monitor, plan, operation);
  const run: Run = { ...options, plan, record, operation };
  const remarks: Text[] = [];
  await record.note(options.resumable);
  await record.removeLeftVolumes();
  for (const step of plan.steps) {
    try {
      remarks.push(...(await carryOut(run, step)));
      run.hasChanged = true;
    } catch (error) {
      const isUndone =
        error instanceof SettingsRestored ||
        error instanceof BackedOut ||
        (error instanceof LossRefused && step.kind === 'configure');
      if (isUndone && step === plan.steps[0]) await record.withdraw();
      else await record.giveUp();
      const done = text(
        'Earlier steps of the change are done. Fix the cause, then apply the change again to continue.',
      );
      throw afterChanges(
        explained(text('{0} was only partly changed', plan.topology.name), error),
        run.hasChanged ? [done] : [],
      );
    }
  }
  await readBack(run);
  await record.finish();
  return { remarks, backup: run.backup };
}

/** @returns remarks */
async function carryOut(run: Run, step: ApplyStep | SizeStep): Promise<readonly Text[]> {
  const { monitor, migrations, budgetMs, plan, record, operation } = run;
  const { id } = plan.topology;
  throwIfCancelled(operation.signal);
  switch (step.kind) {
    case 'discardAdditions':
      for (const addition of new Set(step.nodes.map((node) => node.addition)))
        await removeAddition({ ...run, topology: plan.topology }, addition);
      await monitor.relist();
      return [];
    case 'finishMigration':
      return migrating(run, () => finishMigration(monitor, migrations, id, operation, budgetMs));
    case 'restart': {
      await record.note({ restarting: true, image: step.change.image });
      const { backup, notes } = await rollingRestart(monitor, id, step.change, operation, run.checked);
      run.backup = backup?.name;
      await record.note({ restarting: false, image: undefined }, { image: plan.goal.wanted.image });
      return notes;
    }
    case 'configure': {
      const nodes = (await allNodes(run)).filter(isData);
      const losses = await configureDataNodes(nodes, step.values, operation);
      // With `save ""`, an existing dump.rdb is no longer updated, but the next start would still load it.
      if (step.values.get('save') === '') await removeUnkeptSnapshots(monitor, nodes);
      return losses;
    }
    case 'configureSentinels': {
      const sentinels = (await allNodes(run)).filter((node) => !isData(node));
      await changeSentinelSettings(sentinels, monitoredName(plan.topology), step.values, operation);
      return [];
    }
    case 'announce':
      await operation.proveLock?.();
      await announceFor(monitor, id, step.clients, operation);
      return [];
    case 'resize':
      return resize(run);
    case 'addReplica':
    case 'addShard':
    case 'addSentinels':
      return add(run, additionOf(step));
    case 'moveSlots': {
      // After an interruption, only this note tells that a master without slots, or one that has become a replica of
      // another, was to be removed.
      await record.note({ leaving: volumesOf(step.drained) });
      const shares = planShares(slotsByMaster(await onceSlotsRest(run, id)), step.drained);
      if (shares.kind === 'cannot') throw new Failure(shares.why);
      if (shares.kind === 'nothing') return [];
      return keepingRoles(monitor, step.drained, () =>
        migrating(run, () => moveSlots(monitor, migrations, id, shares.moves, { budgetMs }, operation)),
      );
    }
    case 'remove':
      return remove(run, step.nodes);
  }
}

async function resize(run: Run): Promise<Text[]> {
  const topology = await run.monitor.query(run.plan.topology.id, { retry: true });
  assertStable(topology);
  // Finishing a migration may have emptied another shard.
  const released = releasedNodes(topology);
  if (released.length > 0) {
    const removed = await remove(run, released);
    run.hasChanged = true;
    return [...removed, ...(await resize(run))];
  }
  const steps = planSize(topology, run.plan.goal);
  await run.record.note({ leaving: [], rebalance: steps.some(({ kind }) => kind === 'moveSlots') });
  const remarks: Text[] = [];
  for (const step of steps) {
    remarks.push(...(await carryOut(run, step)));
    run.hasChanged = true;
  }
  if (!steps.some((step) => step.kind === 'moveSlots' && step.drained.length === 0)) return remarks;
  const [oldest, ...others] = (await allNodes(run)).filter(({ role }) => role === 'master');
  for (const master of others) if (oldest) remarks.push(...(await missingIndexes(oldest, master)));
  return remarks;
}

async function add({ monitor, plan, operation }: Run, request: AdditionRequest): Promise<Text[]> {
  const addition = await prepareAddition(monitor, plan.topology.id, request);
  // The topology has the old spec until the end, but new nodes start with the new settings.
  const spec = withSettingsOf(plan.goal.wanted, addition.spec);
  return addNodes(monitor, { ...addition, spec }, operation, { slotsFollow: true });
}

async function remove(
  { monitor, plan, record, operation }: Run,
  nodes: readonly NodeSnapshot[],
): Promise<Text[]> {
  const { id } = plan.topology;
  const volumes = volumesOf(nodes);
  const others = (monitor.store.get(id)?.unfinishedChange?.leaving ?? []).filter(
    (name) => !volumes.includes(name),
  );
  await record.note({ leaving: [...others, ...volumes] });
  const remarks = await removeSpareNodes({ monitor, operation }, id, idsOf(nodes));
  await record.note({ leaving: others });
  return remarks;
}

const volumesOf = (nodes: readonly NodeSnapshot[]): string[] =>
  nodes.flatMap(({ container }) => container?.volumeName ?? []);

/** Reports each tenth of a migration as a step. @returns its remarks */
async function migrating(
  { migrations, plan, operation }: Run,
  act: () => Promise<MigrationResult>,
): Promise<readonly Text[]> {
  let reported = 0;
  const unsubscribe = migrations.onChange(() => {
    const progress = migrations.of(plan.topology.id);
    if (!progress || progress.slotsDone - reported <= progress.slotsTotal / 10) return;
    reported = progress.slotsDone;
    operation.step(migrationLine(progress));
  });
  const { outcome, remarks } = await act().finally(unsubscribe);
  if (outcome === 'cancelled') throw new Cancelled();
  return remarks;
}

/** With the roles that they have now. @throws Failure unless all respond */
async function allNodes({ monitor, plan }: Run): Promise<NodeHandle[]> {
  const topology = await monitor.query(plan.topology.id, { retry: true });
  assertStable(topology);
  return remainingNodes(monitor, withoutReleased(topology));
}

/** The change is complete if the topology works, and planning it again finds nothing to do. @throws Failure */
async function readBack(run: Run): Promise<void> {
  const { monitor, operation } = run;
  const { goal, settings } = run.plan;
  const { id, name } = run.plan.topology;
  operation.step(text('Checking {0}', name));
  const whole = { shape: goal.wanted.shape, name: masterNameOf(goal.wanted) };
  // Without test writes, which the new settings may rule out.
  assertChecks(await checkTopology(whole, await allNodes(run), PROOF_MS, operation.signal, false));
  const topology = {
    ...(await monitor.query(id, { retry: true })),
    spec: goal.wanted,
    unfinishedChange: undefined,
  };
  assertStable(topology);
  const running = await readRunning(monitor, topology, settings);
  const rest = planApply(running, { ...goal, current: specToRepeat(topology) }, settings);
  const left = rest.differences.length > 0 ? rest.differences.map(describeDifference) : planLines(rest);
  if (left.length > 0)
    throw new Failure(text('{0} was only partly changed', name), {
      why: left.map((line) => render(line)).join('; '),
      next: text('Something else may have changed the topology in the meantime. Apply the change again.'),
      remedies: ['retry', 'showLog'],
    });
}
