import type { Application } from '../../core/application';
import { Failure } from '../../core/model/failure';
import { NEVER_ABORTED, type OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { render, type Text, type Translate, text } from '../../core/model/text';
import type { KeyConflictResolver } from '../../diagnosis/repair-plans/repair-plan';
import { undoInterruptedChangesAndReadTopology } from '../../topologies/find-topologies';
import type { Confirmation } from '../../topologies/proposal';
import { parseToolInput, parseToolInputWithNotes, type ToolInput, type ToolName } from './tool-inputs';

/** A tool for assistants. Every method validates the input. Errors are Failures, as for users. */
export interface AssistantTool {
  /** Shown while the tool runs. */
  progressMessage(input: object): Text;
  /**
   * Returns the question to ask before anything is changed; tools without this method only read. Returns undefined if
   * there is nothing to do, and `invoke` then explains why.
   */
  confirm?(app: Application, input: object): Promise<Confirmation | undefined>;
  /** Whether `confirm` has returned a plan for this input that has not been carried out. */
  hasPendingPlan?(input: object): boolean;
  /** @returns the result for the assistant, in English */
  invoke(app: Application, input: object, call: ToolCallContext): Promise<string>;
}

/** The context that a tool gets from its caller. */
export interface ToolCallContext {
  readonly operation: OperationContext;
  /** Asks the user which of two values of a key to keep. */
  readonly resolveKeyConflict: KeyConflictResolver;
  /** Names the actions that the result refers to. */
  readonly translate?: Translate | undefined;
}

export function defineReadOnlyTool<Name extends ToolName>(
  name: Name,
  progressMessage: (input: ToolInput<Name>) => Text,
  read: (app: Application, input: ToolInput<Name>, call: ToolCallContext) => Promise<string>,
): AssistantTool {
  return {
    progressMessage: (input) => progressMessage(parseToolInput(name, input)),
    invoke: async (app, input, call) => read(app, parseToolInput(name, input), call),
  };
}

interface ToolPlan {
  readonly confirmation: Confirmation | undefined;
  /** @returns the lines of the result */
  run(call: ToolCallContext): Promise<readonly (Text | string)[]>;
}

/**
 * Defines a tool that does what it showed for confirmation, and nothing else.
 * @param createPlan its `openToolTopology` finds a topology, and adds a remark to the confirmation for each interrupted
 * drill that opening has undone
 */
export function defineToolWithConfirmation<Name extends ToolName>(
  name: Name,
  progressMessage: (input: ToolInput<Name>) => Text,
  createPlan: (
    app: Application,
    input: ToolInput<Name>,
    openToolTopology: (topology: string) => Promise<TopologySnapshot>,
  ) => Promise<ToolPlan>,
): AssistantTool {
  const plans = new PendingToolPlans<ToolPlan>();
  return {
    progressMessage: (input) => progressMessage(parseToolInput(name, input)),
    hasPendingPlan: (input) => plans.has(parseToolInput(name, input)),
    async confirm(app, rawInput) {
      const { input, notes: inputNotes } = parseToolInputWithNotes(name, rawInput);
      const notes = [...inputNotes];
      if (acceptsLoss(input)) notes.push(text('This operation continues even if it loses data.'));
      const toolPlan = await createPlan(app, input, (topology) =>
        undoInterruptedChangesAndReadTopology(
          app,
          topology,
          { signal: NEVER_ABORTED, reportStep() {} },
          (note) => notes.push(note),
        ),
      );
      plans.store(input, toolPlan);
      const { confirmation: question } = toolPlan;
      return question && { ...question, remarks: [...notes, ...question.remarks] };
    },
    async invoke(app, rawInput, { operation, resolveKeyConflict, translate }) {
      const { input, notes } = parseToolInputWithNotes(name, rawInput);
      const remarks: Text[] = [];
      const toolOperation = {
        ...operation,
        acceptLoss: acceptsLoss(input),
        onRemark: (remark: Text) => void remarks.push(remark),
      };
      const resultLines = await plans
        .take(input)
        .run({ operation: toolOperation, resolveKeyConflict, translate })
        .catch((error: unknown) => {
          for (const remark of remarks) app.notify(remark);
          throw error;
        });
      const lines = [...resultLines, ...remarks, ...notes];
      return lines.map((line) => (typeof line === 'string' ? line : render(line, translate))).join('\n');
    },
  };
}

const acceptsLoss = (input: object): boolean => 'acceptLoss' in input && input.acceptLoss === true;

/** The most plans kept. Questions that the user declined or left open would otherwise accumulate. */
const MAX_PENDING_PLANS = 16;

/** Identifies a tool's input, whose fields an assistant may give in another order when it repeats the call. */
const inputKey = (input: object): string => JSON.stringify(Object.entries(input).sort());

/**
 * Plans shown to the user, kept until they are carried out, so that the tool does what was agreed to and not what it
 * would plan a minute later. The tool's input, which is the same for the confirmation and the call, identifies the
 * plan.
 */
export class PendingToolPlans<Plan> {
  readonly #plansByInput = new Map<string, Plan>();

  store(input: object, plan: Plan): void {
    const key = inputKey(input);
    this.#plansByInput.delete(key);
    this.#plansByInput.set(key, plan);
    const [oldest] = this.#plansByInput.keys();
    if (this.#plansByInput.size > MAX_PENDING_PLANS && oldest !== undefined)
      this.#plansByInput.delete(oldest);
  }

  has(input: object): boolean {
    return this.#plansByInput.has(inputKey(input));
  }

  /** Removes and returns the plan. @throws Failure if none was shown for this input */
  take(input: object): Plan {
    const key = inputKey(input);
    const plan = this.#plansByInput.get(key);
    if (plan === undefined)
      throw new Failure(text('The plan that was confirmed is no longer available'), {
        next: text('Nothing was changed. Call the tool again to get a new plan.'),
      });
    this.#plansByInput.delete(key);
    return plan;
  }
}
