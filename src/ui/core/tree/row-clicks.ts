import { commands, Disposable } from 'vscode';
import { getOrCreate } from '../../../core/model/util/collections';

let commandCount = 0;

/**
 * A command without arguments for each row that can be clicked. VS Code forgets the arguments of a row's command as soon
 * as the row changes, and a click before it is drawn again fails with "Actual command not found". For the same reason, a
 * command outlives its row, which may still be on the screen.
 */
export class RowClickCommands implements Disposable {
  readonly #commandsByRowId = new Map<string, { readonly id: string; readonly registration: Disposable }>();

  constructor(private readonly onClick: (rowId: string) => unknown) {}

  /** The id of a row's command. The underscore hides it from lists of commands. */
  commandIdOf(rowId: string): string {
    return getOrCreate(this.#commandsByRowId, rowId, () => {
      const id = `_redisTopologyLab.clickRow.${++commandCount}`;
      return { id, registration: commands.registerCommand(id, () => this.onClick(rowId)) };
    }).id;
  }

  dispose(): void {
    Disposable.from(...[...this.#commandsByRowId.values()].map(({ registration }) => registration)).dispose();
    this.#commandsByRowId.clear();
  }
}
