import { Failure } from '../../../core/model/failure';
import { render, type Text, text } from '../../../core/model/text';
import { adviceOf, adviceWithCommands } from './by-hand';
import { type NoRepair, type Planned, type RepairPlan, STRATEGIES, type Strategy } from './repair-plan';

/** A strategy's name or its position, counted from 1; undefined for the default. */
export type StrategyChoice = string | number | undefined;

/** A repair has no default strategy, or not the one that was asked for. */
export class StrategyNeeded extends Failure {
  constructor(
    question: Text,
    readonly strategies: readonly Strategy[],
  ) {
    super(question, { why: strategies.map(({ name, label }) => `${name} (${render(label)})`).join('; ') });
  }
}

/**
 * The plan for a caller that cannot be asked, or why there is none. A repair with a single way needs no strategy.
 * @throws Failure if no repair has a strategy of that name
 */
export function chooseStrategy(planned: Planned, choice: StrategyChoice): RepairPlan | Failure {
  if (typeof choice === 'string' && !STRATEGIES.some((name) => name === choice))
    throw new Failure(text('There is no strategy {0}', choice), { why: `known: ${STRATEGIES.join(', ')}` });
  if (planned.kind === 'repair') return planned;
  if (planned.kind === 'cannot') return refusalFailure(planned);
  const { ways, preferred, question } = planned;
  const way =
    typeof choice === 'number' ? ways[choice - 1] : ways.find(({ name }) => name === (choice ?? preferred));
  return way?.plan ?? new StrategyNeeded(question, strategiesOf(planned));
}

function refusalFailure(refusal: NoRepair): Failure {
  const { why, commands = [] } = refusal;
  const advice = adviceOf(refusal, commands);
  return new Failure(text('This cannot be repaired now: {0}', why), {
    next: advice && adviceWithCommands(advice, commands),
  });
}

export const strategiesOf = (planned: Planned): Strategy[] =>
  planned.kind === 'choose' ? planned.ways.map(({ name, label }) => ({ name, label })) : [];
