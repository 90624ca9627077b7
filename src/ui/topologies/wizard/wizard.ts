import { window } from 'vscode';
import { Cancelled } from '../../../core/model/failure';
import type { Log } from '../../../core/model/log';
import type { EngineMonitor } from '../../../core/monitor/engine-monitor';
import { isAllTrafficEncrypted, swarmMachineWarnings } from '../../../topologies/create/placement';
import {
  describeNodesPerMachine,
  describeTopologySize,
  topologySizeOf,
} from '../../../topologies/create/spec-summary';
import { type PromptChoice, type PromptStep, runPromptSteps } from '../../core/dialogs/prompt';
import { localize, t } from '../../core/localize';
import { settings } from '../../core/settings';
import { createWizardContext, initialWizardDraft, type WizardContext, type WizardDraft } from './draft';
import { imageStep, topologyNameStep } from './name-image';
import { confirmCreationItem, showWizardOptionsMenu, wizardOptionStep } from './options';
import { shapeStep, sizeStep } from './shape-size';

/**
 * Asks for a new topology: the shape, then a summary in which everything else can be changed. Creates nothing itself.
 * With a correction, the wizard starts at the answer that was wrong.
 * @throws Failure if the engine is not responding; Cancelled
 */
export async function runCreationWizard(
  monitor: EngineMonitor,
  log: Log,
  correction?: WizardCorrection,
): Promise<WizardDraft> {
  const context = await createWizardContext(monitor);
  const takenNames = await context.listTakenNames();
  const sequenceOptions = { title: t('Create Topology'), firstStep: correction && SUMMARY_STEP_INDEX };
  const steps = wizardSteps(context, correction);
  const draft = await runPromptSteps(
    sequenceOptions,
    steps,
    correction?.draft ?? initialWizardDraft(takenNames),
  );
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
  return [shapeStep(context.reachesOnlyPublishedPorts), summaryStep(context, correction)];
}

type WizardSummaryField = 'name' | 'size' | 'image';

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
  const stepsByField: Record<WizardSummaryField | 'lines', PromptStep<WizardDraft>> = {
    lines: wizardOptionStep('extraConfig', context),
    name: topologyNameStep(context),
    size: sizeStep,
    image: imageStep(context, invalidAnswer === 'image' ? correction?.draft.spec.image : undefined),
  };
  return async (prompt, draft, saveState) => {
    let currentDraft: WizardDraft = {
      ...draft,
      spec: { ...draft.spec, image: draft.spec.image || context.defaultImage },
    };
    const updateDraft = (changedDraft: WizardDraft): void => {
      currentDraft = changedDraft;
      saveState(changedDraft);
    };
    const editField = async (field: WizardSummaryField | 'lines'): Promise<void> => {
      currentDraft =
        (await runPromptSteps(
          { title: prompt.title, isNested: true },
          [stepsByField[field]],
          currentDraft,
        )) ?? currentDraft;
    };
    if (invalidAnswer === 'image' || invalidAnswer === 'lines') await editField(invalidAnswer);
    invalidAnswer = undefined;
    for (;;) {
      const requestedDraft = currentDraft;
      const items = context.withFreePorts(requestedDraft.spec).then((spec) => {
        updateDraft({ ...requestedDraft, spec });
        return [
          confirmCreationItem(currentDraft, context),
          ...fieldItems(currentDraft),
          ...machineItems(currentDraft, context),
          moreOptionsItem(),
        ];
      });
      const chosen = await prompt.pick<'create' | WizardSummaryField | 'machines' | 'more'>({
        placeholder: t('Press Enter to create it, or select what to change'),
        items,
        isSummary: true,
      });
      if (chosen === undefined) return undefined;
      if (chosen === 'create') return currentDraft;
      if (chosen === 'machines') currentDraft = await chooseMachines(prompt.title, currentDraft, context);
      else if (chosen !== 'more') await editField(chosen);
      else if (await showWizardOptionsMenu(prompt.title, context, currentDraft, updateDraft))
        return currentDraft;
    }
  };
}

const fieldItems = ({ spec }: WizardDraft): PromptChoice<WizardSummaryField>[] => [
  { value: 'name', label: `$(tag) ${t('Name')}`, description: spec.name },
  {
    value: 'size',
    label: `$(layers) ${t('Nodes')}`,
    description: localize(describeTopologySize(topologySizeOf(spec))),
  },
  { value: 'image', label: `$(package) ${t('Image')}`, description: spec.image },
];

function moreOptionsItem(): PromptChoice<'more'> {
  return {
    value: 'more',
    label: `$(settings-gear) ${t('More options…')}`,
    detail: t('Ports, password, users, TLS, persistence, memory, timeouts, configuration lines'),
  };
}

/** Which machine of a Swarm gets what, and what could go wrong between them; none for a single engine. */
function machineItems({ spec, machines }: WizardDraft, context: WizardContext): PromptChoice<'machines'>[] {
  if (context.respondingMachineNames.length === 0) return [];
  const chosenMachines = machines ?? context.respondingMachineNames;
  const placement = describeNodesPerMachine(
    spec,
    chosenMachines,
    machines ? [] : context.unreachableMachines,
  );
  const chosenMachineFacts = context.machineFacts.filter(({ name }) => chosenMachines.includes(name));
  return [
    {
      value: 'machines',
      label: `$(server) ${t('Machines…')}`,
      description: t('They must reach each other on ports 2377, 7946 and 4789'),
      detail: placement.map(localize).join(' · '),
    },
    ...swarmMachineWarnings(chosenMachineFacts, isAllTrafficEncrypted(spec, settings.containers())).map(
      ({ what, detail }) => ({
        value: 'machines' as const,
        label: `$(warning) ${localize(what)}`,
        detail: localize(detail),
      }),
    ),
  ];
}

async function chooseMachines(
  title: string,
  draft: WizardDraft,
  context: WizardContext,
): Promise<WizardDraft> {
  const currentMachines = draft.machines ?? context.respondingMachineNames;
  const items = context.respondingMachineNames.map((label) => ({
    label,
    picked: currentMachines.includes(label),
  }));
  const placeHolder = t('Select the machines that get nodes');
  const chosen = await window.showQuickPick(items, {
    title,
    placeHolder,
    canPickMany: true,
    ignoreFocusOut: true,
  });
  return chosen?.length ? { ...draft, machines: chosen.map(({ label }) => label) } : draft;
}
