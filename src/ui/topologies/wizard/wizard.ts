import { window } from 'vscode';
import { Cancelled } from '../../../core/model/failure';
import type { Log } from '../../../core/model/log';
import type { EngineMonitor } from '../../../core/monitor/engine-monitor';
import { isEncrypted, machineWarnings } from '../../../topologies/create/placement';
import { describePlacement, describeSize, sizeOf } from '../../../topologies/create/spec-summary';
import { askSteps, type PromptChoice, type PromptStep } from '../../core/dialogs/prompt';
import { localize, t } from '../../core/localize';
import { settings } from '../../core/settings';
import { createWizardContext, initialDraft, type WizardContext, type WizardDraft } from './draft';
import { imageStep, nameStep } from './name-image';
import { createItem, optionStep, showOptionsMenu } from './options';
import { shapeStep, sizeStep } from './shape-size';

/**
 * Asks for a new topology: the shape, then a summary in which everything else can be changed. Creates nothing itself.
 * With a correction, the wizard starts at the answer that was wrong.
 * @throws Failure if the engine is not responding; Cancelled
 */
export async function runWizard(
  monitor: EngineMonitor,
  log: Log,
  correction?: WizardCorrection,
): Promise<WizardDraft> {
  const context = await createWizardContext(monitor);
  const takenNames = await context.takenNames();
  const sequence = { title: t('Create Topology'), firstStep: correction && SUMMARY_STEP_INDEX };
  const steps = wizardSteps(context, correction);
  const draft = await askSteps(sequence, steps, correction?.draft ?? initialDraft(takenNames));
  if (!draft) throw new Cancelled();
  const { spec } = draft;
  log.info(`wizard: ${spec.shape} ${spec.name} of ${spec.image}, first port ${spec.firstPort}`);
  return draft;
}

/** The previous answers, and which of them turned out to be unusable. */
export interface WizardCorrection {
  readonly draft: WizardDraft;
  readonly invalidAnswer: 'image' | 'ports' | 'lines';
}

export const SUMMARY_STEP_INDEX = 1;

export function wizardSteps(
  context: WizardContext,
  correction?: WizardCorrection,
): PromptStep<WizardDraft>[] {
  return [shapeStep(context.needsHostClients), summaryStep(context, correction)];
}

type SummaryField = 'name' | 'size' | 'image';

/**
 * Shows what will be created, on ports that are free now; Enter creates it.
 * It begins by asking for another image if one could not be pulled, or with the configuration lines if a server has
 * rejected one.
 */
function summaryStep(
  context: WizardContext,
  correction: WizardCorrection | undefined,
): PromptStep<WizardDraft> {
  let invalidAnswer = correction?.invalidAnswer;
  const questions: Record<SummaryField | 'lines', PromptStep<WizardDraft>> = {
    lines: optionStep('extraConfig', context),
    name: nameStep(context),
    size: sizeStep,
    image: imageStep(context, invalidAnswer === 'image' ? correction?.draft.spec.image : undefined),
  };
  return async (ask, draft, saveState) => {
    let current: WizardDraft = {
      ...draft,
      spec: { ...draft.spec, image: draft.spec.image || context.defaultImage },
    };
    const updateDraft = (changed: WizardDraft): void => {
      current = changed;
      saveState(changed);
    };
    const edit = async (field: SummaryField | 'lines'): Promise<void> => {
      current =
        (await askSteps({ title: ask.title, isNested: true }, [questions[field]], current)) ?? current;
    };
    if (invalidAnswer === 'image' || invalidAnswer === 'lines') await edit(invalidAnswer);
    invalidAnswer = undefined;
    for (;;) {
      const requested = current;
      const items = context.withFreePorts(requested.spec).then((spec) => {
        updateDraft({ ...requested, spec });
        return [
          createItem(current, context),
          ...fieldItems(current),
          ...machineItems(current, context),
          moreItem(),
        ];
      });
      const chosen = await ask.pick<'create' | SummaryField | 'machines' | 'more'>({
        placeholder: t('Press Enter to create it, or select what to change'),
        items,
      });
      if (chosen === undefined) return undefined;
      if (chosen === 'create') return current;
      if (chosen === 'machines') current = await chooseMachines(ask.title, current, context);
      else if (chosen !== 'more') await edit(chosen);
      else if (await showOptionsMenu(ask.title, context, current, updateDraft)) return current;
    }
  };
}

const fieldItems = ({ spec }: WizardDraft): PromptChoice<SummaryField>[] => [
  { value: 'name', label: `$(tag) ${t('Name')}`, description: spec.name },
  { value: 'size', label: `$(layers) ${t('Nodes')}`, description: localize(describeSize(sizeOf(spec))) },
  { value: 'image', label: `$(package) ${t('Image')}`, description: spec.image },
];

function moreItem(): PromptChoice<'more'> {
  return {
    value: 'more',
    label: `$(settings-gear) ${t('More options…')}`,
    detail: t('Ports, password, users, TLS, persistence, memory, timeouts, configuration lines'),
  };
}

/** Which machine of a Swarm gets what, and what could go wrong between them; none for a single engine. */
function machineItems({ spec, machines }: WizardDraft, context: WizardContext): PromptChoice<'machines'>[] {
  if (context.machines.length === 0) return [];
  const chosenMachines = machines ?? context.machines;
  const placement = describePlacement(spec, chosenMachines, machines ? [] : context.absentMachines);
  const facts = context.machineFacts.filter(({ name }) => chosenMachines.includes(name));
  return [
    {
      value: 'machines',
      label: `$(server) ${t('Machines…')}`,
      description: t('They must reach each other on ports 2377, 7946 and 4789'),
      detail: placement.map(localize).join(' · '),
    },
    ...machineWarnings(facts, isEncrypted(spec, settings.containers())).map(({ what, detail }) => ({
      value: 'machines' as const,
      label: `$(warning) ${localize(what)}`,
      detail: localize(detail),
    })),
  ];
}

async function chooseMachines(
  title: string,
  draft: WizardDraft,
  context: WizardContext,
): Promise<WizardDraft> {
  const currentMachines = draft.machines ?? context.machines;
  const items = context.machines.map((label) => ({ label, picked: currentMachines.includes(label) }));
  const placeHolder = t('Select the machines that get nodes');
  const chosen = await window.showQuickPick(items, {
    title,
    placeHolder,
    canPickMany: true,
    ignoreFocusOut: true,
  });
  return chosen?.length ? { ...draft, machines: chosen.map(({ label }) => label) } : draft;
}
