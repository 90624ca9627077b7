import { directiveNamesIn, directiveValue, parseConfigNumber } from '../../core/model/config/directives';
import { formatCount } from '../../core/model/format';
import { joinNames } from '../../core/model/node-names';
import { type Text, text } from '../../core/model/text';
import { specProblems } from '../../core/model/validate-spec';
import type { SettingValues } from '../servers/node-change';
import { needsImageChange } from '../servers/node-change';
import {
  type ApplyPlan,
  type ApplyStep,
  applyStepKindsOf,
  type ResizeStep,
  type SpecDifference,
} from './apply-plan';
import { describeRollingRestart, mastersWithoutReplicas } from './rolling-restart/restart-plan';
import type { WantedSetting } from './settings';

/** Servers report sizes in bytes. */
function formatValue(value: string): string {
  const mb = Number(value) / 2 ** 20;
  return mb > 0 && Number.isInteger(mb) ? `${mb}mb` : value || '""';
}

const formatValues = (values: SettingValues): string =>
  [...values].map(([name, value]) => `${name} ${formatValue(value)}`).join('; ');

export function describeApplySteps({ topology, steps, differences }: ApplyPlan): Text[] {
  if (steps.length === 0 && differences.length > 0)
    return [text('The servers need no change. Only the topology’s saved settings are updated.')];
  const mayChangeRoles = steps.some(({ kind }) => kind === 'restart');
  const describe = (step: ApplyStep | ResizeStep): Text | Text[] => {
    switch (step.kind) {
      case 'discardAdditions':
        return text('Remove the nodes that were only partly added: {0}', joinNames(step.nodes));
      case 'finishMigration':
        return text('Finish the interrupted slot migration');
      case 'restart':
        return [
          ...(topology.nodes.every((node) => needsImageChange(node, step.change))
            ? [text('Back up the data')]
            : []),
          ...describeRollingRestart(topology, step.change),
        ];
      case 'configure':
        return text('Set on every data node, without a restart: {0}', formatValues(step.values));
      case 'configureSentinels':
        return text('Set on every sentinel, without a restart: {0}', formatValues(step.values));
      case 'announce':
        return step.clients === 'host'
          ? text('Announce 127.0.0.1 and the published ports to clients')
          : text('Announce the addresses of the containers to clients');
      case 'resize':
        return step.steps.flatMap(describe);
      case 'addReplica':
        return topology.shape === 'cluster'
          ? text('Add a replica to the shard of {0}', step.master.name)
          : text('Add a replica');
      case 'addShard':
        return text('Add a shard (replicas: {0})', step.replicas);
      case 'addSentinels':
        return text('Add sentinels ({0}), and set the quorum to {1}', step.count, step.quorum);
      case 'moveSlots':
        return step.drainedMasters.length > 0
          ? text(
              'Move {0} slots with their keys, so that no slots remain on {1}',
              formatCount(step.slots),
              joinNames(step.drainedMasters),
            )
          : text(
              'Move {0} slots with their keys, to balance {1} masters',
              formatCount(step.slots),
              step.masters,
            );
      case 'remove':
        return mayChangeRoles
          ? text('Remove the surplus nodes ({0}), with their containers and volumes', step.nodes.length)
          : text('Remove these nodes, with their containers and volumes: {0}', joinNames(step.nodes));
    }
  };
  return steps.flatMap(describe);
}

/** The restarts and removals among a plan's lines, in short. */
export function describeApplyDisruption(plan: ApplyPlan): Text[] {
  const kinds = applyStepKindsOf(plan);
  const restart =
    mastersWithoutReplicas(plan.topology).length > 0
      ? text('Nodes restart one at a time; a master without a replica is unavailable meanwhile.')
      : text('Nodes restart one at a time, and clients have to reconnect.');
  return [
    ...(kinds.has('restart') ? [restart] : []),
    ...(kinds.has('remove') || kinds.has('discardAdditions')
      ? [text('Surplus nodes are deleted, with their volumes.')]
      : []),
  ];
}

/** Remarks on what clients will notice, and on what is risky about the result. */
export function applyPlanRemarks(plan: ApplyPlan): Text[] {
  const kinds = applyStepKindsOf(plan);
  if (kinds.size === 0) return [];
  const { wantedSpec: wanted } = plan.goal;
  const changesField = (field: string): boolean =>
    plan.differences.some((difference) => difference.field === field);
  const remarks: Text[] = [];
  if (!kinds.has('restart'))
    remarks.push(
      kinds.has('remove') ? text('No node restarts.') : text('No node restarts, and clients stay connected.'),
    );
  if (kinds.has('moveSlots'))
    remarks.push(
      text(
        'While slots move, clients are redirected, and commands with several keys may have to be retried.',
      ),
    );
  if (kinds.has('remove')) remarks.push(text('Clients of the removed nodes are disconnected.'));
  if (changesField('shape'))
    remarks.push(text('After this change, clients should ask the sentinels for the master’s address.'));
  if (changesField('persistence'))
    remarks.push(
      wanted.persistence === 'none'
        ? text('Without persistence, a node that restarts comes back empty.')
        : text('Each data node writes all of its data to disk once.'),
    );
  const warnings = specProblems(wanted, []).filter(({ field }) => changesField(field));
  return [...remarks, ...warnings.map(({ message: what }) => what)];
}

/** Numbers and switches have one meaning however they are spelled. Undefined for all other values. */
const normalizeValue = (value: string): number | boolean | undefined =>
  /^(yes|no)$/i.test(value) ? value.toLowerCase() === 'yes' : parseConfigNumber(value);

/** Whether a server accepts a line, but then uses another value, as a Redis cluster does for `databases`. */
function isOverriddenByServer({ name, configLines: lines, configGetValue: value }: WantedSetting): boolean {
  const [requested, effective] = [directiveValue(name, lines.slice(-1)), value ?? ''].map(normalizeValue);
  return requested !== undefined && typeof requested === typeof effective && requested !== effective;
}

const unappliedSettings = ({ wantedSettings: settings }: ApplyPlan): WantedSetting[] =>
  settings.filter((setting) => setting.isIgnoredByServer || isOverriddenByServer(setting));

export const unappliedSettingRemarks = (plan: ApplyPlan): Text[] =>
  unappliedSettings(plan).map(({ name, configLines: lines, configGetValue: value }) => {
    const line = `${name} ${directiveValue(name, lines.slice(-1))}`;
    return value === undefined
      ? text('“{0}” is not applied: the servers ignore it.', line)
      : text('“{0}” is not applied: the servers override it, and use {1}.', line, value);
  });

/** The differences that the servers will no longer have. */
export function effectiveDifferences(plan: ApplyPlan): SpecDifference[] {
  const names = unappliedSettings(plan).map(({ name }) => name);
  return plan.differences.filter(
    ({ field, to }) =>
      field !== 'extraConfig' || !directiveNamesIn([to]).some((name) => names.includes(name)),
  );
}
