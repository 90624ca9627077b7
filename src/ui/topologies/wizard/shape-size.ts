import { majorityOf } from '../../../core/model/sizes';
import type { Shape, Spec } from '../../../core/model/spec';
import { type Text, text } from '../../../core/model/text';
import { deepEqual } from '../../../core/model/util/deep-equal';
import { specProblems } from '../../../core/model/validate-spec';
import {
  describeCost,
  describeSize,
  sizeOf,
  sizeWarnings,
  type TopologySize,
  usualSizes,
  withSize,
} from '../../../topologies/create/spec-summary';
import { localize, t } from '../../core/localize';
import { type Draft, withNumber, withShape } from './draft';
import { askInTurn, type Choice, forbid, type Remark, type Step, warn, wholeNumber } from './prompt';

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
      isActive: (value) => value !== OTHER && deepEqual(value, sizeOf(draft.spec)),
    });
    if (chosen === undefined) return undefined;
    if (chosen !== OTHER) return { ...draft, spec: withSize(draft.spec, chosen) };
    const custom = await askInTurn({ title: ask.title, within: true }, sizeNumbers(draft.spec), draft);
    if (custom) return custom;
  }
};

/** The usual sizes, preceded by the current size if it is a custom one. */
function offered(spec: Spec): readonly TopologySize[] {
  const usual = usualSizes[spec.shape];
  const present = sizeOf(spec);
  return usual.some((size) => deepEqual(size, present)) ? usual : [present, ...usual];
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
function sizeNumbers({ shape }: Spec): Step<Draft>[] {
  if (shape === 'cluster')
    return [
      countStep('masters', t('How many masters? They share the 16384 slots.')),
      countStep('replicasPerMaster', t('How many replicas for each master?')),
    ];
  const replicas = countStep('replicas', t('How many replicas?'));
  if (shape === 'replication') return [replicas];
  return [
    replicas,
    countStep('sentinels', t('How many sentinels? Use an odd number, at least 3.')),
    countStep(
      'quorum',
      t(
        'Quorum: how many sentinels must consider the master down? A majority must still agree to the failover.',
      ),
    ),
  ];
}

const countStep = (field: string, prompt: string): Step<Draft> =>
  numberStep(field, prompt, (spec) => remarkOn(spec, [field, 'size']));

/** Asks for a whole number. @param judge gets the spec with that number while the user types */
export function numberStep(
  field: string,
  prompt: string,
  judge: (spec: Spec) => Promise<Remark> | Remark,
): Step<Draft> {
  return async (ask, draft) => {
    const put = (n: number | undefined): Spec => {
      const changed = withNumber(draft.spec, field, n);
      // The old quorum may no longer fit, so the next question proposes a majority.
      return field === 'sentinels' ? withNumber(changed, 'quorum', majorityOf(n ?? 0)) : changed;
    };
    const typed = await ask.line({
      prompt,
      value: String(draft.spec[field as keyof Spec] ?? ''),
      validate: (input) => {
        if (field === 'maxmemoryMb' && input.trim() === '') return undefined;
        const n = wholeNumber(input);
        return n === undefined ? forbid(text('Enter a whole number.')) : judge(put(n));
      },
    });
    return typed === undefined ? undefined : { ...draft, spec: put(wholeNumber(typed)) };
  };
}

/** The first error in these fields of a spec, or else the first warning. */
export function remarkOn(spec: Spec, fields: readonly string[]): Remark {
  const problems = specProblems(spec, []).filter(({ field }) => fields.includes(field));
  const error = problems.find((p) => p.severity === 'error');
  return forbid(error?.what) ?? warn(problems[0]?.what);
}
