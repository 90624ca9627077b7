import { majorityOf } from '../../../core/model/sizes';
import type { Spec, TopologyShape } from '../../../core/model/spec';
import { type Text, text } from '../../../core/model/text';
import { deepEqual } from '../../../core/model/util/deep-equal';
import { specProblems } from '../../../core/model/validate-spec';
import {
  describeSizeRequirements,
  describeTopologySize,
  SUGGESTED_TOPOLOGY_SIZES,
  type TopologySize,
  topologySizeOf,
  topologySizeWarnings,
  withTopologySize,
} from '../../../topologies/create/spec-summary';
import {
  type PromptChoice,
  type PromptStep,
  parseWholeNumberInput,
  runPromptSteps,
  type ValidationMessage,
  validationError,
  validationWarning,
} from '../../core/dialogs/prompt';
import { localize, t } from '../../core/localize';
import { draftWithShape, specWithNumberField, type WizardDraft } from './draft';

export function shapeStep(reachesOnlyPublishedPorts: boolean): PromptStep<WizardDraft> {
  return async (prompt, draft) => {
    const shape = await prompt.pick({
      placeholder: t('Select the kind of topology'),
      items: shapeChoices(),
      isActive: (value) => value === draft.spec.shape,
    });
    if (shape === undefined) return undefined;
    const { spec, ...rest } = draftWithShape(draft, shape);
    const defaultsToHostClients = reachesOnlyPublishedPorts && spec.shape !== 'replication';
    return { ...rest, spec: defaultsToHostClients ? { clients: 'host', ...spec } : spec };
  };
}

function shapeChoices(): PromptChoice<TopologyShape>[] {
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
export const sizeStep: PromptStep<WizardDraft> = async (prompt, draft) => {
  for (;;) {
    const chosen = await prompt.pick<TopologySize | typeof OTHER_CHOICE>({
      placeholder: t('Select a size'),
      items: [
        ...offeredSizes(draft.spec).map((size) => sizeItem(draft.spec, size)),
        customSizeItem(draft.spec),
      ],
      isActive: (value) => value !== OTHER_CHOICE && deepEqual(value, topologySizeOf(draft.spec)),
    });
    if (chosen === undefined) return undefined;
    if (chosen !== OTHER_CHOICE) return { ...draft, spec: withTopologySize(draft.spec, chosen) };
    const customDraft = await runPromptSteps(
      { title: prompt.title, isNested: true },
      customSizeSteps(draft.spec),
      draft,
    );
    if (customDraft) return customDraft;
  }
};

/** The usual sizes, preceded by the current size if it is a custom one. */
function offeredSizes(spec: Spec): readonly TopologySize[] {
  const presets = SUGGESTED_TOPOLOGY_SIZES[spec.shape];
  const currentSize = topologySizeOf(spec);
  return presets.some((size) => deepEqual(size, currentSize)) ? presets : [currentSize, ...presets];
}

function sizeItem(spec: Spec, size: TopologySize): PromptChoice<TopologySize> {
  const resizedSpec = withTopologySize(spec, size);
  const warnings = topologySizeWarnings(resizedSpec);
  return {
    value: size,
    label: localize(describeTopologySize(size)),
    description: localize(describeSizeRequirements(resizedSpec)),
    detail: warnings && `$(warning) ${localize(warnings)}`,
  };
}

const SIZE_LIMIT_HINTS: Readonly<Record<TopologyShape, Text>> = {
  replication: text('Any number of replicas, at most 100 nodes.'),
  sentinel: text(
    'At least 1 replica and 1 sentinel, at most 100 nodes. The quorum cannot exceed the number of sentinels.',
  ),
  cluster: text('Automatic failover needs at least 3 masters. At most 100 nodes.'),
};

function customSizeItem({ shape }: Spec): PromptChoice<typeof OTHER_CHOICE> {
  return { value: OTHER_CHOICE, label: t('Other…'), detail: localize(SIZE_LIMIT_HINTS[shape]) };
}

/** The questions for a custom size, one number each. */
function customSizeSteps({ shape }: Spec): PromptStep<WizardDraft>[] {
  if (shape === 'cluster')
    return [
      countStep('masters', t('How many masters? They share the 16384 slots.')),
      countStep('replicasPerMaster', t('How many replicas for each master?')),
    ];
  const replicasStep = countStep('replicas', t('How many replicas?'));
  if (shape === 'replication') return [replicasStep];
  return [
    replicasStep,
    countStep('sentinels', t('How many sentinels? Use an odd number, at least 3.')),
    countStep(
      'quorum',
      t(
        'Quorum: how many sentinels must consider the master down? A majority must still agree to the failover.',
      ),
    ),
  ];
}

const countStep = (field: string, promptText: string): PromptStep<WizardDraft> =>
  specNumberFieldStep(field, promptText, (spec) => validateSpecFields(spec, [field, 'size']));

/** Asks for a whole number. @param validateSpec gets the spec with that number while the user types */
export function specNumberFieldStep(
  field: string,
  promptText: string,
  validateSpec: (spec: Spec) => Promise<ValidationMessage> | ValidationMessage,
): PromptStep<WizardDraft> {
  return async (prompt, draft) => {
    const specWith = (value: number | undefined): Spec => {
      const changedSpec = specWithNumberField(draft.spec, field, value);
      // The old quorum may no longer fit, so the next question proposes a majority.
      return field === 'sentinels'
        ? specWithNumberField(changedSpec, 'quorum', majorityOf(value ?? 0))
        : changedSpec;
    };
    const answer = await prompt.inputText({
      prompt: promptText,
      value: String(draft.spec[field as keyof Spec] ?? ''),
      validate: (input) => {
        if (field === 'maxmemoryMb' && input.trim() === '') return undefined;
        const value = parseWholeNumberInput(input);
        return value === undefined
          ? validationError(text('Enter a whole number.'))
          : validateSpec(specWith(value));
      },
    });
    return answer === undefined ? undefined : { ...draft, spec: specWith(parseWholeNumberInput(answer)) };
  };
}

/** The first error in these fields of a spec, or else the first warning. */
export function validateSpecFields(spec: Spec, fields: readonly string[]): ValidationMessage {
  const problems = specProblems(spec, []).filter(({ field }) => fields.includes(field));
  const error = problems.find((p) => p.severity === 'error');
  return validationError(error?.message) ?? validationWarning(problems[0]?.message);
}
