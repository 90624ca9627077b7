import { window } from 'vscode';
import { ownSlots } from '../../../core/model/cluster-facts';
import { describeReplicas } from '../../../core/model/describe-roles';
import { Cancelled, Failure } from '../../../core/model/failure';
import { formatSlots } from '../../../core/model/slot-ranges';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { topologyStructure } from '../../../core/model/topology';
import { type Question, without } from '../../../topologies/proposal';
import { NO_SLOTS_YET } from '../../../topologies/scaling/plan-addition';
import type { NamedAddition } from '../../../topologies/scaling/scaling';
import { localize, t } from '../../core/localize';
import { askInTurn, type Choice, type Step } from './prompt';

/** A row of the summary. Each of its choices holds all answers as they would be afterwards. */
interface Field<Answers> {
  readonly label: string;
  readonly placeholder: string;
  readonly choices: readonly (Choice<Answers> & { readonly isCurrent: boolean })[];
}

interface Summary<Answers, Plan> {
  readonly title: string;
  readonly defaults: Answers;
  propose(answers: Answers): Promise<Plan>;
  fields(answers: Answers): Field<Answers>[];
}

interface Accepted<Answers, Plan> {
  readonly answers: Answers;
  readonly proposal: Plan;
}

interface ShardAnswers {
  readonly replicas: number;
  readonly rebalance: boolean;
}

const REPLICA_COUNTS = [0, 1, 2, 3, 4, 5];

/** Proposes a shard with the cluster's usual replicas and its share of the slots. @throws Failure, Cancelled */
export function askForShard<Plan extends Question>(
  { name, spec }: TopologySnapshot,
  propose: (wanted: NamedAddition) => Promise<Plan>,
): Promise<Accepted<ShardAnswers, Plan>> {
  const usual = spec?.shape === 'cluster' ? spec.replicasPerMaster : 1;
  return askInSummary<ShardAnswers, Plan>({
    title: t('Add Shard to {0}', name),
    defaults: { replicas: usual, rebalance: true },
    propose: ({ replicas }) => propose({ kind: 'shard', replicas }),
    fields: (now) => [
      {
        label: `$(layers) ${t('Replicas')}`,
        placeholder: t('How many replicas should the new master have?'),
        choices: [...new Set([...REPLICA_COUNTS, usual])].map((replicas) => ({
          label: localize(describeReplicas(replicas)),
          value: { ...now, replicas },
          isCurrent: replicas === now.replicas,
        })),
      },
      {
        label: `$(pie-chart) ${t('Slots')}`,
        placeholder: t('Should the new master get slots now?'),
        choices: [true, false].map((rebalance) => ({
          label: rebalance ? t('An equal share') : t('None for now'),
          detail: rebalance
            ? t('Slots move with their keys until all masters have the same share.')
            : t('The new master stays empty until you use Rebalance… or Move Slots…'),
          value: { ...now, rebalance },
          isCurrent: rebalance === now.rebalance,
        })),
      },
    ],
  });
}

/**
 * Proposes a replica for the shard that the user pointed at, or else for the one that needs it most.
 * @param pointedAt the id of the row that was clicked or is selected
 * @throws Failure, Cancelled
 */
export async function askForReplica<Plan extends Question>(
  topology: TopologySnapshot,
  pointedAt: unknown,
  propose: (wanted: NamedAddition) => Promise<Plan>,
): Promise<Plan> {
  const shards = topologyStructure(topology).shards.flatMap(({ master, replicas }) =>
    master ? [{ master, replicas, slots: formatSlots(ownSlots(master)) }] : [],
  );
  const first =
    shards.find(({ master, replicas }) => [master, ...replicas].some(({ id }) => id === pointedAt)) ??
    [...shards].sort(
      (a, b) => Number(!a.slots) - Number(!b.slots) || a.replicas.length - b.replicas.length,
    )[0];
  if (!first) throw new Failure(text('No master of {0} is responding', topology.name));
  const { proposal } = await askInSummary<string, Plan>({
    title: t('Add Replica to {0}', topology.name),
    defaults: first.master.id,
    propose: (of) => propose({ kind: 'replica', of }),
    fields: (of) => [
      {
        label: `$(database) ${t('Master')}`,
        placeholder: t('Select the master to replicate'),
        choices: shards.map(({ master, replicas, slots }) => ({
          label: master.name,
          detail: [
            localize(describeReplicas(replicas.length)),
            ...(slots ? [t('slots {0}', slots)] : []),
          ].join(' · '),
          value: master.id,
          isCurrent: master.id === of,
        })),
      },
    ],
  });
  return proposal;
}

/** Shows what will be added, and plans again after each change; Enter accepts the plan that is shown. */
async function askInSummary<Answers, Plan extends Question>({
  title,
  defaults,
  propose,
  fields,
}: Summary<Answers, Plan>): Promise<Accepted<Answers, Plan>> {
  const summary: Step<Accepted<Answers, Plan> | undefined> = async (ask) => {
    let answers = defaults;
    for (;;) {
      const planned = propose(answers);
      const chosen = await ask.pick<'add' | Step<Answers>>({
        placeholder: t('Press Enter to add it, or select what to change'),
        items: planned.then((plan) => [
          addItem(plan),
          ...fields(answers).map(fieldItem),
          detailsItem<Answers>(plan),
        ]),
      });
      if (chosen === undefined) return undefined;
      if (chosen === 'add') return { answers, proposal: await planned };
      answers = (await askInTurn({ title, within: true }, [chosen], answers)) ?? answers;
    }
  };
  const accepted = await askInTurn({ title }, [summary], undefined);
  if (!accepted) throw new Cancelled();
  return accepted;
}

const addItem = ({ title, remarks }: Question): Choice<'add'> => ({
  value: 'add',
  label: `$(add) ${localize(title)}`,
  // The plan ends before any slots move, so only the row Slots knows what the master ends up with.
  detail: without(remarks, NO_SLOTS_YET).map(localize).join(' '),
});

function fieldItem<Answers>({ label, placeholder, choices }: Field<Answers>): Choice<Step<Answers>> {
  const current = choices.find(({ isCurrent }) => isCurrent);
  return {
    value: (ask) => ask.pick({ placeholder, items: choices, isActive: (value) => value === current?.value }),
    label,
    description: current?.label,
    detail: current?.detail,
  };
}

const detailsItem = <Answers>({ lines }: Question): Choice<Step<Answers>> => ({
  // A dialog, because the rows of a list would cut the commands off.
  async value(_, answers) {
    const detail = lines.map(localize).join('\n');
    await window.showInformationMessage(t('How the nodes are added'), { modal: true, detail });
    return answers;
  },
  label: `$(list-ordered) ${t('Show Details')}`,
});
