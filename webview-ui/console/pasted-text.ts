import { type Alias, aliasLabel, isUnnamedAlias, isUnparsedAlias } from '../../src/learn/paste/aliases';
import type { TutorialRole } from '../../src/learn/paste/headings';
import type { NodeNameByAlias, TutorialServer } from '../../src/learn/paste/match-servers';
import type { LeftOutLine, Paste } from '../../src/learn/paste/paste';
import {
  INITIAL_PASTE_PROGRESS,
  type PasteContext,
  type PasteProgress,
} from '../../src/learn/paste/paste-context';
import { mayBeNoCommand } from '../../src/learn/paste/pasted-command';
import { type PastePause, pauseId } from '../../src/learn/paste/pauses';
import { type PastePlan, type PlannedCommand, planPaste } from '../../src/learn/paste/plan-paste';
import { readPaste } from '../../src/learn/paste/read-paste';
import { memo } from '../rendering/memo';

export interface PastedTextContext extends Omit<PasteContext, 'chosen' | 'list' | 'progress'> {
  /** Undefined while it is being fetched. */
  readonly list: PasteContext['list'] | undefined;
}

export interface PasteReview extends PastePlan {
  readonly leftOut: readonly LeftOutLine[];
  /** The commands that would run now. */
  readonly ticked: readonly PlannedCommand[];
  /** The commands after the pause. */
  readonly afterPause: readonly PlannedCommand[];
  readonly paste: Paste;
}

/**
 * Pasted text, and what the user has decided about it. It is parsed here so that its preview updates at once. The extension
 * receives single lines, and treats them like typed ones.
 */
export class PastedText {
  /** The first list stays: with another, other lines might count as commands, and their ids would shift. */
  private commandList: PasteContext['list'] | undefined;
  private chosenNodes: NodeNameByAlias = {};
  private progress = INITIAL_PASTE_PROGRESS;
  private readonly read = memo(readPaste);
  private readonly plan = memo(
    (
      paste: Paste,
      chosen: NodeNameByAlias,
      progress: PasteProgress,
      topology: PastedTextContext['topology'],
      current: PastedTextContext['current'],
      list: PasteContext['list'],
      remembered: NodeNameByAlias,
    ) => planPaste(paste, { topology, current, list, chosen, remembered, progress }),
  );

  constructor(public source: string) {}

  /** Undefined until the server's commands are known, without which prose cannot be told from them. */
  review({ topology, current, remembered, ...rest }: PastedTextContext): PasteReview | undefined {
    // While the nodes are starting, none has a list.
    if (!this.commandList || (this.commandList.length === 0 && this.progress === INITIAL_PASTE_PROGRESS))
      this.commandList = rest.list;
    const { commandList } = this;
    if (!commandList) return undefined;
    const paste = this.read(this.source, commandList);
    const plan = this.plan(
      paste,
      this.chosenNodes,
      this.progress,
      topology,
      current,
      commandList,
      remembered,
    );
    const { pause } = plan;
    const later = plan.commands.filter(({ at }) => pause && at >= pause.before);
    const commands = plan.commands.slice(0, plan.commands.length - later.length);
    const ticked = commands.filter(({ isTicked }) => isTicked);
    return { ...plan, commands, ticked, afterPause: later, paste, leftOut: paste.leftOut };
  }

  setTicked(id: string, isTicked: boolean): void {
    this.progress = { ...this.progress, ticks: new Map(this.progress.ticks).set(id, isTicked) };
  }

  assignNode(aliases: readonly Alias[], nodeName: string): void {
    this.chosenNodes = {
      ...this.chosenNodes,
      ...Object.fromEntries(aliases.map((alias) => [alias, nodeName])),
    };
  }

  markDone(ids: readonly string[]): void {
    this.progress = { ...this.progress, done: new Set([...this.progress.done, ...ids]) };
  }

  passPause({ id, before, action, node, isMismatch }: PastePause): void {
    if (isMismatch) this.setTicked(`${before}.0`, false);
    this.markDone([id]);
    const startedNode = action === 'start' || action === 'restart' ? node?.name : undefined;
    this.progress = { ...this.progress, from: before, started: startedNode };
  }

  /** Makes sure that nothing that is left runs or pauses, unless the user ticks it again. */
  skipRemaining({ commands, afterPause, paste }: PasteReview): void {
    this.markDone(paste.interruptions.map((_, i) => pauseId(i)));
    const ticks = new Map([...commands, ...afterPause].map(({ id }) => [id, false]));
    this.progress = { ...this.progress, ticks };
  }

  /** The remaining commands, as text that can be pasted again. @param runningIds the commands to leave out */
  remainingText({ ticked, afterPause, pause, paste }: PasteReview, runningIds: ReadonlySet<string>): string {
    const pauses = paste.interruptions.flatMap(({ action, before }, i) => {
      if (this.progress.done.has(pauseId(i)) || action === 'wait') return [];
      const name = pause?.id === pauseId(i) ? pause.node?.name : undefined;
      return { at: before, lines: [`docker ${action} ${name ?? 'SERVER'}`] };
    });
    const prompt = (name: string, database: number | undefined): string =>
      `${name}${database === undefined ? '' : `[${database}]`}> `;
    const beforePauseLines = ticked
      .filter(({ id }) => !runningIds.has(id))
      .map(({ at, nodes, database, line }) => ({
        at,
        lines: nodes.map(({ name }) => prompt(name, database) + line),
      }));
    const afterPauseLines = afterPause
      .filter(
        ({ isTicked, at }) =>
          isTicked || (paste.commands[at]?.form !== 'config' && !paste.commands[at]?.doubt),
      )
      .map(({ at, nodes, database, line }) => {
        const { server = '', shownRole, args = [] } = paste.commands[at] ?? {};
        const reply = shownRole ? [sampleReplyForRole(shownRole, args)] : [];
        // A call that cannot be read is asked about again.
        const lines =
          isUnparsedAlias(server) || nodes.length === 0
            ? [`redis-cli -h $SERVER # ${aliasLabel(server)}`, prompt('redis', database) + line, ...reply]
            : nodes.flatMap(({ name }) => [prompt(name, database) + line, ...reply]);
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
export const serversToAskAbout = ({ mentionedServers, commands, paste }: PasteReview): TutorialServer[] =>
  mentionedServers.filter(({ aliases, node }) =>
    commands.some(({ at, unmatched, isTicked }) => {
      const command = paste.commands[at];
      if (!command || (aliases.some(isUnparsedAlias) && !aliases.includes(command.server ?? '')))
        return false;
      if (node) return aliases.some(isUnparsedAlias);
      if (!isTicked && mayBeNoCommand(command)) return false;
      return aliases.some((alias) => unmatched.includes(alias) && (isTicked || isUnnamedAlias(alias)));
    }),
  );

function sampleReplyForRole(role: TutorialRole, [name = '']: readonly string[]): string {
  if (/^(?:info|role)$/i.test(name)) return `role:${role}`;
  return role === 'master' ? 'OK' : '(error) READONLY';
}
