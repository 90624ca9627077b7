import type { Spec } from '../../../core/model/spec';
import { text } from '../../../core/model/text';
import { describeSize, sizeOf } from '../../../topologies/create/spec-summary';
import type { TopologyFields } from '../../../topologies/topology-file/topology-fields';
import { localize, t } from '../../core/localize';
import type { Draft, WizardContext } from './draft';
import { type OptionId, type OptionRow, optionRows, optionStep } from './options';
import { askInTurn, type Choice, type Step } from './prompt';
import { sizeStep } from './shape-size';

type SettingId = OptionId | 'size';

const NOT_OFFERED: readonly SettingId[] = ['firstPort', 'firstSentinelPort', 'password'];

function settingRows(spec: Spec): OptionRow<SettingId>[] {
  const rows = optionRows(spec).filter(({ id }) => !NOT_OFFERED.includes(id));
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
 * @param first the field to ask for before the list is shown
 * @returns the fields that the user entered; null for those that were cleared
 * @throws Cancelled
 */
export async function askForChanges(
  context: WizardContext,
  current: Spec,
  first: unknown,
): Promise<TopologyFields> {
  const title = t('Change the settings of {0}', current.name);
  let draft: Draft = { spec: current, password: undefined };
  // A value that is only confirmed counts too: a node may have been given another one by hand.
  const answered = new Set<string>();
  const list: Step<Draft> = async (ask) => {
    const choose = (): Promise<SettingId | 'review' | undefined> => {
      const review: Choice<'review'> = { value: 'review', label: `$(check) ${t('Review and Apply…')}` };
      const all = [...(answered.size > 0 ? [review] : []), ...items(current, draft.spec)];
      return ask.pick<SettingId | 'review'>({ placeholder: t('Select a setting to change'), items: all });
    };
    let chosen = settingRows(current).find(({ id }) => id === first)?.id ?? (await choose());
    while (chosen && chosen !== 'review') {
      const step = chosen === 'size' ? sizeStep : optionStep(chosen, context);
      const next = await askInTurn({ title, within: true }, [step], draft);
      if (next) {
        draft = next;
        for (const field of chosen === 'size' ? Object.keys(sizeOf(current)) : [chosen]) answered.add(field);
      }
      chosen = await choose();
    }
    return draft;
  };
  await askInTurn({ title }, [list], draft);
  const values: TopologyFields = { clients: 'containers', ...draft.spec };
  return Object.fromEntries([...answered].map((field) => [field, values[field] ?? null]));
}

function items(current: Spec, edited: Spec): Choice<SettingId>[] {
  const before = new Map(settingRows(current).map(({ id, value }) => [id, localize(value)]));
  return settingRows(edited).map(({ id, label, value }) => ({
    value: id,
    label: localize(label),
    description: [...new Set([before.get(id), localize(value)])].join(' → '),
    ...(needsCopy(current, id) && { detail: t('Needs a new topology with a copy of the data') }),
  }));
}
