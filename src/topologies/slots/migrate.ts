import { setTimeout as sleep } from 'node:timers/promises';
import type { MigrationControl, Migrations } from '../../core/activity/running-migrations';
import { clusterOf } from '../../core/model/cluster-facts';
import { Cancelled, errorMessage, Failure, ignoring, isA, onFailure } from '../../core/model/failure';
import { isUp } from '../../core/model/node-presence';
import { LockLost, type OperationContext } from '../../core/model/operation-context';
import { configSignature } from '../../core/model/parse/cluster-nodes';
import type { Login } from '../../core/model/secrets';
import { rangesOf } from '../../core/model/slot-ranges';
import type {
  MigrationProgress,
  MigrationResult,
  Move,
  MoveMethod,
} from '../../core/model/slots/migration-progress';
import { openSlots } from '../../core/model/slots/slot-owners';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../core/model/text';
import { mastersOf, observedRole } from '../../core/model/topology';
import { awaitSlowNodes } from '../../core/monitor/await-slow-nodes';
import type { NodeControl, TopologyReader } from '../../core/monitor/roles';
import { explained, failWith, type Task } from '../nodes/node-handle';
import { clusterHoldRecords, type HoldRecords } from '../start-stop/holds';
import { WritesAtRisk } from './handover-guard';
import { KeyLedger, KeysMissing } from './key-ledger';
import { KeysInDoubt } from './keys-in-doubt';
import { printableKey } from './migrate-keys';
import { MigrationNodes } from './migration-node';
import { MigrationRoom } from './migration-room';
import type { Way } from './plans/migration-method';
import { movesOfSlots, unconfirmedMove } from './plans/moves';

/** How often progress is reported, in ms. */
const TELL_MS = 250;

/** Within a few pings every node knows a slot's new owner. In ms. */
const AGREE_MS = 10_000;

export interface MigrationContext extends Task {
  readonly nodes: MigrationNodes;
  readonly counter: MigrationCounter;
  readonly control: MigrationControl;
  readonly doubts: KeysInDoubt;
  readonly ledger: KeyLedger;
  readonly holdRecords: HoldRecords;
  readonly login: Login | undefined;
  readonly room: MigrationRoom;
  /** Has the signal and the lock of `control`. */
  readonly operation: OperationContext;
  /** The longest that one call may block a source, in ms. */
  readonly budgetMs: number;
}

type Migration = Omit<MigrationContext, 'login'>;

interface MigrationSize {
  readonly method: MoveMethod;
  readonly slots: number;
  readonly keys: number;
}

/**
 * Runs a migration of a topology, one at a time. Progress is reported four times a second, and its own connections are
 * closed at the end. Returns once the new owners, the keys and the evictions have been read back.
 * @param act moves the slots; returns the longest time that it blocked a source, in ms, or undefined if the servers
 *   moved them by themselves
 * @throws Failure, which says how many slots are still open
 */
export function migrate(
  monitor: NodeControl,
  migrations: Migrations,
  topology: TopologySnapshot,
  size: MigrationSize,
  budgetMs: number,
  outer: OperationContext,
  act: (migration: MigrationContext) => Promise<number | undefined>,
): Promise<MigrationResult> {
  return migrations.run(topology.id, outer, async (control, tell) => {
    const operation = { ...outer, signal: control.signal, proveLock: control.proveLock };
    const nodes = new MigrationNodes(monitor, topology, control.proveLock);
    const migration: Migration = {
      monitor,
      topology,
      nodes,
      counter: new MigrationCounter(size.method, size.slots, size.keys, monitor.now),
      control,
      doubts: new KeysInDoubt(control.proveLock),
      ledger: new KeyLedger(),
      holdRecords: clusterHoldRecords(monitor, topology),
      room: new MigrationRoom(monitor, topology, nodes, operation),
      operation,
      budgetMs,
    };
    const { counter, doubts, ledger, room } = migration;
    let isConfirmed = false;
    const telling = setInterval(() => tell(counter.progress(control)), TELL_MS);
    tell(counter.progress(control));
    try {
      const login = await monitor.credentials.loginOf(topology.id, 'admin');
      const longestMs = await act({ ...migration, login }).catch(ignoreCancelled);
      const outcome = control.signal.aborted && counter.slotsDone < size.slots ? 'cancelled' : 'done';
      const slotsOpen = await confirmOwners(migration, outcome);
      await ledger.confirmAll();
      isConfirmed = true;
      const losses = await confirmRoom(migration);
      const result = counter.result(outcome, longestMs);
      return { ...result, slotsOpen, losses, remarks: [...losses, ...result.remarks] };
    } catch (error) {
      const evictions = isConfirmed ? [] : await room.evictionsSoFar();
      const warnings = [...evictions, ...lateKeys(doubts)];
      const lost = await lostLock(migration, error);
      throw lost
        ? await withOpenSlots(migration, lost, warnings)
        : unfinished(error, counter.openSlots, warnings);
    } finally {
      clearInterval(telling);
      tell(counter.progress(control));
      nodes.close();
      await monitor.askAll(topology.id);
    }
  });
}

/** A canceled migration returns what it has done. */
export const ignoreCancelled = ignoring(isA(Cancelled));

/** Nothing can stop a frozen target from reading what was sent to it, and only this migration knows which keys. */
function lateKeys({ keys }: KeysInDoubt): Text[] {
  const [first] = keys;
  if (!first) return [];
  return [
    text(
      'The target may still receive {0} keys, such as {1}. If a client deletes one of them before the migration is finished or undone, it reappears.',
      keys.length,
      printableKey(first),
    ),
  ];
}

/** Adds warnings and the number of open slots to a failure. */
function unfinished(error: unknown, open: number, warnings: readonly Text[]): unknown {
  if (open === 0 && warnings.length === 0) return explained(text('The slots could not be moved'), error);
  const failure = error instanceof Failure ? error : undefined;
  const left = open > 0 ? [text('{0} slots are still open: finish or undo the migration.', open)] : [];
  const remedies = failure?.remedies ?? ['showLog'];
  // After a loss, somebody has to look before more slots move.
  const isLoss = error instanceof KeysMissing || error instanceof WritesAtRisk;
  return new Failure(failure?.what ?? text('The slots could not be moved'), {
    why: failure ? failure.why : errorMessage(error),
    next: joinTexts([...warnings, ...(failure?.next ? [failure.next] : []), ...left], ' '),
    remedies: open > 0 && !isLoss ? [...new Set(['retry' as const, ...remedies])] : remedies,
    cause: error,
  });
}

/**
 * Reads back that the targets own the moved slots, and waits until all responding nodes agree. Other nodes that lag
 * behind only add a remark: they send clients to the source, which sends them on.
 * @returns how many slots the masters report as open
 * @throws Failure
 */
async function confirmOwners(migration: Migration, outcome: MigrationResult['outcome']): Promise<number> {
  const { monitor, counter } = migration;
  for (const end = performance.now() + AGREE_MS; ; await sleep(50)) {
    const topology = await awaitSlowNodes(monitor, migration.topology.id);
    const open = openOnMasters(topology);
    const problem =
      outcome === 'done' && open > 0
        ? text('{0} slots are still open: finish or undo the migration.', open)
        : unconfirmedMove(topology, counter.moved);
    const views = new Set(topology.nodes.flatMap((node) => clusterOf(node) ?? []).map(configSignature));
    if (!problem && views.size <= 1) return open;
    if (performance.now() < end) continue;
    if (problem)
      throw new Failure(text('The nodes do not confirm the migration: {0}', problem), {
        remedies: ['retry', 'openDashboard', 'showLog'],
      });
    counter.remark(text('Not all nodes agree about slot ownership yet'));
    return open;
  }
}

const openOnMasters = (topology: TopologySnapshot): number =>
  openSlots({ ...topology, nodes: mastersOf(topology) }).length;

/** @returns the losses to report. @throws Failure for those that the user has not accepted */
async function confirmRoom({ room, counter }: Migration): Promise<Text[]> {
  const { reports, unexpected } = await room
    .losses()
    .catch(failWith(text('The slots were moved, but it could not be checked whether keys were evicted')));
  if (!unexpected) return reports;
  throw new Failure(
    text(
      '{0} slots were moved, but memory ran out meanwhile. {1}',
      counter.slotsDone,
      joinTexts(reports, ' ') ?? '',
    ),
    {
      next: text('Raise maxmemory, or move some of the slots back.'),
      remedies: ['openDashboard'],
    },
  );
}

/** Period over which rates are averaged, in ms. */
const WINDOW_MS = 3000;

/** More remarks would be noise. */
const MAX_REMARKS = 20;

/** Progress of a migration: what is done, which slots are in progress, and remarks for the user. */
class MigrationCounter {
  slotsDone = 0;
  keysDone = 0;
  readonly #startedAt: number;
  readonly #remarks: Text[] = [];
  readonly #open = new Map<string, { from: string; to: string; slots: Set<number> }>();
  /** The last move of each slot that has changed its owner. */
  readonly #moved = new Map<number, Way>();
  readonly #samples: { at: number; keys: number }[] = [];

  constructor(
    public method: MoveMethod,
    private readonly slotsTotal: number,
    private keysTotal: number,
    private readonly now: () => number,
  ) {
    this.#startedAt = now();
  }

  /** Adds a remark for the user, unless it was made before. */
  remark(remark: Text): void {
    const known = this.#remarks.some((r) => r.key === remark.key && String(r.args) === String(remark.args));
    if (!known && this.#remarks.length < MAX_REMARKS) this.#remarks.push(remark);
  }

  begin(from: string, to: string, slots: readonly number[]): void {
    const key = `${from} ${to}`;
    const way = this.#open.get(key) ?? { from, to, slots: new Set() };
    for (const slot of slots) way.slots.add(slot);
    this.#open.set(key, way);
  }

  /** Slots that are no longer in progress. @param moved whether the target owns them now */
  end(from: string, to: string, slots: readonly number[], moved: boolean): void {
    const way = this.#open.get(`${from} ${to}`);
    for (const slot of slots) way?.slots.delete(slot);
    if (!moved) return;
    this.slotsDone += slots.length;
    for (const slot of slots) this.#moved.set(slot, { from, to });
  }

  get moved(): Move[] {
    return movesOfSlots([...this.#moved].map(([slot, ends]) => ({ ...ends, slot })));
  }

  get openSlots(): number {
    return [...this.#open.values()].reduce((sum, { slots }) => sum + slots.size, 0);
  }

  progress(throttle: Pick<MigrationControl, 'paused' | 'signal'>): MigrationProgress {
    const state = throttle.signal.aborted ? 'cancelling' : throttle.paused ? 'paused' : 'running';
    const { keys, ms } = this.#sample();
    this.keysTotal = Math.max(this.keysTotal, this.keysDone);
    const keysLeft = this.keysTotal - this.keysDone;
    return {
      state,
      method: this.method,
      slotsDone: this.slotsDone,
      slotsTotal: this.slotsTotal,
      keysDone: this.keysDone,
      keysTotal: this.keysTotal,
      keysPerSecond: state === 'paused' || ms === 0 ? 0 : Math.round((keys * 1000) / ms),
      // Estimated from the rate of keys; undefined while that is unknown or no keys are moving.
      remainingMs: ms < 500 || keys <= 0 ? undefined : Math.round((keysLeft * ms) / keys),
      current: this.#current(),
      remarks: [...this.#remarks],
    };
  }

  result(outcome: MigrationResult['outcome'], longestCallMs: number | undefined): MigrationResult {
    return {
      outcome,
      slotsMoved: this.slotsDone,
      keysMoved: this.keysDone,
      tookMs: this.now() - this.#startedAt,
      method: this.method,
      longestCallMs,
      remarks: [...this.#remarks],
    };
  }

  #current(): Move[] {
    return [...this.#open.values()]
      .filter(({ slots }) => slots.size > 0)
      .map(({ from, to, slots }) => ({ from, to, slots: rangesOf(slots) }));
  }

  /** Notes the keys done by now. @returns how many have moved since the oldest note in the window, and in what time */
  #sample(): { keys: number; ms: number } {
    const last = { at: this.now(), keys: this.keysDone };
    this.#samples.push(last);
    while ((this.#samples[0] ?? last).at < last.at - WINDOW_MS) this.#samples.shift();
    const [first = last] = this.#samples;
    return { keys: last.keys - first.keys, ms: last.at - first.at };
  }
}

/** A process that has stood still often notices something else first: a timeout, or keys that a closed slot refuses. */
async function lostLock({ monitor, control }: Migration, error: unknown): Promise<LockLost | undefined> {
  if (error instanceof LockLost) return error;
  try {
    await control.proveLock();
    return undefined;
  } catch (found) {
    if (!(found instanceof Failure)) throw found;
    monitor.log.warn(`${errorMessage(error)}; after that: ${errorMessage(found)}`);
    return found instanceof LockLost ? found : undefined;
  }
}

/** Adds warnings, and how many slots the servers now report as open: the operation that took over may have closed or opened any. */
async function withOpenSlots(
  migration: Migration,
  lost: LockLost,
  warnings: readonly Text[],
): Promise<LockLost> {
  const now = await openNow(migration.monitor, migration.topology.id).catch(
    onFailure((error) => text('Whether slots are open could not be checked ({0}).', errorMessage(error))),
  );
  return new LockLost(lost.what, {
    next: joinTexts([...warnings, now, ...(lost.next ? [lost.next] : [])], ' '),
    remedies: lost.remedies,
    about: lost.about,
    cause: lost,
  });
}

async function openNow(monitor: TopologyReader, topologyId: string): Promise<Text> {
  const topology = await monitor.query(topologyId, { retry: true });
  const open = openOnMasters(topology);
  if (open > 0) return text('{0} slots are still open: finish or undo the migration.', open);
  const silent = topology.nodes.find((node) => isUp(node) && !observedRole(node));
  return silent
    ? text('{0} is not responding, so it may have open slots.', silent.name)
    : text('No slots are open now.');
}
