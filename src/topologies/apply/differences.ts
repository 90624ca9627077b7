import { directiveLines } from '../../core/model/config/directives';
import { allSentinelViews } from '../../core/model/health/node-health';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { DEFAULT_APP_RIGHTS, PORT_FIELDS, type Spec } from '../../core/model/spec';
import { observedRole, topologyStructure } from '../../core/model/topology';
import { currentSpecOf } from '../export/current-spec';
import type { SpecDifference } from './apply-plan';
import { withoutNodesPendingRemoval } from './plan-size';
import { changedExtraDirectives } from './settings';
import { type ApplyGoal, type ApplyRequest, specForApplyRequest, UNCOMPARED_FIELDS } from './wanted-spec';

/** @throws Failure if the request is invalid */
export function applyGoalOf(topology: TopologySnapshot, request: ApplyRequest): ApplyGoal {
  const current = currentSpecOf(withoutNodesPendingRemoval(topology));
  const { image = current.image, fields: unfinishedFields = [] } = topology.unfinishedChange ?? {};
  // Nodes that have a new version already may have no way back.
  const wanted = specForApplyRequest({ ...current, image }, request);
  const currentValues = displayValuesOf(current);
  const wantedValues = displayValuesOf(wanted);
  const isFieldRequested = (field: string): boolean => request.fields[field] !== undefined;
  const coversField = (field: string): boolean =>
    request.omitted === 'default' ||
    isFieldRequested(field) ||
    (field === 'replicasPerMaster' && isFieldRequested('replicas')) ||
    unfinishedFields.includes(field) ||
    currentValues.get(field) !== wantedValues.get(field);
  return { currentSpec: current, wantedSpec: wanted, coversField };
}

/** The ports that a file names, and the topology does not have. They never keep its other fields from being applied. */
export function portDifferences({ spec }: TopologySnapshot, { fields }: ApplyRequest): SpecDifference[] {
  const specFields = new Map<string, unknown>(Object.entries(spec ?? {}));
  return PORT_FIELDS.flatMap((field) => {
    const from = specFields.get(field);
    const to = fields[field];
    return typeof from === 'number' && typeof to === 'number' && from !== to
      ? [{ field, from: String(from), to: String(to), canChangeInPlace: false }]
      : [];
  });
}

export function findSpecDifferences(topology: TopologySnapshot, goal: ApplyGoal): SpecDifference[] {
  const { currentSpec: current, wantedSpec: wanted, coversField } = goal;
  const recordedValues = displayValuesOf(current);
  const valuesOnNodes = observedValues(withoutNodesPendingRemoval(topology), goal);
  const differences = [...displayValuesOf(wanted)].flatMap(([field, to]): SpecDifference[] => {
    const before = recordedValues.get(field);
    if (before === undefined || !coversField(field)) return [];
    if (field === 'extraConfig') return extraConfigDifferences(goal);
    const observedTexts = [...new Set(valuesOnNodes[field]?.map(String))];
    const from = observedTexts.some((value) => value !== to)
      ? observedTexts.map((value) => value || (observedTexts.length > 1 ? '0' : '')).join(', ')
      : before;
    return from === to ? [] : [{ field, from, to, canChangeInPlace: canChangeFieldInPlace(field, goal) }];
  });
  const unfinishedDifferences = (topology.unfinishedChange?.fields ?? [])
    .filter((field) => !differences.some((difference) => difference.field === field))
    .map((field): SpecDifference => {
      const to = displayValuesOf(wanted).get(field) ?? '';
      return { field, from: to, to, canChangeInPlace: true };
    });
  return [...differences, ...unfinishedDifferences];
}

/** Includes the fields that a spec omits where they have their defaults. */
function displayValuesOf(spec: Spec): Map<string, string> {
  const defaults = {
    tls: false,
    maxmemoryMb: '',
    clients: 'containers',
    ...(spec.auth === 'users' && { appRights: DEFAULT_APP_RIGHTS }),
    ...(spec.shape === 'sentinel' && { masterName: spec.name }),
  };
  return new Map(
    Object.entries({ ...spec, ...defaults, ...spec })
      .filter(([field]) => !UNCOMPARED_FIELDS.includes(field))
      .map(([field, value]) => [field, Array.isArray(value) ? value.join('; ') : String(value)]),
  );
}

/** The values that nodes report for a field. */
function observedValues(
  topology: TopologySnapshot,
  { currentSpec: current, wantedSpec: wanted }: ApplyGoal,
): Record<string, (string | number)[]> {
  const views = allSentinelViews(topology).map(({ view }) => view);
  const servers = topology.nodes.flatMap(({ pollResult }) =>
    pollResult.kind === 'data' ? [pollResult.server] : [],
  );
  const shards = topology.nodes.every(observedRole) ? topologyStructure(topology).shards : [];
  const isMaxmemoryInExtraConfig =
    directiveLines('maxmemory', [...current.extraConfig, ...wanted.extraConfig]).length > 0;
  return {
    quorum: views.map(({ quorum }) => quorum),
    downAfterMs: views.map(({ downAfterMs }) => downAfterMs),
    replicasPerMaster: shards.map(({ replicas }) => replicas.length),
    maxmemoryMb: isMaxmemoryInExtraConfig
      ? []
      : servers.map(({ maxMemory }) => Number((maxMemory / 2 ** 20).toFixed(2)) || ''),
  };
}

/** A server that starts with another value of these does not find its data, or is not found by its peers. */
const UNCHANGEABLE_DIRECTIVES = ['dbfilename', 'appendfilename', 'appenddirname', 'cluster-port'];

const extraConfigDifferences = ({ currentSpec: current, wantedSpec: wanted }: ApplyGoal): SpecDifference[] =>
  changedExtraDirectives(current, wanted).map((name) => ({
    field: 'extraConfig',
    from: directiveLines(name, current.extraConfig).join('; '),
    to: directiveLines(name, wanted.extraConfig).join('; '),
    canChangeInPlace: !UNCHANGEABLE_DIRECTIVES.includes(name),
  }));

function canChangeFieldInPlace(
  field: string,
  { currentSpec: current, wantedSpec: wanted }: ApplyGoal,
): boolean {
  if (field === 'shape') return current.shape === 'replication' && wanted.shape === 'sentinel';
  if (field === 'clients') return wanted.shape === 'cluster';
  return !['auth', 'appRights', 'tls', 'masterName'].includes(field);
}
