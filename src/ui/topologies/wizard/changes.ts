import type { Spec } from '../../../core/model/spec';
import { text } from '../../../core/model/text';
import { describeTopologySize, topologySizeOf } from '../../../topologies/create/spec-summary';
import type { TopologyFields } from '../../../topologies/topology-file/topology-fields';
import { type PromptChoice, type PromptStep, runPromptSteps } from '../../core/dialogs/prompt';
import { localize, t } from '../../core/localize';
import type { WizardContext, WizardDraft } from './draft';
import { type WizardOptionId, type WizardOptionRow, wizardOptionRows, wizardOptionStep } from './options';
import { sizeStep } from './shape-size';

type SettingId = WizardOptionId | 'size';

const UNCHANGEABLE_SETTINGS: readonly SettingId[] = ['firstPort', 'firstSentinelPort', 'password'];

function settingRows(spec: Spec): WizardOptionRow<SettingId>[] {
  const rows = wizardOptionRows(spec).filter(({ id }) => !UNCHANGEABLE_SETTINGS.includes(id));
  return [
    { id: 'size', label: text('Size'), value: describeTopologySize(topologySizeOf(spec)) },
    ...rows.filter(({ id }) => !needsNewTopology(spec, id)),
    ...rows.filter(({ id }) => needsNewTopology(spec, id)),
  ];
}

const needsNewTopology = ({ shape }: Spec, id: SettingId): boolean =>
  id === 'tls' || id === 'masterName' || (id === 'clients' && shape === 'sentinel');

export interface SettingChanges {
  /** The fields that the user entered; null for those that were cleared. */
  readonly fields: TopologyFields;
  /** The spec with those fields. */
  readonly spec: Spec;
}

/**
 * Lets the user edit the settings of an existing topology, with the wizard's questions.
 * @param firstField the field to ask for before the list is shown
 * @param earlierChanges what the user entered for an attempt that failed
 * @throws Cancelled
 */
export async function askForSettingChanges(
  context: WizardContext,
  currentSpec: Spec,
  firstField: unknown,
  earlierChanges?: SettingChanges,
): Promise<SettingChanges> {
  const title = t('Change the settings of {0}', currentSpec.name);
  let draft: WizardDraft = { spec: earlierChanges?.spec ?? currentSpec, password: undefined };
  // A value that is only confirmed counts too: a node may have been given another one by hand.
  const answeredFields = new Set(Object.keys(earlierChanges?.fields ?? {}));
  const settingsMenuStep: PromptStep<WizardDraft> = async (prompt) => {
    const pickSetting = (): Promise<SettingId | 'review' | undefined> => {
      const reviewItem: PromptChoice<'review'> = {
        value: 'review',
        label: `$(check) ${t('Review and Apply…')}`,
      };
      const choices = [
        ...(answeredFields.size > 0 ? [reviewItem] : []),
        ...settingItems(currentSpec, draft.spec),
      ];
      return prompt.pick<SettingId | 'review'>({
        placeholder: t('Select a setting to change'),
        items: choices,
      });
    };
    let chosen = settingRows(currentSpec).find(({ id }) => id === firstField)?.id ?? (await pickSetting());
    while (chosen && chosen !== 'review') {
      const step = chosen === 'size' ? sizeStep : wizardOptionStep(chosen, context);
      const changedDraft = await runPromptSteps({ title, isNested: true }, [step], draft);
      if (changedDraft) {
        draft = changedDraft;
        for (const field of chosen === 'size' ? Object.keys(topologySizeOf(currentSpec)) : [chosen])
          answeredFields.add(field);
      }
      chosen = await pickSetting();
    }
    return draft;
  };
  await runPromptSteps({ title }, [settingsMenuStep], draft);
  const values: TopologyFields = { clients: 'containers', ...draft.spec };
  const fields = Object.fromEntries([...answeredFields].map((field) => [field, values[field] ?? null]));
  return { fields, spec: draft.spec };
}

function settingItems(currentSpec: Spec, editedSpec: Spec): PromptChoice<SettingId>[] {
  const currentValues = new Map(settingRows(currentSpec).map(({ id, value }) => [id, localize(value)]));
  return settingRows(editedSpec).map(({ id, label, value }) => ({
    value: id,
    label: localize(label),
    description: [...new Set([currentValues.get(id), localize(value)])].join(' → '),
    ...(needsNewTopology(currentSpec, id) && { detail: t('Needs a new topology with a copy of the data') }),
  }));
}
