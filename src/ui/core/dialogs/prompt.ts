import * as vscode from 'vscode';
import { Cancelled } from '../../../core/model/failure';
import type { Text } from '../../../core/model/text';
import { localize } from '../localize';

/** Delay before input is validated, ms: long enough that typing a word queries the engine only once. */
const VALIDATION_DELAY_MS = 150;

/**
 * The input that was answered last. It stays open until the next one has replaced it, or the questions are over. If it
 * closed first, VS Code would return the focus to the dashboard, partly by a message (webviewElement.ts, _doFocus) that
 * can arrive after the next input has opened, and takes the keyboard from it.
 */
let lastAnsweredInput: vscode.Disposable | undefined;

function closeLastAnsweredInput(): void {
  lastAnsweredInput?.dispose();
  lastAnsweredInput = undefined;
}

/** How many sequences are asking, one within another. */
let nestingDepth = 0;

async function runPromptSequence<T>(askQuestions: () => Promise<T>): Promise<T> {
  nestingDepth++;
  try {
    return await askQuestions();
  } finally {
    if (--nestingDepth === 0) closeLastAnsweredInput();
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
    private readonly position?: { readonly step: number; readonly total: number },
  ) {}

  pick<T>({ placeholder, items, isActive, isSummary = false }: PickOptions<T>): Promise<T | undefined> {
    const input = vscode.window.createQuickPick<PromptChoice<T>>();
    input.placeholder = placeholder;
    input.matchOnDescription = true;
    return this.#show(input, (accept, fail) => {
      const setItems = (choices: readonly PromptChoice<T>[]) => {
        input.items = isSummary ? choices.map((item) => ({ ...item, alwaysShow: true })) : choices;
        const active = input.items.find((item) => isActive?.(item.value));
        if (active) input.activeItems = [active];
        input.busy = false;
      };
      input.busy = true;
      if (items instanceof Promise) items.then(setItems).catch(fail);
      else setItems(items);
      return input.onDidAccept(() => {
        const [chosen] = input.selectedItems;
        if (!chosen) return;
        const isStrayText = !chosen.label.toLowerCase().includes(input.value.trim().toLowerCase());
        // Clearing the text shows the placeholder again, which says what Enter does.
        if (isSummary && chosen === input.items[0] && isStrayText) input.value = '';
        else accept(chosen.value);
      });
    });
  }

  inputText({
    prompt,
    value,
    placeholder,
    isPassword: masked = false,
    validate,
    signal,
  }: TextInputOptions): Promise<string | undefined> {
    const input = vscode.window.createInputBox();
    input.prompt = prompt;
    input.value = value;
    input.placeholder = placeholder;
    input.password = masked;
    return this.#show(input, (accept, fail) => {
      let timer: NodeJS.Timeout | undefined;
      let latestValidationId = 0;
      /** @returns the value, if it can be accepted */
      const validateInput = async (): Promise<string | undefined> => {
        const validationId = ++latestValidationId;
        input.busy = true;
        const validatedValue = input.value;
        const problem = await validate(validatedValue);
        // Only the latest validation counts: the value has changed since the earlier ones began.
        if (validationId !== latestValidationId) return undefined;
        input.busy = false;
        input.validationMessage = problem;
        return problem?.severity === vscode.InputBoxValidationSeverity.Error ? undefined : validatedValue;
      };
      const scheduleValidation = () => {
        clearTimeout(timer);
        timer = setTimeout(() => validateInput().catch(fail), VALIDATION_DELAY_MS);
      };
      const onAccept = async () => {
        clearTimeout(timer);
        const validValue = await validateInput();
        if (validValue !== undefined) accept(validValue);
      };
      // An empty input is not an error until the user has typed something.
      if (value !== '') validateInput().catch(fail);
      const hideInput = () => input.hide();
      signal?.addEventListener('abort', hideInput);
      return vscode.Disposable.from(
        new vscode.Disposable(() => signal?.removeEventListener('abort', hideInput)),
        input.onDidChangeValue(scheduleValidation),
        input.onDidAccept(() => onAccept().catch(fail)),
        new vscode.Disposable(() => clearTimeout(timer)),
      );
    });
  }

  #show<T>(
    input: vscode.QuickPick<vscode.QuickPickItem> | vscode.InputBox,
    addListeners: (accept: (value: T) => void, fail: (error: unknown) => void) => vscode.Disposable,
  ): Promise<T | undefined> {
    input.title = this.title;
    const { position } = this;
    if (position && position.total > 1) {
      input.step = position.step;
      input.totalSteps = position.total;
    }
    input.ignoreFocusOut = true;
    input.buttons = this.canGoBack ? [vscode.QuickInputButtons.Back] : [];
    const disposables: vscode.Disposable[] = [];
    return new Promise<T | undefined>((accept, fail) => {
      const goBack = () => accept(undefined);
      disposables.push(
        addListeners(accept, fail),
        input.onDidTriggerButton(goBack),
        // Also fires when another input replaces this one; VS Code does not say why an input was hidden.
        input.onDidHide(() => (position ? fail(new Cancelled()) : goBack())),
      );
      input.show();
      closeLastAnsweredInput();
    }).finally(() => {
      vscode.Disposable.from(...disposables).dispose();
      closeLastAnsweredInput();
      lastAnsweredInput = input;
    });
  }
}

/**
 * One step: asks a question and returns the updated state, or undefined to go back. State that it has passed to
 * `saveState` before is not lost.
 */
export type PromptStep<S> = (
  prompt: Prompt,
  currentState: S,
  saveState: (currentState: S) => void,
) => Promise<S | undefined>;

/** How a sequence is presented. A nested one has no step numbers, and its first step also has a back button. */
interface PromptSequenceOptions {
  readonly title: string;
  readonly isNested?: boolean;
  /** Index of the first step to ask, if those before it are already answered. */
  readonly firstStep?: number;
}

/**
 * Asks the steps in order. Going back returns to the previous step, which shows its previous answer.
 * @returns undefined if the user went back from the first step
 */
export function runPromptSteps<S>(
  options: PromptSequenceOptions,
  steps: readonly PromptStep<S>[],
  initialState: S,
): Promise<S | undefined> {
  const { title, isNested = false, firstStep = 0 } = options;
  let currentState = initialState;
  const saveState = (state: S) => {
    currentState = state;
  };
  return runPromptSequence(async () => {
    for (let index = firstStep, step = steps[index]; step; step = steps[index]) {
      const position = isNested ? undefined : { step: index + 1, total: steps.length };
      const nextState = await step(
        new Prompt(title, isNested || index > 0, position),
        currentState,
        saveState,
      );
      if (nextState !== undefined) {
        currentState = nextState;
        index++;
      } else if (index === 0) return undefined;
      else index--;
    }
    return currentState;
  });
}

/** Asks for one line, alone or within a sequence. @returns undefined if the user went back */
export const promptForText = (title: string, options: TextInputOptions): Promise<string | undefined> =>
  runPromptSequence(() => new Prompt(title, nestingDepth > 1).inputText(options));

export interface PromptChoice<T> extends vscode.QuickPickItem {
  readonly value: T;
}

interface PickOptions<T> {
  readonly placeholder: string;
  /** If this is a promise, the input shows that it is busy until it resolves. */
  readonly items: Promise<readonly PromptChoice<T>[]> | readonly PromptChoice<T>[];
  /** Selects the item that is initially active. */
  readonly isActive?: (value: T) => boolean;
  /**
   * Whether the first item carries out what the others describe. The box above them looks like a place for a name, so
   * text that is typed there neither hides them, nor lets Enter take the first item unless its label has that text.
   */
  readonly isSummary?: boolean;
}

interface TextInputOptions {
  readonly prompt: string;
  readonly value: string;
  readonly placeholder?: string;
  readonly isPassword?: boolean;
  /** Closes the input, as Escape would. */
  readonly signal?: AbortSignal;
  /** A message of severity Error blocks the value; others only inform. */
  readonly validate: (value: string) => Promise<ValidationMessage> | ValidationMessage;
}

export type ValidationMessage = vscode.InputBoxValidationMessage | undefined;

/** An error for an input box: the value cannot be accepted. */
export function validationError(message: Text | undefined): ValidationMessage {
  return message && { message: localize(message), severity: vscode.InputBoxValidationSeverity.Error };
}

/** A warning for an input box: the value is allowed but unwise. */
export function validationWarning(message: Text | undefined): ValidationMessage {
  return message && { message: localize(message), severity: vscode.InputBoxValidationSeverity.Warning };
}

/** Parses a whole number, ignoring surrounding spaces; undefined if it is not one. */
export function parseWholeNumberInput(input: string): number | undefined {
  const digits = input.trim();
  return /^\d{1,9}$/.test(digits) ? Number(digits) : undefined;
}
