import type { Spec } from '../../../core/model/spec';
import { text } from '../../../core/model/text';
import { describeSize, sizeOf } from '../../../topologies/create/spec-summary';
import type { TopologyFields } from '../../../topologies/topology-file/topology-fields';
import { askSteps, type PromptChoice, type PromptStep } from '../../core/dialogs/prompt';
import { localize, t } from '../../core/localize';
import type { WizardContext, WizardDraft } from './draft';
import { type OptionId, type OptionRow, optionRows, optionStep } from './options';
import { sizeStep } from './shape-size';

type SettingId = OptionId | 'size';

const UNCHANGEABLE_SETTINGS: readonly SettingId[] = ['firstPort', 'firstSentinelPort', 'password'];

function settingRows(spec: Spec): OptionRow<SettingId>[] {
  const rows = optionRows(spec).filter(({ id }) => !UNCHANGEABLE_SETTINGS.includes(id));
  return [
    { id: 'size', label: text('Size'), value: describeSize(sizeOf(spec)) },
    ...rows.filter(({ id }) => !needsCopy(spec, id)),
    ...rows.filter(({ id }) => needsCopy(spec, id)),
  ];
}

const needsCopy = ({ shape }: Spec, id: SettingId): boolean =>
  id === 'tls' || id === 'masterName' || (id === 'clients' && shape === 'sentinel');

/**
 * Lets the user edit the settings of an existing topology, with the wizard's questions.
 * @param firstField the field to ask for before the list is shown
 * @returns the fields that the user entered; null for those that were cleared
 * @throws Cancelled
 */
export async function askForChanges(
  context: WizardContext,
  current: Spec,
  firstField: unknown,
): Promise<TopologyFields> {
  const title = t('Change the settings of {0}', current.name);
  let draft: WizardDraft = { spec: current, password: undefined };
  // A value that is only confirmed counts too: a node may have been given another one by hand.
  const answeredFields = new Set<string>();
  const listStep: PromptStep<WizardDraft> = async (ask) => {
    const choose = (): Promise<SettingId | 'review' | undefined> => {
      const review: PromptChoice<'review'> = { value: 'review', label: `$(check) ${t('Review and Apply…')}` };
      const choices = [...(answeredFields.size > 0 ? [review] : []), ...settingItems(current, draft.spec)];
      return ask.pick<SettingId | 'review'>({ placeholder: t('Select a setting to change'), items: choices });
    };
    let chosen = settingRows(current).find(({ id }) => id === firstField)?.id ?? (await choose());
    while (chosen && chosen !== 'review') {
      const step = chosen === 'size' ? sizeStep : optionStep(chosen, context);
      const changedDraft = await askSteps({ title, isNested: true }, [step], draft);
      if (changedDraft) {
        draft = changedDraft;
        for (const field of chosen === 'size' ? Object.keys(sizeOf(current)) : [chosen])
          answeredFields.add(field);
      }
      chosen = await choose();
    }
    return draft;
  };
  await askSteps({ title }, [listStep], draft);
  const values: TopologyFields = { clients: 'containers', ...draft.spec };
  return Object.fromEntries([...answeredFields].map((field) => [field, values[field] ?? null]));
}

function settingItems(current: Spec, edited: Spec): PromptChoice<SettingId>[] {
  const currentValues = new Map(settingRows(current).map(({ id, value }) => [id, localize(value)]));
  return settingRows(edited).map(({ id, label, value }) => ({
    value: id,
    label: localize(label),
    description: [...new Set([currentValues.get(id), localize(value)])].join(' → '),
    ...(needsCopy(current, id) && { detail: t('Needs a new topology with a copy of the data') }),
  }));
}
