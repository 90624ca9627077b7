import type { Backup } from '../backups';
import { judgeEnd } from '../end';
import type { Finding, FindingKind } from '../result';
import { describeStep, type Setup, type Step } from '../sequence';
import type { View } from '../shard';
import type { MarkedWrite } from './workloads';

/** With `appendfsync everysec`, a server keeps writes from its file for up to this long. ms */
const UNWRITTEN_MS = 2000;

export type ClientName = 'fixed' | 'asking';

/** All times are in ms since 1970. */
export interface Acknowledged {
  readonly write: MarkedWrite;
  readonly client: ClientName;
  readonly node: number;
  readonly at: number;
}

interface Command {
  readonly began: number;
  readonly ended: number;
  /** Whether it was neither refused nor canceled. */
  readonly isDone: boolean;
}

interface Entry extends Acknowledged {
  /** The nodes that have it in memory, or certainly on disk if they are stopped. */
  readonly holders: Set<number>;
  /** Whether another node was ever seen to have it. */
  isReplicated: boolean;
  /** Why its loss would be an accepted one. */
  excuse: string | undefined;
  /** The step since which clients do not find it. */
  missingSince: number | undefined;
  /** A restore has ended its story: it was deleted on request, or had been lost before. */
  isClosed: boolean;
}

/** What one step has changed. */
interface Change {
  readonly step: Step;
  readonly command: Command | undefined;
  readonly before: View | undefined;
  readonly after: View;
  /** The nodes that ran or were paused, and are stopped now. */
  readonly ended: readonly number[];
}

const upIn = (view: View | undefined): number[] =>
  view ? [...view.running.map(({ node }) => node), ...view.paused] : [];

const commandOf = (step: Step): string | undefined => ('command' in step ? step.command : undefined);

const isCrash = (step: Step): boolean => commandOf(step) === 'kill' || commandOf(step) === 'rm';

const isWokenByDocker = (step: Step): boolean => step.by === 'docker' && step.command === 'unpause';

const timeOfDay = (at: number): string => new Date(at).toISOString().slice(11, 23);

/** Follows each acknowledged write of a busy sequence from node to node, and says whether its loss is an accepted one. */
export class Ledger {
  readonly #entries: Entry[] = [];
  /** Masters that Docker has unpaused after they were replaced, and that have not yet learned of it. */
  readonly #resumed = new Set<number>();
  #command: Command | undefined;
  #view: View | undefined;
  #step = 0;
  /** When the last backup began. */
  #savedAt = 0;
  /** When the drain began that took the slot to another shard. */
  #drainedAt: number | undefined;

  constructor(private readonly setup: Pick<Setup, 'persistence' | 'usesLibrary'>) {}

  /** How many writes were looked for. */
  get checked(): number {
    return this.#due.length;
  }

  /** Whether clients do not find a write whose loss has no excuse. */
  get hasLosses(): boolean {
    return this.#due.some(({ missingSince, excuse }) => missingSince !== undefined && !excuse);
  }

  enter(acknowledged: Acknowledged): void {
    const holders = new Set([acknowledged.node]);
    this.#entries.push({
      ...acknowledged,
      holders,
      isReplicated: false,
      excuse: undefined,
      missingSince: undefined,
      isClosed: false,
    });
  }

  /** Takes note of the command of the step that is observed next. */
  noteCommand(command: Command): void {
    this.#command = command;
  }

  /** Takes note of how the shard is after a step. */
  observe(index: number, step: Step, after: View): void {
    const [before, command] = [this.#view, this.#command];
    [this.#step, this.#view, this.#command] = [index, after, undefined];
    const ended = upIn(before).filter((node) => !upIn(after).includes(node));
    const change = { step, command, before, after, ended };
    if (isWokenByDocker(step) && before?.serving) for (const node of before.paused) this.#resumed.add(node);
    if (command?.isDone && commandOf(step) === 'backup') this.#savedAt = command.began;
    if (command?.isDone && commandOf(step) === 'restore') this.#restore(command, after);
    if (command && this.#receiver !== undefined) this.#drainedAt ??= command.began;
    const drops = ended.map((node) => ({ node, after: this.#keptUntil(node, change) }));
    for (const entry of this.#due.filter(({ isClosed }) => !isClosed)) {
      const wasHeld = entry.holders.size > 0;
      // No client looks for anything on a drained shard.
      if (this.#drainedAt !== undefined) entry.holders.clear();
      for (const drop of drops) if (entry.at > drop.after) entry.holders.delete(drop.node);
      this.#follow(entry, change, wasHeld);
    }
    for (const node of this.#resumed)
      if (!after.running.some((one) => one.node === node && one.isMaster && one !== after.serving))
        this.#resumed.delete(node);
  }

  /**
   * Judges the sequence, after its last step.
   * @param said all that the product has printed
   */
  close(backups: readonly Backup[], said: string): Finding[] {
    if (!this.#view || this.checked === 0) throw new Error('no write was acknowledged');
    const named = backups.filter(({ name }) => said.includes(name));
    const judged = this.#due.flatMap((entry) => {
      const verdict = entry.missingSince === undefined ? undefined : this.#verdict(entry, named);
      return verdict ? [{ ...verdict, step: entry.missingSince ?? 0, entry }] : [];
    });
    const groups = Map.groupBy(judged, ({ kind, note, step, entry }) =>
      [kind, note, step, entry.node].join(),
    );
    const losses = [...groups.values()].flatMap((group) =>
      group.slice(0, 1).map(({ kind, note, step }): Finding => {
        const what = [describeWrites(group.map(({ entry }) => entry)), ...(note ? [note] : [])].join('; ');
        return { kind, step, what, writes: group.length };
      }),
    );
    const left = this.#due.filter(
      ({ holders, excuse, isClosed }) => holders.size > 0 && !excuse && !isClosed,
    );
    const nodes = this.#receiver === undefined ? [...this.setup.persistence.keys()] : [this.#receiver];
    const holders = nodes.filter((node) => left.every((entry) => entry.holders.has(node)));
    return [...losses, ...judgeEnd(this.#step, this.#view, nodes.length, holders)];
  }

  /** The writes that were acknowledged before the nodes were last read. */
  get #due(): Entry[] {
    return this.#entries.filter(({ at }) => at < (this.#view?.readAt ?? 0));
  }

  /** The master of another shard, if it has the slot. */
  get #receiver(): number | undefined {
    return this.#view?.running.find(({ node }) => node >= this.setup.persistence.length)?.node;
  }

  /**
   * Closes the writes that a completed restore was to delete: those from the backup until it took effect. For each client,
   * that is no later than the first of its writes during the restore that has stayed.
   */
  #restore({ began, ended }: Command, { running }: View): void {
    const hasTakenEffect = new Set<ClientName>();
    for (const entry of this.#due) {
      const { write, client, at, missingSince } = entry;
      const hasStayed = running.some(({ data }) => write.isIn(data));
      if (at > ended || (at >= began && hasStayed)) hasTakenEffect.add(client);
      const isDeleted = at >= this.#savedAt && !hasTakenEffect.has(client) && !hasStayed;
      entry.isClosed ||= isDeleted || missingSince !== undefined;
    }
  }

  /** The files of a node that has just stopped certainly have the writes until this time. */
  #keptUntil(node: number, { step, command }: Change): number {
    const persistence = this.setup.persistence[node];
    if (persistence === 'none' || (persistence === 'rdb' && isCrash(step))) return Number.NEGATIVE_INFINITY;
    if (!isCrash(step)) return Number.POSITIVE_INFINITY;
    const lastReply = this.#entries.findLast((entry) => entry.node === node)?.at ?? 0;
    return Math.max(lastReply, command?.began ?? 0) - UNWRITTEN_MS;
  }

  #follow(entry: Entry, change: Change, wasHeld: boolean): void {
    const { running, serving } = change.after;
    for (const { node, data } of running) {
      if (!entry.write.isIn(data)) entry.holders.delete(node);
      else if (!entry.holders.has(node)) {
        entry.holders.add(node);
        entry.isReplicated ||= node !== entry.node;
        // It has survived what the excuse was about.
        entry.excuse = undefined;
      }
    }
    if (serving && entry.holders.has(serving.node)) {
      entry.excuse = undefined;
      entry.missingSince = undefined;
    } else if (entry.missingSince === undefined) {
      entry.excuse ??= this.#excuse(entry, change, wasHeld && entry.holders.size === 0);
      const isNowhere = entry.holders.size === 0 && running.length === this.setup.persistence.length;
      if (serving || isNowhere) entry.missingSince = this.#step;
    }
  }

  /** The losses that docs/data-safety.md accepts. @param isGone whether this step took the last certain copy */
  #excuse(
    entry: Entry,
    { step, command, before, after, ended }: Change,
    isGone: boolean,
  ): string | undefined {
    const { write, node, at, isReplicated, holders } = entry;
    if (this.#resumed.has(node) && at >= (before?.readAt ?? 0))
      return 'Docker unpaused a master that had been replaced';
    const isLeftBehind = node !== this.#receiver && at >= (this.#drainedAt ?? Number.POSITIVE_INFINITY);
    if (isLeftBehind && write.kind === 'function')
      return 'a library belongs to no slot, and these were loaded on another master after its drain began';
    if (!command || !('command' in step)) return undefined;
    if (isWokenByDocker(step) && !after.serving && !after.running.some((one) => holders.has(one.node)))
      return 'Docker unpaused a replica that lacked them';
    const crashed = isCrash(step) ? ended : [];
    const isCutOff = crashed.includes(node) || (step.command === 'pause' && step.nodes.includes(node));
    // Nobody can keep a running replica from being elected. One that is stopped or paused needs a promotion block when
    // it returns.
    const hasSuccessor = after.running.some((other) => other.node !== node);
    if (isCutOff && before?.serving?.node === node && !isReplicated && hasSuccessor)
      return `no replica had them at ${describeStep(step)}`;
    const acceptsLossOfMemory = step.by === 'docker' || (this.setup.usesLibrary && step.command === 'stop');
    if (isGone && (crashed.length > 0 || (acceptsLossOfMemory && ended.length > 0)))
      return `no file was certain to have them at ${describeStep(step)}`;
    return undefined;
  }

  #verdict(
    { write, holders, excuse }: Entry,
    backups: readonly Backup[],
  ): { kind: FindingKind; note?: string } | undefined {
    if (excuse) return { kind: 'excusedLoss', note: excuse };
    if (holders.size > 0)
      return { kind: 'outdatedMaster', note: `only node ${[...holders].join(' and ')} has them` };
    const backup = backups.find(({ data }) => write.isIn(data));
    return backup ? { kind: 'backedUpLoss', note: `kept in “${backup.name}”` } : { kind: 'silentLoss' };
  }
}

/** @param writes of one node, in their order */
function describeWrites(writes: readonly Acknowledged[]): string {
  const byClient = [...Map.groupBy(writes, ({ client }) => client)].map(
    ([client, own]) => `${own.length} of the ${client} client`,
  );
  const kinds = [...new Set(writes.map(({ write }) => write.kind))];
  const [from, until] = [writes[0], writes.at(-1)].map((one) => timeOfDay(one?.at ?? 0));
  const what = kinds.length > 3 ? `${kinds.length} kinds` : kinds.join(', ');
  return `writes that node ${writes[0]?.node} acknowledged from ${from} to ${until}: ${byClient.join(', ')} (${what})`;
}
