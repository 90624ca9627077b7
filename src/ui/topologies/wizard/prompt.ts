import * as vscode from 'vscode';
import { Cancelled } from '../../../core/model/failure';
import type { Text } from '../../../core/model/text';
import { localize } from '../../core/localize';

/** Delay before input is validated, ms: long enough that typing a word queries the engine only once. */
const TYPING_PAUSE_MS = 150;

/**
 * The input that was answered last. It stays open until the next one has replaced it, or the questions are over. If it
 * closed first, VS Code would return the focus to the dashboard, partly by a message (webviewElement.ts, _doFocus) that
 * can arrive after the next input has opened, and takes the keyboard from it.
 */
let answered: vscode.Disposable | undefined;

function closeAnswered(): void {
  answered?.dispose();
  answered = undefined;
}

/** How many sequences are asking, one within another. */
let depth = 0;

async function asking<T>(questions: () => Promise<T>): Promise<T> {
  depth++;
  try {
    return await questions();
  } finally {
    if (--depth === 0) closeAnswered();
  }
}

/**
 * Asks one question of a sequence, like VS Code's own multi-step inputs: the title shows step n/m, a button goes back
 * (undefined instead of an answer), Escape cancels ({@link Cancelled}). In a nested sequence, Escape only goes back:
 * leaving one option should not discard everything. The input stays open when it loses focus, so that nothing typed is
 * lost.
 */
class Prompt {
  constructor(
    readonly title: string,
    private readonly canGoBack: boolean,
    private readonly number?: { readonly step: number; readonly total: number },
  ) {}

  pick<T>({ placeholder, items, isActive }: Pick<T>): Promise<T | undefined> {
    const input = vscode.window.createQuickPick<Choice<T>>();
    input.placeholder = placeholder;
    input.matchOnDescription = true;
    return this.#show(input, (accept, fail) => {
      const fill = (found: readonly Choice<T>[]) => {
        input.items = found;
        const active = found.find((item) => isActive?.(item.value));
        if (active) input.activeItems = [active];
        input.busy = false;
      };
      input.busy = true;
      if (items instanceof Promise) items.then(fill).catch(fail);
      else fill(items);
      return input.onDidAccept(() => {
        const [chosen] = input.selectedItems;
        if (chosen) accept(chosen.value);
      });
    });
  }

  line({ prompt, value, placeholder, masked = false, validate, until }: Entry): Promise<string | undefined> {
    const input = vscode.window.createInputBox();
    input.prompt = prompt;
    input.value = value;
    input.placeholder = placeholder;
    input.password = masked;
    return this.#show(input, (accept, fail) => {
      let timer: NodeJS.Timeout | undefined;
      let latest = 0;
      /** @returns the value, if it can be accepted */
      const check = async (): Promise<string | undefined> => {
        const mine = ++latest;
        input.busy = true;
        const checked = input.value;
        const problem = await validate(checked);
        // Only the latest validation counts: the value has changed since the earlier ones began.
        if (mine !== latest) return undefined;
        input.busy = false;
        input.validationMessage = problem;
        return problem?.severity === vscode.InputBoxValidationSeverity.Error ? undefined : checked;
      };
      const later = () => {
        clearTimeout(timer);
        timer = setTimeout(() => check().catch(fail), TYPING_PAUSE_MS);
      };
      const enter = async () => {
        clearTimeout(timer);
        const allowed = await check();
        if (allowed !== undefined) accept(allowed);
      };
      // An empty input is not an error until the user has typed something.
      if (value !== '') check().catch(fail);
      const withdraw = () => input.hide();
      until?.addEventListener('abort', withdraw);
      return vscode.Disposable.from(
        new vscode.Disposable(() => until?.removeEventListener('abort', withdraw)),
        input.onDidChangeValue(later),
        input.onDidAccept(() => enter().catch(fail)),
        new vscode.Disposable(() => clearTimeout(timer)),
      );
    });
  }

  #show<T>(
    input: vscode.QuickPick<vscode.QuickPickItem> | vscode.InputBox,
    wire: (accept: (value: T) => void, fail: (error: unknown) => void) => vscode.Disposable,
  ): Promise<T | undefined> {
    input.title = this.title;
    const { number } = this;
    if (number && number.total > 1) {
      input.step = number.step;
      input.totalSteps = number.total;
    }
    input.ignoreFocusOut = true;
    input.buttons = this.canGoBack ? [vscode.QuickInputButtons.Back] : [];
    const parts: vscode.Disposable[] = [];
    return new Promise<T | undefined>((accept, fail) => {
      const goBack = () => accept(undefined);
      parts.push(
        wire(accept, fail),
        input.onDidTriggerButton(goBack),
        // Also fires when another input replaces this one; VS Code does not say why an input was hidden.
        input.onDidHide(() => (number ? fail(new Cancelled()) : goBack())),
      );
      input.show();
      closeAnswered();
    }).finally(() => {
      vscode.Disposable.from(...parts).dispose();
      closeAnswered();
      answered = input;
    });
  }
}

/**
 * One step: asks a question and returns the updated state, or undefined to go back; state that it passed to `keep`
 * before is not lost.
 */
export type Step<S> = (ask: Prompt, known: S, keep: (known: S) => void) => Promise<S | undefined>;

/**
 * How a sequence is presented. A nested one (`within`) has no step numbers, and its first step also has a back button.
 */
interface Sequence {
  readonly title: string;
  readonly within?: boolean;
  /** Index of the first step to ask, if those before it are already answered. */
  readonly first?: number;
}

/**
 * Asks the steps in order. Going back returns to the previous step, which shows its previous answer.
 * @returns undefined if the user went back from the first step
 */
export function askInTurn<S>(
  sequence: Sequence,
  steps: readonly Step<S>[],
  start: S,
): Promise<S | undefined> {
  const { title, within = false, first = 0 } = sequence;
  let known = start;
  const keep = (state: S) => {
    known = state;
  };
  return asking(async () => {
    for (let at = first, step = steps[at]; step; step = steps[at]) {
      const number = within ? undefined : { step: at + 1, total: steps.length };
      const next = await step(new Prompt(title, within || at > 0, number), known, keep);
      if (next !== undefined) {
        known = next;
        at++;
      } else if (at === 0) return undefined;
      else at--;
    }
    return known;
  });
}

/** Asks for one line, alone or within a sequence. @returns undefined if the user went back */
export const askLine = (title: string, entry: Entry): Promise<string | undefined> =>
  asking(() => new Prompt(title, depth > 1).line(entry));

export interface Choice<T> extends vscode.QuickPickItem {
  readonly value: T;
}

interface Pick<T> {
  readonly placeholder: string;
  /** If this is a promise, the input shows that it is busy until it resolves. */
  readonly items: Promise<readonly Choice<T>[]> | readonly Choice<T>[];
  /** Selects the item that is initially active. */
  readonly isActive?: (value: T) => boolean;
}

interface Entry {
  readonly prompt: string;
  readonly value: string;
  readonly placeholder?: string;
  readonly masked?: boolean;
  /** Closes the input, as Escape would. */
  readonly until?: AbortSignal;
  /** A message of severity Error blocks the value; others only inform. */
  readonly validate: (value: string) => Promise<Remark> | Remark;
}

export type Remark = vscode.InputBoxValidationMessage | undefined;

/** An error for an input box: the value cannot be accepted. */
export function forbid(what: Text | undefined): Remark {
  return what && { message: localize(what), severity: vscode.InputBoxValidationSeverity.Error };
}

/** A warning for an input box: the value is allowed but unwise. */
export function warn(what: Text | undefined): Remark {
  return what && { message: localize(what), severity: vscode.InputBoxValidationSeverity.Warning };
}

/** Parses a whole number, ignoring surrounding spaces; undefined if it is not one. */
export function wholeNumber(typed: string): number | undefined {
  const digits = typed.trim();
  return /^\d{1,9}$/.test(digits) ? Number(digits) : undefined;
}
