import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { ServerCommandInfo } from '../console/command-list';
import type { PastedServerAlias } from './aliases';
import type { NodeNameByAlias, TutorialServer } from './match-servers';
import type { ParsedPaste } from './paste';

/** How far a run has come, and what the user has decided. */
export interface PasteProgress {
  /** The position of the first command after the latest pause. */
  readonly resumeIndex: number;
  /** The ids of commands and pauses. */
  readonly doneIds: ReadonlySet<string>;
  /** By command id: whether the user has ticked or unticked the command. */
  readonly isCheckedByCommandId: ReadonlyMap<string, boolean>;
  /** The node that was started at the latest pause. */
  readonly startedNodeName?: string | undefined;
}

export const INITIAL_PASTE_PROGRESS: PasteProgress = {
  resumeIndex: 0,
  doneIds: new Set(),
  isCheckedByCommandId: new Map(),
};

export interface PasteContext {
  readonly progress: PasteProgress;
  readonly topology: TopologySnapshot;
  /** The console's node, for commands that name none. */
  readonly consoleNode: NodeSnapshot;
  readonly commandList: readonly ServerCommandInfo[];
  readonly chosenNodeNames: NodeNameByAlias;
  readonly rememberedNodeNames: NodeNameByAlias;
}

/** A paste with its context, once its servers have been given their nodes. */
export interface MatchedPaste extends ParsedPaste, PasteContext {
  readonly servers: readonly TutorialServer[];
  serverOf(alias?: PastedServerAlias): TutorialServer | undefined;
  nodeOf(alias?: PastedServerAlias): NodeSnapshot | undefined;
}

export function toMatchedPaste(
  paste: ParsedPaste & PasteContext,
  servers: readonly TutorialServer[],
): MatchedPaste {
  const serverOf = (alias = '') => servers.find(({ aliases }) => aliases.includes(alias));
  return { ...paste, servers, serverOf, nodeOf: (alias) => serverOf(alias)?.node };
}
