import type { NodeSnapshot } from '../../core/model/snapshot';
import type { PlannedPasteCommand } from './plan-paste';

/** A line to send, and the planned command that it belongs to. */
export interface PasteLineToSend {
  readonly command: PlannedPasteCommand;
  readonly node: NodeSnapshot;
  readonly line: string;
}

/**
 * Returns the lines to send for the commands that the user has confirmed, with a SELECT wherever the tutorial is in
 * another database.
 * @param promptSuffixByNode what redis-cli adds to its prompt, such as `[2]`, by node name
 */
export function pasteLinesToSend(
  commands: readonly PlannedPasteCommand[],
  promptSuffixByNode: Readonly<Record<string, string>>,
): PasteLineToSend[] {
  const databaseByNode = new Map<string, number>();
  const commandNodePairs = commands.flatMap((command) => command.nodes.map((node) => ({ command, node })));
  return commandNodePairs.flatMap(({ command, node }) => {
    const { line, database } = command;
    const currentDatabase =
      databaseByNode.get(node.name) ?? Number(/\d+/.exec(promptSuffixByNode[node.name] ?? '')?.[0] ?? 0);
    const selectedByLine = /^select +(\d+)$/i.exec(line)?.[1];
    databaseByNode.set(node.name, Number(selectedByLine ?? database ?? currentDatabase));
    const needsSelect =
      selectedByLine === undefined && database !== undefined && database !== currentDatabase;
    const lines = needsSelect ? [`SELECT ${database}`, line] : [line];
    return lines.map((one) => ({ command, node, line: one }));
  });
}
