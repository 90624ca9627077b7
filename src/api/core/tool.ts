import type { Application } from '../../core/application';
import { NEVER, type OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { render, type Text, type Translate, text } from '../../core/model/text';
import type { ResolveConflict } from '../../diagnosis/repair/plans/repair-plan';
import { openTopology } from '../../topologies/find-topologies';
import type { Question } from '../../topologies/proposal';
import { AgreedPlans } from './agreed-plans';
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
  /**
   * @param decide asks the user which of two values of a key to keep
   * @param translate names the actions that the result refers to
   * @returns the result for the assistant, in English
   */
  act(
    app: Application,
    input: object,
    operation: OperationContext,
    decide: ResolveConflict,
    translate?: Translate,
  ): Promise<string>;
}

/** What a tool's work gets from whoever calls it. */
interface ToolCall {
  readonly operation: OperationContext;
  readonly decide: ResolveConflict;
  readonly translate: Translate | undefined;
}

export function readingTool<Name extends ToolName>(
  name: Name,
  doing: (input: ToolInput<Name>) => Text,
  read: (app: Application, input: ToolInput<Name>, call: ToolCall) => Promise<string>,
): AssistantTool {
  return {
    doing: (input) => doing(parseInput(name, input)),
    act: async (app, input, operation, decide, translate) =>
      read(app, parseInput(name, input), { operation, decide, translate }),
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
    async act(app, given, operation, decide, translate) {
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
