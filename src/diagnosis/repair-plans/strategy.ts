import { Failure } from '../../core/model/failure';
import { render, type Text, text } from '../../core/model/text';
import { adviceWithCommands, manualStepsAdviceOf } from './manual-steps';
import {
  REPAIR_STRATEGIES,
  type RepairPlan,
  type RepairPlanResult,
  type RepairRefusal,
  type RepairStrategy,
} from './repair-plan';

/** A strategy's name or its position, counted from 1; undefined for the default. */
export type RepairStrategyChoice = string | number | undefined;

/** A repair has no default strategy, or not the one that was asked for. */
export class StrategyNeededFailure extends Failure {
  constructor(
    question: Text,
    readonly strategies: readonly RepairStrategy[],
  ) {
    super(question, { why: strategies.map(({ name, label }) => `${name} (${render(label)})`).join('; ') });
  }
}

/**
 * Returns the plan for a caller that cannot be asked, or why there is none. A repair with a single plan needs no
 * strategy.
 * @throws Failure if no repair has a strategy of that name
 */
export function selectPlanByStrategy(
  planResult: RepairPlanResult,
  choice: RepairStrategyChoice,
): RepairPlan | Failure {
  if (typeof choice === 'string' && !REPAIR_STRATEGIES.some((name) => name === choice))
    throw new Failure(text('There is no strategy {0}', choice), {
      why: `known: ${REPAIR_STRATEGIES.join(', ')}`,
    });
  if (planResult.kind === 'repair') return planResult;
  if (planResult.kind === 'cannot') return refusalToFailure(planResult);
  const { strategies, defaultStrategy: preferred, question } = planResult;
  const strategy =
    typeof choice === 'number'
      ? strategies[choice - 1]
      : strategies.find(({ name }) => name === (choice ?? preferred));
  return strategy?.plan ?? new StrategyNeededFailure(question, strategiesOf(planResult));
}

function refusalToFailure(refusal: RepairRefusal): Failure {
  const { why, commands = [] } = refusal;
  const advice = manualStepsAdviceOf(refusal, commands);
  return new Failure(text('This cannot be repaired now: {0}', why), {
    next: advice && adviceWithCommands(advice, commands),
  });
}

export const strategiesOf = (planResult: RepairPlanResult): RepairStrategy[] =>
  planResult.kind === 'choose' ? planResult.strategies.map(({ name, label }) => ({ name, label })) : [];
