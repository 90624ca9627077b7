import { majorityOf } from '../../../core/model/sizes';
import type { Shape, Spec } from '../../../core/model/spec';
import { type Text, text } from '../../../core/model/text';
import { specProblems } from '../../../core/model/validate-spec';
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
import { type Draft, numberIn, withNumber, withShape } from './draft';
import { askInTurn, type Choice, forbid, remarkOn, type Step, wholeNumber } from './prompt';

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

const LIMITS: Readonly<Record<Shape, Text>> = {
  replication: text('Any number of replicas, at most 100 nodes.'),
  sentinel: text(
    'At least 1 replica and 1 sentinel, at most 100 nodes. The quorum cannot exceed the number of sentinels.',
  ),
  cluster: text('Automatic failover needs at least 3 masters. At most 100 nodes.'),
};

function otherItem({ shape }: Spec): Choice<typeof OTHER> {
  return { value: OTHER, label: t('Other…'), detail: localize(LIMITS[shape]) };
}

/** The questions for a custom size, one number each. */
function sizeNumbers({ shape }: Spec): Step<Spec>[] {
  if (shape === 'cluster')
    return [
      numberStep('masters', t('How many masters? They share the 16384 slots.')),
      numberStep('replicasPerMaster', t('How many replicas for each master?')),
    ];
  const replicas = numberStep('replicas', t('How many replicas?'));
  if (shape === 'replication') return [replicas];
  return [
    replicas,
    numberStep('sentinels', t('How many sentinels? Use an odd number, at least 3.')),
    numberStep(
      'quorum',
      t(
        'Quorum: how many sentinels must consider the master down? A majority must still agree to the failover.',
      ),
    ),
  ];
}

/** Asks for a whole number and validates it against the spec's rules while the user types. */
function numberStep(field: string, prompt: string): Step<Spec> {
  return async (ask, spec) => {
    const put = (n: number): Spec => {
      const changed = withNumber(spec, field, n);
      // The old quorum may no longer fit, so the next question proposes a majority.
      return field === 'sentinels' ? withNumber(changed, 'quorum', majorityOf(n)) : changed;
    };
    const typed = await ask.line({
      prompt,
      value: String(numberIn(spec, field)),
      validate: (input) => {
        const n = wholeNumber(input);
        if (n === undefined) return forbid(text('Enter a whole number.'));
        return remarkOn(specProblems(put(n), []).filter((p) => p.field === field || p.field === 'size'));
      },
    });
    return typed === undefined ? undefined : put(Number(typed));
  };
}
