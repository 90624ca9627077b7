import type { Application } from '../../core/application';
import { Failure } from '../../core/model/failure';
import { NEVER, type OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { render, type Text, type Translate, text } from '../../core/model/text';
import type { ResolveConflict } from '../../diagnosis/repair/plans/repair-plan';
import { openTopology } from '../../topologies/find-topologies';
import type { Question } from '../../topologies/proposal';
import { parseInput, readInput, type ToolInput, type ToolName } from './tool-inputs';

/** A tool for assistants. Every method validates the input. Errors are Failures, as for users. */
export interface AssistantTool {
  /** Shown while the tool runs. */
  doing(input: object): Text;
  /**
   * Asked before anything is changed; tools without it only read. Returns undefined if there is nothing to do, and
   * `act` then explains why.
   */
  confirm?(app: Application, input: object): Promise<Question | undefined>;
  /** Whether `confirm` has returned a plan for this input that has not been carried out. */
  hasPlan?(input: object): boolean;
  /** @returns the result for the assistant, in English */
  act(app: Application, input: object, call: ToolCall): Promise<string>;
}

/** What a tool's work gets from whoever calls it. */
export interface ToolCall {
  readonly operation: OperationContext;
  /** Asks the user which of two values of a key to keep. */
  readonly decide: ResolveConflict;
  /** Names the actions that the result refers to. */
  readonly translate?: Translate | undefined;
}

export function readingTool<Name extends ToolName>(
  name: Name,
  doing: (input: ToolInput<Name>) => Text,
  read: (app: Application, input: ToolInput<Name>, call: ToolCall) => Promise<string>,
): AssistantTool {
  return {
    doing: (input) => doing(parseInput(name, input)),
    act: async (app, input, call) => read(app, parseInput(name, input), call),
  };
}

interface ToolPlan {
  readonly question: Question | undefined;
  /** @returns the lines of the result */
  run(call: ToolCall): Promise<readonly (Text | string)[]>;
}

/**
 * A tool that does what it showed for confirmation, and nothing else.
 * @param plan its `open` finds a topology, and adds to the question which interrupted drills that has undone
 */
export function changingTool<Name extends ToolName>(
  name: Name,
  doing: (input: ToolInput<Name>) => Text,
  plan: (
    app: Application,
    input: ToolInput<Name>,
    open: (topology: string) => Promise<TopologySnapshot>,
  ) => Promise<ToolPlan>,
): AssistantTool {
  const plans = new AgreedPlans<ToolPlan>();
  return {
    doing: (input) => doing(parseInput(name, input)),
    hasPlan: (input) => plans.has(parseInput(name, input)),
    async confirm(app, given) {
      const { input, notes: unknown } = readInput(name, given);
      const notes = [...unknown];
      if (acceptsLoss(input)) notes.push(text('This operation continues even if it loses data.'));
      const planned = await plan(app, input, (topology) =>
        openTopology(app, topology, { signal: NEVER, step() {} }, (note) => notes.push(note)),
      );
      plans.keep(input, planned);
      const { question } = planned;
      return question && { ...question, remarks: [...notes, ...question.remarks] };
    },
    async act(app, given, { operation, decide, translate }) {
      const { input, notes } = readInput(name, given);
      const remarks: Text[] = [];
      const own = {
        ...operation,
        acceptLoss: acceptsLoss(input),
        onRemark: (what: Text) => void remarks.push(what),
      };
      const done = await plans
        .take(input)
        .run({ operation: own, decide, translate })
        .catch((error: unknown) => {
          for (const what of remarks) app.notify(what);
          throw error;
        });
      const lines = [...done, ...remarks, ...notes];
      return lines.map((line) => (typeof line === 'string' ? line : render(line, translate))).join('\n');
    },
  };
}

const acceptsLoss = (input: object): boolean => 'acceptLoss' in input && input.acceptLoss === true;

/** The most plans kept. Questions that the user declined or left open would otherwise accumulate. */
const MAX_PLANS = 16;

/** Identifies a tool's input, whose fields an assistant may give in another order when it repeats the call. */
const inputKey = (input: object): string => JSON.stringify(Object.entries(input).sort());

/**
 * Plans shown to the user, kept until they are carried out, so that the tool does what was agreed to and not what it
 * would plan a minute later. The tool's input, which is the same for the confirmation and the call, identifies the
 * plan.
 */
export class AgreedPlans<Plan> {
  readonly #shown = new Map<string, Plan>();

  keep(input: object, plan: Plan): void {
    const key = inputKey(input);
    this.#shown.delete(key);
    this.#shown.set(key, plan);
    const [oldest] = this.#shown.keys();
    if (this.#shown.size > MAX_PLANS && oldest !== undefined) this.#shown.delete(oldest);
  }

  has(input: object): boolean {
    return this.#shown.has(inputKey(input));
  }

  /** Removes and returns the plan. @throws Failure if none was shown for this input */
  take(input: object): Plan {
    const key = inputKey(input);
    const plan = this.#shown.get(key);
    if (plan === undefined)
      throw new Failure(text('The plan that was confirmed is no longer available'), {
        next: text('Nothing was changed. Call the tool again to get a new plan.'),
      });
    this.#shown.delete(key);
    return plan;
  }
}
