import { majorityOf } from '../../../core/model/sizes';
import type { Shape, Spec } from '../../../core/model/spec';
import { type Text, text } from '../../../core/model/text';
import { deepEqual } from '../../../core/model/util/deep-equal';
import { specProblems } from '../../../core/model/validate-spec';
import {
  describeSize,
  describeSizeRequirements,
  SUGGESTED_SIZES,
  sizeOf,
  sizeWarnings,
  type TopologySize,
  withSize,
} from '../../../topologies/create/spec-summary';
import {
  askSteps,
  type PromptChoice,
  type PromptStep,
  parseWholeNumber,
  type ValidationMessage,
  validationError,
  validationWarning,
} from '../../core/dialogs/prompt';
import { localize, t } from '../../core/localize';
import { type WizardDraft, withNumber, withShape } from './draft';

export function shapeStep(needsHostClients: boolean): PromptStep<WizardDraft> {
  return async (ask, draft) => {
    const shape = await ask.pick({
      placeholder: t('Select the kind of topology'),
      items: shapeChoices(),
      isActive: (value) => value === draft.spec.shape,
    });
    if (shape === undefined) return undefined;
    const { spec, ...rest } = withShape(draft, shape);
    const isForHost = needsHostClients && spec.shape !== 'replication';
    return { ...rest, spec: isForHost ? { clients: 'host', ...spec } : spec };
  };
}

function shapeChoices(): PromptChoice<Shape>[] {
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

const OTHER_CHOICE = 'other';

/** Asks how many nodes of each role: one of the usual sizes, or custom numbers. */
export const sizeStep: PromptStep<WizardDraft> = async (ask, draft) => {
  for (;;) {
    const chosen = await ask.pick<TopologySize | typeof OTHER_CHOICE>({
      placeholder: t('Select a size'),
      items: [...offeredSizes(draft.spec).map((size) => sizeItem(draft.spec, size)), otherItem(draft.spec)],
      isActive: (value) => value !== OTHER_CHOICE && deepEqual(value, sizeOf(draft.spec)),
    });
    if (chosen === undefined) return undefined;
    if (chosen !== OTHER_CHOICE) return { ...draft, spec: withSize(draft.spec, chosen) };
    const customDraft = await askSteps(
      { title: ask.title, isNested: true },
      customSizeSteps(draft.spec),
      draft,
    );
    if (customDraft) return customDraft;
  }
};

/** The usual sizes, preceded by the current size if it is a custom one. */
function offeredSizes(spec: Spec): readonly TopologySize[] {
  const presets = SUGGESTED_SIZES[spec.shape];
  const currentSize = sizeOf(spec);
  return presets.some((size) => deepEqual(size, currentSize)) ? presets : [currentSize, ...presets];
}

function sizeItem(spec: Spec, size: TopologySize): PromptChoice<TopologySize> {
  const resizedSpec = withSize(spec, size);
  const warnings = sizeWarnings(resizedSpec);
  return {
    value: size,
    label: localize(describeSize(size)),
    description: localize(describeSizeRequirements(resizedSpec)),
    detail: warnings && `$(warning) ${localize(warnings)}`,
  };
}

const SIZE_LIMIT_HINTS: Readonly<Record<Shape, Text>> = {
  replication: text('Any number of replicas, at most 100 nodes.'),
  sentinel: text(
    'At least 1 replica and 1 sentinel, at most 100 nodes. The quorum cannot exceed the number of sentinels.',
  ),
  cluster: text('Automatic failover needs at least 3 masters. At most 100 nodes.'),
};

function otherItem({ shape }: Spec): PromptChoice<typeof OTHER_CHOICE> {
  return { value: OTHER_CHOICE, label: t('Other…'), detail: localize(SIZE_LIMIT_HINTS[shape]) };
}

/** The questions for a custom size, one number each. */
function customSizeSteps({ shape }: Spec): PromptStep<WizardDraft>[] {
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

const countStep = (field: string, prompt: string): PromptStep<WizardDraft> =>
  numberStep(field, prompt, (spec) => validateFields(spec, [field, 'size']));

/** Asks for a whole number. @param validateSpec gets the spec with that number while the user types */
export function numberStep(
  field: string,
  prompt: string,
  validateSpec: (spec: Spec) => Promise<ValidationMessage> | ValidationMessage,
): PromptStep<WizardDraft> {
  return async (ask, draft) => {
    const specWith = (value: number | undefined): Spec => {
      const changed = withNumber(draft.spec, field, value);
      // The old quorum may no longer fit, so the next question proposes a majority.
      return field === 'sentinels' ? withNumber(changed, 'quorum', majorityOf(value ?? 0)) : changed;
    };
    const answer = await ask.inputText({
      prompt,
      value: String(draft.spec[field as keyof Spec] ?? ''),
      validate: (input) => {
        if (field === 'maxmemoryMb' && input.trim() === '') return undefined;
        const value = parseWholeNumber(input);
        return value === undefined
          ? validationError(text('Enter a whole number.'))
          : validateSpec(specWith(value));
      },
    });
    return answer === undefined ? undefined : { ...draft, spec: specWith(parseWholeNumber(answer)) };
  };
}

/** The first error in these fields of a spec, or else the first warning. */
export function validateFields(spec: Spec, fields: readonly string[]): ValidationMessage {
  const problems = specProblems(spec, []).filter(({ field }) => fields.includes(field));
  const error = problems.find((p) => p.severity === 'error');
  return validationError(error?.what) ?? validationWarning(problems[0]?.what);
}
