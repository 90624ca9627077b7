import { window } from 'vscode';
import { claimedSlotsOf } from '../../../core/model/cluster-facts';
import { describeReplicaCount } from '../../../core/model/describe-roles';
import { Cancelled, Failure } from '../../../core/model/failure';
import { formatSlots } from '../../../core/model/slot-ranges';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { text } from '../../../core/model/text';
import { topologyStructure } from '../../../core/model/topology';
import { type Confirmation, withoutRoutineRemarks } from '../../../topologies/proposal';
import { NO_SLOTS_YET_REMARK } from '../../../topologies/scaling/plan-addition';
import type { NodeAdditionInput } from '../../../topologies/scaling/scaling';
import { type PromptChoice, type PromptStep, runPromptSteps } from '../../core/dialogs/prompt';
import { localize, t } from '../../core/localize';

/** A row of the summary. Each of its choices holds all answers as they would be afterwards. */
interface AdditionSummaryField<Answers> {
  readonly label: string;
  readonly placeholder: string;
  readonly choices: readonly (PromptChoice<Answers> & { readonly isCurrent: boolean })[];
}

interface AdditionSummary<Answers, Plan> {
  readonly title: string;
  readonly defaults: Answers;
  propose(answers: Answers): Promise<Plan>;
  fields(answers: Answers): AdditionSummaryField<Answers>[];
}

interface AcceptedAddition<Answers, Plan> {
  readonly answers: Answers;
  readonly proposal: Plan;
}

interface ShardAnswers {
  readonly replicaCount: number;
  readonly shouldRebalance: boolean;
}

const REPLICA_COUNTS = [0, 1, 2, 3, 4, 5];

/** Proposes a shard with the cluster's usual replicas and its share of the slots. @throws Failure, Cancelled */
export function askForShardAddition<Plan extends Confirmation>(
  { name, spec }: TopologySnapshot,
  propose: (addition: NodeAdditionInput) => Promise<Plan>,
): Promise<AcceptedAddition<ShardAnswers, Plan>> {
  const defaultReplicas = spec?.shape === 'cluster' ? spec.replicasPerMaster : 1;
  return confirmAdditionInSummary<ShardAnswers, Plan>({
    title: t('Add Shard to {0}', name),
    defaults: { replicaCount: defaultReplicas, shouldRebalance: true },
    propose: ({ replicaCount: replicas }) => propose({ kind: 'shard', replicas }),
    fields: (answers) => [
      {
        label: `$(layers) ${t('Replicas')}`,
        placeholder: t('How many replicas should the new master have?'),
        choices: [...new Set([...REPLICA_COUNTS, defaultReplicas])].map((replicas) => ({
          label: localize(describeReplicaCount(replicas)),
          value: { ...answers, replicaCount: replicas },
          isCurrent: replicas === answers.replicaCount,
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
          value: { ...answers, shouldRebalance: rebalance },
          isCurrent: rebalance === answers.shouldRebalance,
        })),
      },
    ],
  });
}

/**
 * Proposes a replica for the shard that the user pointed at, or else for the one that needs it most.
 * @param rowId the id of the row that was clicked or is selected
 * @throws Failure, Cancelled
 */
export async function askForReplicaAddition<Plan extends Confirmation>(
  topology: TopologySnapshot,
  rowId: unknown,
  propose: (addition: NodeAdditionInput) => Promise<Plan>,
): Promise<Plan> {
  const shards = topologyStructure(topology).shards.flatMap(({ master, replicas }) =>
    master ? [{ master, replicas, slots: formatSlots(claimedSlotsOf(master)) }] : [],
  );
  const defaultShard =
    shards.find(({ master, replicas }) => [master, ...replicas].some(({ id }) => id === rowId)) ??
    [...shards].sort(
      (a, b) => Number(!a.slots) - Number(!b.slots) || a.replicas.length - b.replicas.length,
    )[0];
  if (!defaultShard) throw new Failure(text('No master of {0} is responding', topology.name));
  const { proposal } = await confirmAdditionInSummary<string, Plan>({
    title: t('Add Replica to {0}', topology.name),
    defaults: defaultShard.master.id,
    propose: (masterId) => propose({ kind: 'replica', of: masterId }),
    fields: (masterId) => [
      {
        label: `$(database) ${t('Master')}`,
        placeholder: t('Select the master to replicate'),
        choices: shards.map(({ master, replicas, slots }) => ({
          label: master.name,
          detail: [
            localize(describeReplicaCount(replicas.length)),
            ...(slots ? [t('slots {0}', slots)] : []),
          ].join(' · '),
          value: master.id,
          isCurrent: master.id === masterId,
        })),
      },
    ],
  });
  return proposal;
}

/** Shows what will be added, and plans again after each change; Enter accepts the plan that is shown. */
async function confirmAdditionInSummary<Answers, Plan extends Confirmation>({
  title,
  defaults,
  propose,
  fields,
}: AdditionSummary<Answers, Plan>): Promise<AcceptedAddition<Answers, Plan>> {
  const summaryStep: PromptStep<AcceptedAddition<Answers, Plan> | undefined> = async (prompt) => {
    let answers = defaults;
    for (;;) {
      const pendingPlan = propose(answers);
      const chosen = await prompt.pick<'add' | PromptStep<Answers>>({
        placeholder: t('Press Enter to add it, or select what to change'),
        items: pendingPlan.then((plan) => [
          confirmAdditionItem(plan),
          ...fields(answers).map(fieldItem),
          detailsItem<Answers>(plan),
        ]),
        isSummary: true,
      });
      if (chosen === undefined) return undefined;
      if (chosen === 'add') return { answers, proposal: await pendingPlan };
      answers = (await runPromptSteps({ title, isNested: true }, [chosen], answers)) ?? answers;
    }
  };
  const accepted = await runPromptSteps({ title }, [summaryStep], undefined);
  if (!accepted) throw new Cancelled();
  return accepted;
}

const confirmAdditionItem = ({ title, remarks }: Confirmation): PromptChoice<'add'> => ({
  value: 'add',
  label: `$(add) ${localize(title)}`,
  // The plan ends before any slots move, so only the Slots row can say which slots the master gets.
  detail: withoutRoutineRemarks(remarks, NO_SLOTS_YET_REMARK).map(localize).join(' '),
});

function fieldItem<Answers>({
  label,
  placeholder,
  choices,
}: AdditionSummaryField<Answers>): PromptChoice<PromptStep<Answers>> {
  const currentChoice = choices.find(({ isCurrent }) => isCurrent);
  return {
    value: (prompt) =>
      prompt.pick({ placeholder, items: choices, isActive: (value) => value === currentChoice?.value }),
    label,
    description: currentChoice?.label,
    detail: currentChoice?.detail,
  };
}

const detailsItem = <Answers>({ stepLines: lines }: Confirmation): PromptChoice<PromptStep<Answers>> => ({
  // A dialog, because the rows of a list would cut the commands off.
  async value(_, answers) {
    const detail = lines.map(localize).join('\n');
    await window.showInformationMessage(t('How the nodes are added'), { modal: true, detail });
    return answers;
  },
  label: `$(list-ordered) ${t('Show Details')}`,
});
