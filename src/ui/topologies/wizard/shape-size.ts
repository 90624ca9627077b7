import { majorityOf } from '../../../core/model/sizes';
import type { ClusterSpec, ReplicationSpec, SentinelSpec, Shape, Spec } from '../../../core/model/spec';
import {
  describeCost,
  describeSize,
  sameSize,
  sizeOf,
  sizeWarnings,
  type TopologySize,
  usualSizes,
  withSize,
} from '../../../topologies/create/spec-summary';
import { localize, t } from '../../core/localize';
import { type Draft, withShape } from './draft';
import { askInTurn, askNumber, type Choice, type Step } from './prompt';

/** Asks for the shape: replication, sentinel or cluster. */
export function shapeStep(needsHostClients: boolean): Step<Draft> {
  return async (ask, draft) => {
    const shape = await ask.pick({
      placeholder: t('Select the kind of topology'),
      items: shapes(),
      isActive: (value) => value === draft.spec.shape,
    });
    if (shape === undefined) return undefined;
    const { spec, ...rest } = withShape(draft, shape);
    const isForHost = needsHostClients && spec.shape !== 'replication';
    return { ...rest, spec: isForHost ? { clients: 'host', ...spec } : spec };
  };
}

function shapes(): Choice<Shape>[] {
  return [
    {
      value: 'replication',
      label: `$(references) ${t('Replication')}`,
      description: t('1 master, 2 replicas'),
      detail: t('Copies of one server for read scaling and backups, with manual failover.'),
    },
    {
      value: 'sentinel',
      label: `$(eye) ${t('Sentinel')}`,
      description: t('1 master, 2 replicas, 3 sentinels'),
      detail: t('High availability: sentinels watch the master and promote a replica when it fails.'),
    },
    {
      value: 'cluster',
      label: `$(layers) ${t('Cluster')}`,
      description: t('3 masters, 1 replica each'),
      detail: t('Keys are distributed over several masters; a replica takes over if its master fails.'),
    },
  ];
}

const OTHER = 'other';

/** Asks how many nodes of each role: one of the usual sizes, or custom numbers. */
export const sizeStep: Step<Draft> = async (ask, draft) => {
  for (;;) {
    const chosen = await ask.pick<TopologySize | typeof OTHER>({
      placeholder: t('Select a size'),
      items: [...offered(draft.spec).map((size) => sizeItem(draft.spec, size)), otherItem(draft.spec)],
      isActive: (value) => value !== OTHER && sameSize(value, sizeOf(draft.spec)),
    });
    if (chosen === undefined) return undefined;
    if (chosen !== OTHER) return { ...draft, spec: withSize(draft.spec, chosen) };
    const sequence = { title: ask.title, within: true };
    const spec = await askInTurn(sequence, sizeNumbers(draft.spec), draft.spec);
    if (spec) return { ...draft, spec };
  }
};

/** The usual sizes, preceded by the current size if it is a custom one. */
function offered(spec: Spec): readonly TopologySize[] {
  const usual = usualSizes[spec.shape];
  const present = sizeOf(spec);
  return usual.some((size) => sameSize(size, present)) ? usual : [present, ...usual];
}

function sizeItem(spec: Spec, size: TopologySize): Choice<TopologySize> {
  const sized = withSize(spec, size);
  const warnings = sizeWarnings(sized);
  return {
    value: size,
    label: localize(describeSize(size)),
    description: localize(describeCost(sized)),
    detail: warnings && `$(warning) ${localize(warnings)}`,
  };
}

function otherItem(spec: Spec): Choice<typeof OTHER> {
  return { value: OTHER, label: t('Other…'), detail: limits(spec) };
}

function limits(spec: Spec): string {
  switch (spec.shape) {
    case 'replication':
      return t('Any number of replicas, at most 100 nodes.');
    case 'sentinel':
      return t(
        'At least 1 replica and 1 sentinel, at most 100 nodes. The quorum cannot exceed the number of sentinels.',
      );
    case 'cluster':
      return t('Automatic failover needs at least 3 masters. At most 100 nodes.');
  }
}

/** The questions for a custom size, one number each. */
function sizeNumbers(spec: Spec): Step<Spec>[] {
  switch (spec.shape) {
    case 'replication':
      return [replicas];
    case 'sentinel':
      return [replicas, sentinels, quorum];
    case 'cluster':
      return [masters, replicasPerMaster];
  }
}

/** A step that applies to specs of certain shapes and is skipped for others. */
function only<S extends Spec>(
  isMine: (spec: Spec) => spec is S,
  question: (spec: S) => Parameters<typeof askNumber>[1],
): Step<Spec> {
  return async (ask, spec) => (isMine(spec) ? askNumber(ask, question(spec)) : spec);
}

const hasReplicas = (s: Spec): s is ReplicationSpec | SentinelSpec => s.shape !== 'cluster';

const isSentinel = (s: Spec): s is SentinelSpec => s.shape === 'sentinel';

const isCluster = (s: Spec): s is ClusterSpec => s.shape === 'cluster';

const replicas = only(hasReplicas, (spec) => ({
  field: 'replicas',
  prompt: t('How many replicas?'),
  value: spec.replicas,
  put: (n) => ({ ...spec, replicas: n }),
}));

const sentinels = only(isSentinel, (spec) => ({
  field: 'sentinels',
  prompt: t('How many sentinels? Use an odd number, at least 3.'),
  value: spec.sentinels,
  // The old quorum may no longer fit, so the next question proposes a majority.
  put: (n) => ({ ...spec, sentinels: n, quorum: majorityOf(n) }),
}));

const quorum = only(isSentinel, (spec) => ({
  field: 'quorum',
  prompt: t(
    'Quorum: how many sentinels must consider the master down? A majority must still agree to the failover.',
  ),
  value: spec.quorum,
  put: (n) => ({ ...spec, quorum: n }),
}));

const masters = only(isCluster, (spec) => ({
  field: 'masters',
  prompt: t('How many masters? They share the 16384 slots.'),
  value: spec.masters,
  put: (n) => ({ ...spec, masters: n }),
}));

const replicasPerMaster = only(isCluster, (spec) => ({
  field: 'replicasPerMaster',
  prompt: t('How many replicas for each master?'),
  value: spec.replicasPerMaster,
  put: (n) => ({ ...spec, replicasPerMaster: n }),
}));
