import {
  formatServerAlias,
  isPlaceholderAlias,
  isPlaceholderForUnnamedServer,
  type PastedServerAlias,
} from '../../src/learn/paste/aliases';
import type { TutorialRole } from '../../src/learn/paste/headings';
import type { NodeNameByAlias, TutorialServer } from '../../src/learn/paste/match-servers';
import type { ParsedPaste, SkippedPasteLine } from '../../src/learn/paste/paste';
import {
  INITIAL_PASTE_PROGRESS,
  type PasteContext,
  type PasteProgress,
} from '../../src/learn/paste/paste-context';
import { mayNotBeCommand } from '../../src/learn/paste/pasted-command';
import { type PastePause, pastePauseId } from '../../src/learn/paste/pauses';
import { type PastePlan, type PlannedPasteCommand, planPaste } from '../../src/learn/paste/plan-paste';
import { parsePastedText } from '../../src/learn/paste/read-paste';
import { memoizeLast } from '../rendering/memo';

export interface PastedTextContext
  extends Omit<PasteContext, 'chosenNodeNames' | 'commandList' | 'progress'> {
  /** Undefined while it is being fetched. */
  readonly list: PasteContext['commandList'] | undefined;
}

export interface PasteReview extends PastePlan {
  readonly skippedLines: readonly SkippedPasteLine[];
  /** The commands that would run now. */
  readonly tickedCommands: readonly PlannedPasteCommand[];
  /** The commands after the pause. */
  readonly commandsAfterPause: readonly PlannedPasteCommand[];
  readonly parsedPaste: ParsedPaste;
}

/**
 * Pasted text, and what the user has decided about it. It is parsed here so that its preview updates at once. The extension
 * receives single lines, and treats them like typed ones.
 */
export class PastedText {
  /** The first list stays: with another, other lines might count as commands, and their ids would shift. */
  private commandList: PasteContext['commandList'] | undefined;
  private chosenNodes: NodeNameByAlias = {};
  private progress = INITIAL_PASTE_PROGRESS;
  private readonly parseMemoized = memoizeLast(parsePastedText);
  private readonly planMemoized = memoizeLast(
    (
      paste: ParsedPaste,
      chosenNodes: NodeNameByAlias,
      progress: PasteProgress,
      topology: PastedTextContext['topology'],
      currentNode: PastedTextContext['consoleNode'],
      commandList: PasteContext['commandList'],
      rememberedNodes: NodeNameByAlias,
    ) =>
      planPaste(paste, {
        topology,
        consoleNode: currentNode,
        commandList,
        chosenNodeNames: chosenNodes,
        rememberedNodeNames: rememberedNodes,
        progress,
      }),
  );

  constructor(public source: string) {}

  /** Undefined until the server's commands are known, without which prose cannot be told from them. */
  buildReview({
    topology,
    consoleNode,
    rememberedNodeNames: remembered,
    ...rest
  }: PastedTextContext): PasteReview | undefined {
    // While the nodes are starting, none has a list.
    if (!this.commandList || (this.commandList.length === 0 && this.progress === INITIAL_PASTE_PROGRESS))
      this.commandList = rest.list;
    const { commandList } = this;
    if (!commandList) return undefined;
    const paste = this.parseMemoized(this.source, commandList);
    const plan = this.planMemoized(
      paste,
      this.chosenNodes,
      this.progress,
      topology,
      consoleNode,
      commandList,
      remembered,
    );
    const { nextPause: pause } = plan;
    const commandsAfterPause = plan.commands.filter(
      ({ commandIndex: at }) => pause && at >= pause.nextCommandIndex,
    );
    const commands = plan.commands.slice(0, plan.commands.length - commandsAfterPause.length);
    const ticked = commands.filter(({ isChecked }) => isChecked);
    return {
      ...plan,
      commands,
      tickedCommands: ticked,
      commandsAfterPause,
      parsedPaste: paste,
      skippedLines: paste.skippedLines,
    };
  }

  setTicked(id: string, isTicked: boolean): void {
    this.progress = {
      ...this.progress,
      isCheckedByCommandId: new Map(this.progress.isCheckedByCommandId).set(id, isTicked),
    };
  }

  assignNode(aliases: readonly PastedServerAlias[], nodeName: string): void {
    this.chosenNodes = {
      ...this.chosenNodes,
      ...Object.fromEntries(aliases.map((alias) => [alias, nodeName])),
    };
  }

  markDone(ids: readonly string[]): void {
    this.progress = { ...this.progress, doneIds: new Set([...this.progress.doneIds, ...ids]) };
  }

  markPausePassed({
    id,
    nextCommandIndex: before,
    action,
    node,
    isRoleMismatch: isMismatch,
  }: PastePause): void {
    if (isMismatch) this.setTicked(`${before}.0`, false);
    this.markDone([id]);
    const startedNode = action === 'start' || action === 'restart' ? node?.name : undefined;
    this.progress = { ...this.progress, resumeIndex: before, startedNodeName: startedNode };
  }

  /** Makes sure that nothing that is left runs or pauses, unless the user ticks it again. */
  skipRemaining({ commands, commandsAfterPause, parsedPaste: paste }: PasteReview): void {
    this.markDone(paste.lifecycleSteps.map((_, i) => pastePauseId(i)));
    const ticks = new Map([...commands, ...commandsAfterPause].map(({ id }) => [id, false]));
    this.progress = { ...this.progress, isCheckedByCommandId: ticks };
  }

  /** The remaining commands, as text that can be pasted again. @param runningIds the commands to leave out */
  remainingText(
    { tickedCommands, commandsAfterPause, nextPause: pause, parsedPaste: paste }: PasteReview,
    runningIds: ReadonlySet<string>,
  ): string {
    const pauses = paste.lifecycleSteps.flatMap(({ action, nextCommandIndex: before }, i) => {
      if (this.progress.doneIds.has(pastePauseId(i)) || action === 'wait') return [];
      const name = pause?.id === pastePauseId(i) ? pause.node?.name : undefined;
      return { at: before, lines: [`docker ${action} ${name ?? 'SERVER'}`] };
    });
    const formatPrompt = (name: string, database: number | undefined): string =>
      `${name}${database === undefined ? '' : `[${database}]`}> `;
    const beforePauseLines = tickedCommands
      .filter(({ id }) => !runningIds.has(id))
      .map(({ commandIndex: at, nodes, database, line }) => ({
        at,
        lines: nodes.map(({ name }) => formatPrompt(name, database) + line),
      }));
    const afterPauseLines = commandsAfterPause
      .filter(
        ({ isChecked, commandIndex: at }) =>
          isChecked || (paste.commands[at]?.sourceForm !== 'config' && !paste.commands[at]?.uncertainty),
      )
      .map(({ commandIndex: at, nodes, database, line }) => {
        const { server = '', roleInReply, args = [] } = paste.commands[at] ?? {};
        const reply = roleInReply ? [sampleReplyForRole(roleInReply, args)] : [];
        // A call that cannot be read is asked about again.
        const lines =
          isPlaceholderAlias(server) || nodes.length === 0
            ? [
                `redis-cli -h $SERVER # ${formatServerAlias(server)}`,
                formatPrompt('redis', database) + line,
                ...reply,
              ]
            : nodes.flatMap(({ name }) => [formatPrompt(name, database) + line, ...reply]);
        return { at, lines };
      });
    return [...pauses, ...beforePauseLines, ...afterPauseLines]
      .sort((a, b) => a.at - b.at)
      .flatMap(({ lines }) => lines)
      .join('\n');
  }
}

/**
 * The servers whose nodes the user is asked for, or has chosen. No node is right for a server that this topology lacks, so
 * its question waits until the user ticks one of its commands. So does that for a line that may be no command.
 */
export const serversToAskAbout = ({
  mentionedServers,
  commands,
  parsedPaste: paste,
}: PasteReview): TutorialServer[] =>
  mentionedServers.filter(({ aliases, node }) =>
    commands.some(({ commandIndex: at, unmatchedAliases, isChecked }) => {
      const command = paste.commands[at];
      if (!command || (aliases.some(isPlaceholderAlias) && !aliases.includes(command.server ?? '')))
        return false;
      if (node) return aliases.some(isPlaceholderAlias);
      if (!isChecked && mayNotBeCommand(command)) return false;
      return aliases.some(
        (alias) => unmatchedAliases.includes(alias) && (isChecked || isPlaceholderForUnnamedServer(alias)),
      );
    }),
  );

function sampleReplyForRole(role: TutorialRole, [name = '']: readonly string[]): string {
  if (/^(?:info|role)$/i.test(name)) return `role:${role}`;
  return role === 'master' ? 'OK' : '(error) READONLY';
}
