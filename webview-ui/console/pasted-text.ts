import { type Alias, aliasLabel, isUnplaced, isUnread } from '../../src/learn/paste/aliases';
import type { Role } from '../../src/learn/paste/headings';
import type { NodeNames, TutorialServer } from '../../src/learn/paste/match-servers';
import type { LeftOutLine, Paste } from '../../src/learn/paste/paste';
import { NOT_BEGUN, type PasteSetting, type Progress } from '../../src/learn/paste/paste-setting';
import { mayBeNoCommand } from '../../src/learn/paste/pasted-command';
import { type Pause, pauseId } from '../../src/learn/paste/pauses';
import { type PastePlan, type PlannedCommand, planPaste } from '../../src/learn/paste/plan-paste';
import { readPaste } from '../../src/learn/paste/read-paste';
import { memo } from '../rendering/memo';

export interface Surroundings extends Omit<PasteSetting, 'chosen' | 'list' | 'progress'> {
  /** Undefined while it is being fetched. */
  readonly list: PasteSetting['list'] | undefined;
}

export interface Review extends PastePlan {
  readonly leftOut: readonly LeftOutLine[];
  /** The commands that would run now. */
  readonly ticked: readonly PlannedCommand[];
  /** Those behind the pause. */
  readonly later: readonly PlannedCommand[];
  readonly paste: Paste;
}

/**
 * Pasted text, and what the user has decided about it. It is parsed here so that its preview updates at once. The extension
 * receives single lines, and treats them like typed ones.
 */
export class PastedText {
  /** The first list stays: with another, other lines might count as commands, and their ids would shift. */
  private list: PasteSetting['list'] | undefined;
  private chosen: NodeNames = {};
  private progress = NOT_BEGUN;
  private readonly read = memo(readPaste);
  private readonly plan = memo(
    (
      paste: Paste,
      chosen: NodeNames,
      progress: Progress,
      topology: Surroundings['topology'],
      current: Surroundings['current'],
      list: PasteSetting['list'],
      remembered: NodeNames,
    ) => planPaste(paste, { topology, current, list, chosen, remembered, progress }),
  );

  constructor(public source: string) {}

  /** Undefined until the server's commands are known, without which prose cannot be told from them. */
  review({ topology, current, remembered, ...rest }: Surroundings): Review | undefined {
    // While the nodes are starting, none has a list.
    if (!this.list || (this.list.length === 0 && this.progress === NOT_BEGUN)) this.list = rest.list;
    const { list } = this;
    if (!list) return undefined;
    const paste = this.read(this.source, list);
    const plan = this.plan(paste, this.chosen, this.progress, topology, current, list, remembered);
    const { pause } = plan;
    const later = plan.commands.filter(({ at }) => pause && at >= pause.before);
    const commands = plan.commands.slice(0, plan.commands.length - later.length);
    const ticked = commands.filter(({ isTicked }) => isTicked);
    return { ...plan, commands, ticked, later, paste, leftOut: paste.leftOut };
  }

  tick(id: string, isTicked: boolean): void {
    this.progress = { ...this.progress, ticks: new Map(this.progress.ticks).set(id, isTicked) };
  }

  choose(aliases: readonly Alias[], nodeName: string): void {
    this.chosen = { ...this.chosen, ...Object.fromEntries(aliases.map((alias) => [alias, nodeName])) };
  }

  markDone(ids: readonly string[]): void {
    this.progress = { ...this.progress, done: new Set([...this.progress.done, ...ids]) };
  }

  pass({ id, before, action, node, isMismatch }: Pause): void {
    if (isMismatch) this.tick(`${before}.0`, false);
    this.markDone([id]);
    const started = action === 'start' || action === 'restart' ? node?.name : undefined;
    this.progress = { ...this.progress, from: before, started };
  }

  /** Makes sure that nothing that is left runs or pauses, unless the user ticks it again. */
  setAside({ commands, later, paste }: Review): void {
    this.markDone(paste.interruptions.map((_, i) => pauseId(i)));
    const ticks = new Map([...commands, ...later].map(({ id }) => [id, false]));
    this.progress = { ...this.progress, ticks };
  }

  /** What is left, as text that can be pasted again. @param running the commands to leave out */
  rest({ ticked, later, pause, paste }: Review, running: ReadonlySet<string>): string {
    const pauses = paste.interruptions.flatMap(({ action, before }, i) => {
      if (this.progress.done.has(pauseId(i)) || action === 'wait') return [];
      const name = pause?.id === pauseId(i) ? pause.node?.name : undefined;
      return { at: before, lines: [`docker ${action} ${name ?? 'SERVER'}`] };
    });
    const prompt = (name: string, database: number | undefined): string =>
      `${name}${database === undefined ? '' : `[${database}]`}> `;
    const now = ticked
      .filter(({ id }) => !running.has(id))
      .map(({ at, nodes, database, line }) => ({
        at,
        lines: nodes.map(({ name }) => prompt(name, database) + line),
      }));
    const afterwards = later
      .filter(
        ({ isTicked, at }) =>
          isTicked || (paste.commands[at]?.form !== 'config' && !paste.commands[at]?.doubt),
      )
      .map(({ at, nodes, database, line }) => {
        const { server = '', shownRole, words = [] } = paste.commands[at] ?? {};
        const reply = shownRole ? [replyShowing(shownRole, words)] : [];
        // A call that cannot be read is asked about again.
        const lines =
          isUnread(server) || nodes.length === 0
            ? [`redis-cli -h $SERVER # ${aliasLabel(server)}`, prompt('redis', database) + line, ...reply]
            : nodes.flatMap(({ name }) => [prompt(name, database) + line, ...reply]);
        return { at, lines };
      });
    return [...pauses, ...now, ...afterwards]
      .sort((a, b) => a.at - b.at)
      .flatMap(({ lines }) => lines)
      .join('\n');
  }
}

/**
 * The servers whose nodes the user is asked for, or has chosen. No node is right for a server that this topology lacks, so
 * its question waits until the user ticks one of its commands. So does that for a line that may be no command.
 */
export const questionsOf = ({ mentioned, commands, paste }: Review): TutorialServer[] =>
  mentioned.filter(({ aliases, node }) =>
    commands.some(({ at, unmatched, isTicked }) => {
      const command = paste.commands[at];
      if (!command || (aliases.some(isUnread) && !aliases.includes(command.server ?? ''))) return false;
      if (node) return aliases.some(isUnread);
      if (!isTicked && mayBeNoCommand(command)) return false;
      return aliases.some((alias) => unmatched.includes(alias) && (isTicked || isUnplaced(alias)));
    }),
  );

function replyShowing(role: Role, [name = '']: readonly string[]): string {
  if (/^(?:info|role)$/i.test(name)) return `role:${role}`;
  return role === 'master' ? 'OK' : '(error) READONLY';
}
