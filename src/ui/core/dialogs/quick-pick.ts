import { type InputBoxOptions, type QuickPickItem, type QuickPickOptions, window } from 'vscode';
import { Cancelled } from '../../../core/model/failure';
import { onlyItem } from '../../../core/model/util/collections';
import { awaitAnswer } from './open-questions';

/**
 * Asks for one item, in a list that stays open when it loses the focus. When a list closes, VS Code returns the focus to the
 * dashboard a moment later, which would dismiss the next question of the same command.
 * @throws Cancelled
 */
export async function quickPick<T extends QuickPickItem>(
  items: readonly T[],
  options: QuickPickOptions,
): Promise<T> {
  const picked = await awaitAnswer(window.showQuickPick(items, { ...options, ignoreFocusOut: true }));
  if (!picked) throw new Cancelled();
  return picked;
}

/**
 * Asks for one or more items. If none is ticked, Enter takes the highlighted one, as in a list without check boxes.
 * @throws Cancelled
 */
export async function quickPickMany<T extends QuickPickItem>(
  items: readonly T[],
  { placeHolder, matchOnDescription = false }: QuickPickOptions,
): Promise<readonly T[]> {
  const input = window.createQuickPick<T>();
  input.canSelectMany = true;
  input.placeholder = placeHolder;
  input.matchOnDescription = matchOnDescription;
  input.ignoreFocusOut = true;
  input.items = items;
  const selection = new Promise<readonly T[]>((resolve, reject) => {
    input.onDidAccept(() => {
      const picked = input.selectedItems.length > 0 ? input.selectedItems : input.activeItems;
      if (picked.length > 0) resolve(picked);
    });
    input.onDidHide(() => reject(new Cancelled()));
    input.show();
  });
  return awaitAnswer(selection).finally(() => input.dispose());
}

/** Asks for a line of text, in a box that stays open for the same reason as {@link quickPick}. @throws Cancelled */
export async function inputBox(options: InputBoxOptions): Promise<string> {
  const input = await awaitAnswer(window.showInputBox({ ...options, ignoreFocusOut: true }));
  if (input === undefined) throw new Cancelled();
  return input;
}

/**
 * Like {@link quickPick}, but takes a single item without asking. The next step must then name the item, or be
 * harmless.
 */
export async function pickUnlessSingle<T extends QuickPickItem>(
  items: readonly T[],
  options: QuickPickOptions,
): Promise<T> {
  return onlyItem(items) ?? quickPick(items, options);
}

/**
 * Like {@link quickPick}, but usable before all items are known.
 * @param allItems replaces `initialItems` when it arrives; the highlighted item stays highlighted if it is among them
 * @throws Cancelled, and the error of `allItems` if the list is still open
 */
export async function quickPickWhileLoading<T extends QuickPickItem>(
  initialItems: readonly T[],
  allItems: Promise<readonly T[]>,
  { title, placeHolder, matchOnDetail = false }: QuickPickOptions,
): Promise<T> {
  const input = window.createQuickPick<T>();
  input.title = title;
  input.placeholder = placeHolder;
  input.matchOnDetail = matchOnDetail;
  input.ignoreFocusOut = true;
  input.items = initialItems;
  input.busy = true;
  const replaceItems = (items: readonly T[]) => {
    const { activeItems } = input;
    input.items = items;
    // Empty until VS Code has reported the highlighted item. Setting that would leave nothing for Enter to choose.
    if (activeItems.length > 0) input.activeItems = activeItems;
    input.busy = false;
  };
  const selection = new Promise<T>((resolve, reject) => {
    input.onDidAccept(() => input.selectedItems[0] && resolve(input.selectedItems[0]));
    input.onDidHide(() => reject(new Cancelled()));
    input.show();
    // VS Code ignores changes to an input that has been disposed.
    allItems.then(replaceItems, reject);
  });
  return awaitAnswer(selection).finally(() => input.dispose());
}
