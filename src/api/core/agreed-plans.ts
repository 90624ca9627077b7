import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';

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
