import { type QuickPickItem, type QuickPickOptions, window } from 'vscode';
import { Cancelled } from '../../domain/failure';

/**
 * Asks for one item, in a list that stays open when it loses the focus. When a list closes, VS Code returns the focus to the
 * dashboard a moment later, which would dismiss the next question of the same command.
 * @throws Cancelled
 */
export async function quickPick<T extends QuickPickItem>(
  items: readonly T[],
  options: QuickPickOptions,
): Promise<T> {
  const picked = await window.showQuickPick(items, { ...options, ignoreFocusOut: true });
  if (!picked) throw new Cancelled();
  return picked;
}
