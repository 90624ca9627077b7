import { linesOf } from '../../core/model/config/directives';
import { sentinelViews } from '../../core/model/health/node-health';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { PORT_FIELDS, type Spec, USUAL_RIGHTS } from '../../core/model/spec';
import { observedRole, topologyStructure } from '../../core/model/topology';
import { specToRepeat } from '../export/current-spec';
import type { Difference } from './apply-plan';
import { withoutReleased } from './plan-size';
import { changedDirectives } from './settings';
import { type ApplyRequest, type Goal, NEVER_COMPARED, wantedSpec } from './wanted-spec';

/** @throws Failure if the request is invalid */
export function goalOf(topology: TopologySnapshot, request: ApplyRequest): Goal {
  const current = specToRepeat(withoutReleased(topology));
  const { image = current.image, fields: begun = [] } = topology.unfinishedChange ?? {};
  // Nodes that have a new version already may have no way back.
  const wanted = wantedSpec({ ...current, image }, request);
  const from = displayed(current);
  const to = displayed(wanted);
  const isGiven = (field: string): boolean => request.fields[field] !== undefined;
  const concerns = (field: string): boolean =>
    request.omitted === 'default' ||
    isGiven(field) ||
    (field === 'replicasPerMaster' && isGiven('replicas')) ||
    begun.includes(field) ||
    from.get(field) !== to.get(field);
  return { current, wanted, concerns };
}

/** The ports that a file names, and the topology does not have. They never keep its other fields from being applied. */
export function portDifferences({ spec }: TopologySnapshot, { fields }: ApplyRequest): Difference[] {
  const present = new Map<string, unknown>(Object.entries(spec ?? {}));
  return PORT_FIELDS.flatMap((field) => {
    const from = present.get(field);
    const to = fields[field];
    return typeof from === 'number' && typeof to === 'number' && from !== to
      ? [{ field, from: String(from), to: String(to), inPlace: false }]
      : [];
  });
}

export function differencesFrom(topology: TopologySnapshot, goal: Goal): Difference[] {
  const { current, wanted, concerns } = goal;
  const recorded = displayed(current);
  const observed = observedValues(withoutReleased(topology), goal);
  const differences = [...displayed(wanted)].flatMap(([field, to]): Difference[] => {
    const before = recorded.get(field);
    if (before === undefined || !concerns(field)) return [];
    if (field === 'extraConfig') return extraDifferences(goal);
    const others = [...new Set(observed[field]?.map(String))];
    const from = others.some((value) => value !== to)
      ? others.map((value) => value || (others.length > 1 ? '0' : '')).join(', ')
      : before;
    return from === to ? [] : [{ field, from, to, inPlace: changesInPlace(field, goal) }];
  });
  const unfinished = (topology.unfinishedChange?.fields ?? [])
    .filter((field) => !differences.some((difference) => difference.field === field))
    .map((field): Difference => {
      const to = displayed(wanted).get(field) ?? '';
      return { field, from: to, to, inPlace: true };
    });
  return [...differences, ...unfinished];
}

/** Includes the fields that a spec omits where they have their defaults. */
function displayed(spec: Spec): Map<string, string> {
  const omitted = {
    tls: false,
    maxmemoryMb: '',
    clients: 'containers',
    ...(spec.auth === 'users' && { appRights: USUAL_RIGHTS }),
    ...(spec.shape === 'sentinel' && { masterName: spec.name }),
  };
  return new Map(
    Object.entries({ ...spec, ...omitted, ...spec })
      .filter(([field]) => !NEVER_COMPARED.includes(field))
      .map(([field, value]) => [field, Array.isArray(value) ? value.join('; ') : String(value)]),
  );
}

/** The values that nodes report for a field. */
function observedValues(
  topology: TopologySnapshot,
  { current, wanted }: Goal,
): Record<string, (string | number)[]> {
  const views = sentinelViews(topology).map(({ view }) => view);
  const servers = topology.nodes.flatMap(({ answer }) => (answer.kind === 'data' ? [answer.server] : []));
  const shards = topology.nodes.every(observedRole) ? topologyStructure(topology).shards : [];
  const isOverridden = linesOf('maxmemory', [...current.extraConfig, ...wanted.extraConfig]).length > 0;
  return {
    quorum: views.map(({ quorum }) => quorum),
    downAfterMs: views.map(({ downAfterMs }) => downAfterMs),
    replicasPerMaster: shards.map(({ replicas }) => replicas.length),
    maxmemoryMb: isOverridden
      ? []
      : servers.map(({ maxMemory }) => Number((maxMemory / 2 ** 20).toFixed(2)) || ''),
  };
}

/** A server that starts with another value of these does not find its data, or is not found by its peers. */
const FIXED_DIRECTIVES = ['dbfilename', 'appendfilename', 'appenddirname', 'cluster-port'];

const extraDifferences = ({ current, wanted }: Goal): Difference[] =>
  changedDirectives(current, wanted).map((name) => ({
    field: 'extraConfig',
    from: linesOf(name, current.extraConfig).join('; '),
    to: linesOf(name, wanted.extraConfig).join('; '),
    inPlace: !FIXED_DIRECTIVES.includes(name),
  }));

function changesInPlace(field: string, { current, wanted }: Goal): boolean {
  if (field === 'shape') return current.shape === 'replication' && wanted.shape === 'sentinel';
  if (field === 'clients') return wanted.shape === 'cluster';
  return !['auth', 'appRights', 'tls', 'masterName'].includes(field);
}
