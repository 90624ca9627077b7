import { window } from 'vscode';
import { Cancelled } from '../../../core/model/failure';
import type { Log } from '../../../core/model/log';
import type { EngineMonitor } from '../../../core/monitor/engine-monitor';
import { isEncrypted, machineWarnings } from '../../../topologies/create/placement';
import { describePlacement, describeSize, sizeOf } from '../../../topologies/create/spec-summary';
import { localize, t } from '../../core/localize';
import { settings } from '../../core/settings';
import { type Draft, firstDraft, surroundingsOf, type WizardContext } from './draft';
import { imageStep, nameStep } from './name-image';
import { createItem, optionStep, optionsMenu } from './options';
import { askInTurn, type Choice, type Step } from './prompt';
import { shapeStep, sizeStep } from './shape-size';

/**
 * Asks for a new topology: the shape, then a summary in which everything else can be changed. Creates nothing itself.
 * With a correction, the wizard starts at the answer that was wrong.
 * @throws Failure if the engine is not responding; Cancelled
 */
export async function runWizard(monitor: EngineMonitor, log: Log, correction?: Correction): Promise<Draft> {
  const context = await surroundingsOf(monitor);
  const taken = await context.takenNames();
  const sequence = { title: t('Create Topology'), first: correction && SUMMARY_STEP };
  const steps = wizardSteps(context, correction);
  const draft = await askInTurn(sequence, steps, correction?.draft ?? firstDraft(taken));
  if (!draft) throw new Cancelled();
  const { spec } = draft;
  log.info(`wizard: ${spec.shape} ${spec.name} of ${spec.image}, first port ${spec.firstPort}`);
  return draft;
}

/** The previous answers, and which of them turned out to be unusable. */
export interface Correction {
  readonly draft: Draft;
  readonly wrong: 'image' | 'ports' | 'lines';
}

export const SUMMARY_STEP = 1;

export function wizardSteps(context: WizardContext, correction?: Correction): Step<Draft>[] {
  return [shapeStep(context.needsHostClients), summaryStep(context, correction)];
}

type Field = 'name' | 'size' | 'image';

/**
 * Shows what will be created, on ports that are free now; Enter creates it.
 * It begins by asking for another image if one could not be pulled, or with the configuration lines if a server has
 * rejected one.
 */
function summaryStep(context: WizardContext, correction: Correction | undefined): Step<Draft> {
  let wrong = correction?.wrong;
  const questions: Record<Field | 'lines', Step<Draft>> = {
    lines: optionStep('extraConfig', context),
    name: nameStep(context),
    size: sizeStep,
    image: imageStep(context, wrong === 'image' ? correction?.draft.spec.image : undefined),
  };
  return async (ask, draft, keep) => {
    let now: Draft = { ...draft, spec: { ...draft.spec, image: draft.spec.image || context.defaultImage } };
    const remember = (changed: Draft): void => {
      now = changed;
      keep(changed);
    };
    const edit = async (field: Field | 'lines'): Promise<void> => {
      now = (await askInTurn({ title: ask.title, within: true }, [questions[field]], now)) ?? now;
    };
    if (wrong === 'image' || wrong === 'lines') await edit(wrong);
    wrong = undefined;
    for (;;) {
      const wanted = now;
      const items = context.withFreePorts(wanted.spec).then((spec) => {
        remember({ ...wanted, spec });
        return [createItem(now, context), ...fieldItems(now), ...machineItems(now, context), moreItem()];
      });
      const chosen = await ask.pick<'create' | Field | 'machines' | 'more'>({
        placeholder: t('Press Enter to create it, or select what to change'),
        items,
      });
      if (chosen === undefined) return undefined;
      if (chosen === 'create') return now;
      if (chosen === 'machines') now = await chooseMachines(ask.title, now, context);
      else if (chosen !== 'more') await edit(chosen);
      else if (await optionsMenu(ask.title, context, now, remember)) return now;
    }
  };
}

const fieldItems = ({ spec }: Draft): Choice<Field>[] => [
  { value: 'name', label: `$(tag) ${t('Name')}`, description: spec.name },
  { value: 'size', label: `$(layers) ${t('Nodes')}`, description: localize(describeSize(sizeOf(spec))) },
  { value: 'image', label: `$(package) ${t('Image')}`, description: spec.image },
];

function moreItem(): Choice<'more'> {
  return {
    value: 'more',
    label: `$(settings-gear) ${t('More options…')}`,
    detail: t('Ports, password, users, TLS, persistence, memory, timeouts, configuration lines'),
  };
}

/** Which machine of a Swarm gets what, and what could go wrong between them; none for a single engine. */
function machineItems({ spec, machines }: Draft, context: WizardContext): Choice<'machines'>[] {
  if (context.machines.length === 0) return [];
  const chosen = machines ?? context.machines;
  const placement = describePlacement(spec, chosen, machines ? [] : context.absentMachines);
  const facts = context.machineFacts.filter(({ name }) => chosen.includes(name));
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

async function chooseMachines(title: string, draft: Draft, context: WizardContext): Promise<Draft> {
  const present = draft.machines ?? context.machines;
  const items = context.machines.map((label) => ({ label, picked: present.includes(label) }));
  const placeHolder = t('Select the machines that get nodes');
  const chosen = await window.showQuickPick(items, {
    title,
    placeHolder,
    canPickMany: true,
    ignoreFocusOut: true,
  });
  return chosen?.length ? { ...draft, machines: chosen.map(({ label }) => label) } : draft;
}
