import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { lossToActivityEntry } from '../../../../../src/core/activity/loss-entry';
import type { Backup } from '../../../../../src/core/model/backup';
import type { DataLoss } from '../../../../../src/core/model/losses/data-loss';
import { WriteHistory } from '../../../../../src/core/model/losses/write-history';
import {
  parseInfo,
  parseReplicationFacts,
  parseServerFacts,
  parseWriteCounters,
} from '../../../../../src/core/model/parse/info';
import type { NodeSnapshot, OperationEffects } from '../../../../../src/core/model/snapshot';
import { render, text } from '../../../../../src/core/model/text';
import { describeWriteCount } from '../../../../../src/core/model/write-count';
import { TopologyStore } from '../../../../../src/core/monitor/store';
import { observed, topology } from '../../../../fixtures/offline/observed';

const WRITE_BYTES = 30;
const HELLO_BYTES = 150;

/** The counters of one server, which change as those of Redis do. */
class Server {
  run = 1;
  role: 'master' | 'slave' = 'slave';
  id = 'first';
  former: { id: string; offset: number } | undefined;
  offset = 1000;
  commands: number | undefined = 0;
  changes = 0;
  saves = 0;
  keys = 0;
  loaded = 0;
  hasReplicas = false;
  exitCode: number | undefined;

  constructor(readonly number: number) {}

  apply(writes: number, bytes = writes * WRITE_BYTES): void {
    if (this.commands !== undefined) this.commands += writes;
    this.changes += writes;
    this.keys += writes;
    this.offset += bytes;
  }

  promote(): void {
    this.former = { id: this.id, offset: this.offset };
    Object.assign(this, { role: 'master', id: `${this.id} ${this.number}` });
  }

  follow(master: Server): void {
    const canContinue = master.former?.id === this.id && this.offset <= master.former.offset;
    this.former = canContinue ? { id: this.id, offset: this.offset } : undefined;
    Object.assign(this, { role: 'slave', id: master.id, offset: master.offset, keys: master.keys });
  }

  /** Starts as master, with what a snapshot has. */
  restart(keys: number, former?: Server['former']): void {
    const counters = { commands: 0, changes: 0, keys, loaded: keys, offset: former?.offset ?? 0 };
    Object.assign(this, counters, { run: this.run + 1, id: `run ${this.run}`, former });
    Object.assign(this, { role: 'master', hasReplicas: false, exitCode: undefined });
  }

  get node(): NodeSnapshot {
    if (this.exitCode !== undefined) {
      const container = { state: 'exited', status: `Exited (${this.exitCode}) 1 second ago` } as const;
      return observed(this.number, { kind: 'notRunning', since: 0 }, { container });
    }
    const info = parseInfo(
      `run_id:${this.run}\nrole:${this.role}\nmaster_link_status:up\nmaster_replid:${this.id}\n` +
        `master_repl_offset:${this.offset}\nslave_repl_offset:${this.offset}\nrepl_backlog_active:1\n` +
        `rdb_changes_since_last_save:${this.changes}\nrdb_saves:${this.saves}\n` +
        `rdb_last_load_keys_loaded:${this.loaded}\ndb0:keys=${this.keys}\n` +
        (this.former
          ? `master_replid2:${this.former.id}\nsecond_repl_offset:${this.former.offset + 1}\n`
          : '') +
        (this.hasReplicas ? 'slave0:ip=10.0.0.3,port=6380' : ''),
    );
    const replication = parseReplicationFacts(info);
    if (!replication) throw new Error('no role');
    const server = {
      ...parseServerFacts(info),
      writeCounters: parseWriteCounters(info, this.keys, this.commands),
    };
    return observed(this.number, {
      kind: 'data',
      at: Date.now(),
      tookMs: 1,
      server,
      replication,
      cluster: undefined,
    });
  }
}

let store: TopologyStore;
let losses: DataLoss[];
let old: Server;
let heir: Server;

/** A second passes, and the nodes answer one after the other. */
function poll(order = [old, heir]): void {
  vi.advanceTimersByTime(1000);
  for (const server of order) store.updateNodes('t', [server.node]);
}

/** For some seconds, a client writes to the first of these servers, and the others receive it. */
function write(seconds: number, perSecond: number, ...servers: Server[]): void {
  for (let i = 0; i < seconds; i++) {
    for (const server of servers) server.apply(perSecond, perSecond * WRITE_BYTES + HELLO_BYTES);
    poll();
  }
}

const told = (): string[] => losses.map((loss) => render(lossToActivityEntry(loss, 'sentinel').what));
const soleWrites = () => store.get('t')?.nodes[0]?.unreplicatedWrites;
const begin = (effects: OperationEffects) => store.runningOperations.begin('t', text('Working'), effects);

function splitBrain(seconds = 10): void {
  write(5, 20, old);
  heir.promote();
  write(seconds, 20, old);
}

function demote(): void {
  old.follow(heir);
  poll();
}

beforeEach(() => {
  vi.useFakeTimers();
  store = new TopologyStore();
  losses = [];
  store.onDataLoss(({ loss }) => losses.push(loss));
  old = Object.assign(new Server(0), { role: 'master', hasReplicas: true } as const);
  heir = new Server(1);
  store.setTopologies([topology('sentinel', [old.node, heir.node])]);
  write(3, 20, old, heir);
});

afterEach(() => vi.useRealTimers());

describe('a master that goes on beside its heir', () => {
  test('has a growing count, and discards those writes once', () => {
    splitBrain();
    expect(soleWrites()).toEqual({ least: 300, most: 300 });
    write(1, 20, old);
    expect(soleWrites()).toEqual({ least: 320, most: 320 });
    expect(told()).toEqual([]);
    demote();
    write(3, 20, heir, old);
    expect(told()).toEqual(['n0 discarded 320 writes that it had acknowledged']);
    expect(soleWrites()).toBeUndefined();
  });

  test('is counted exactly after an hour, a save and CONFIG RESETSTAT', () => {
    write(200, 20, old, heir);
    write(1800, 20, old);
    heir.promote();
    Object.assign(old, { changes: 0, saves: 1 });
    write(900, 20, old);
    old.commands = 0;
    write(900, 20, old);
    expect(soleWrites()).toEqual({ least: 72_000, most: 72_000 });
  });

  test('is counted by its changes if it hides its commands', () => {
    old.commands = undefined;
    splitBrain();
    expect(soleWrites()).toEqual({ least: 300, most: 300 });
  });

  test('has a lower bound if watching began later', () => {
    splitBrain();
    store.clear();
    store.setTopologies([topology('sentinel', [old.node, heir.node])]);
    expect(soleWrites()).toEqual({ least: 0 });
    write(2, 20, old);
    demote();
    expect(told()).toEqual(['n0 discarded at least 40 writes that it had acknowledged']);
  });

  test('loses nothing if it had only messages of sentinels, and commands that changed nothing', () => {
    heir.promote();
    for (let i = 0; i < 10; i++) {
      old.commands = (old.commands ?? 0) + 5;
      write(1, 0, old);
    }
    expect(soleWrites()).toBeUndefined();
    demote();
    expect(told()).toEqual([]);
  });

  test('names the backup that an operation has made, in the header too', () => {
    const backup = (name: string) =>
      ({ name, at: Date.now(), topology: { id: 't' }, shards: [{ node: 'n0' }] }) as unknown as Backup;
    const earlier = backup('too early');
    splitBrain();
    const end = begin({});
    demote();
    store.setBackups([earlier, backup('n0 before')]);
    end(true);
    poll();
    expect(told()).toEqual([
      'n0 discarded 300 writes that it had acknowledged; its previous data is in the backup “n0 before”',
    ]);
    expect(losses.map((loss) => lossToActivityEntry(loss, 'sentinel').loss)).toEqual(['new']);
  });

  test('is counted from its backlog if polling began after the promotion', () => {
    splitBrain();
    store.resetLossTracking('t');
    write(2, 0, old);
    expect(soleWrites()).toEqual({ least: 0 });
    const end = { replicationId: old.id, offset: old.offset };
    store.setBacklogWriteCount('t', { afterOffset: heir.offset, end, count: 300 });
    write(1, 20, old);
    expect(soleWrites()).toEqual({ least: 320, most: 320 });
  });

  test('is not blamed for a split brain if it had crashed before, and its exit is seen after the promotion', () => {
    write(2, 50, old, heir);
    write(2, 50, old);
    heir.promote();
    poll([heir]);
    old.exitCode = 137;
    poll();
    expect(losses).toMatchObject([{ kind: 'crashed', wasSplit: false, writes: { least: 100 } }]);
  });

  test('blames the split brain if it is killed, and names the backup that its start makes', () => {
    splitBrain();
    old.exitCode = 137;
    poll();
    expect(losses).toMatchObject([{ kind: 'crashed', wasSplit: true, writes: { least: 300 } }]);
    store.setBackups([
      { name: 'kept', at: Date.now(), topology: { id: 't' }, shards: [{ node: 'n0' }] } as unknown as Backup,
    ]);
    poll();
    const { what, details = [] } = lossToActivityEntry(losses[1] as DataLoss, 'sentinel');
    expect([what, ...details].map((one) => render(one)).join(' ')).toMatch(
      /the backup “kept”.*a split brain/,
    );
  });

  test('a detached replica loses its own writes when it follows again, and its master none', () => {
    heir.promote();
    poll();
    write(2, 3, heir);
    write(2, 20, old);
    heir.follow(old);
    write(2, 20, old, heir);
    // Its last count includes what it has received from its master since.
    expect(told()).toEqual(['n1 discarded 6 to 26 writes that it had acknowledged']);
    expect(soleWrites()).toBeUndefined();
  });
});

describe('a failover between two polls', () => {
  function handOver(extraBytes: number): void {
    for (const server of [old, heir]) server.apply(10);
    heir.promote();
    old.apply(0, extraBytes);
    old.follow(heir);
    for (const server of [old, heir]) server.apply(10);
  }

  test.each([false, true])(
    'is lossless if the old master continues its stream (heir first: %s)',
    (isFirst) => {
      handOver(0);
      poll(isFirst ? [heir, old] : [old, heir]);
      write(20, 20, heir, old);
      expect(told()).toEqual([]);
    },
  );

  test('is in doubt after a full synchronization', () => {
    handOver(60);
    poll();
    expect(told()).toEqual(['n0 may have discarded up to 20 writes that it had acknowledged']);
  });

  test('is not in doubt if it was ours', () => {
    const end = begin({ switches: ['t/n0', 't/n1'] });
    handOver(HELLO_BYTES);
    poll();
    end(true);
    write(30, 20, heir, old);
    expect(told()).toEqual([]);
  });

  test('is not in doubt if nobody was watching', () => {
    vi.advanceTimersByTime(30_000);
    handOver(HELLO_BYTES);
    poll();
    expect(told()).toEqual([]);
  });

  test('is lossless if only a PING followed the last write', () => {
    for (const server of [old, heir]) server.apply(10);
    heir.promote();
    old.apply(0, 14);
    poll();
    old.follow(heir);
    write(2, 20, heir, old);
    expect(told()).toEqual([]);
  });
});

describe('a master that exits', () => {
  function replace(exitCode: number): void {
    old.exitCode = exitCode;
    poll();
    expect(told()).toEqual([]);
    heir.promote();
    write(2, 20, heir);
  }

  test('loses what its replica lacks', () => {
    write(2, 20, old);
    replace(137);
    expect(told()).toEqual(['n1 took over without at least 40 writes that n0 had acknowledged']);
  });

  test('loses a single write that came in the second in which the replica stalled', () => {
    write(3, 0, old, heir);
    for (const server of [old, heir]) server.apply(0, HELLO_BYTES);
    write(1, 1, old);
    replace(137);
    expect(told()).toEqual(['n1 took over without at least 1 write that n0 had acknowledged']);
  });

  test('may have lost writes if it was killed while clients wrote', () => {
    replace(137);
    expect(told()).toEqual(['n0 failed while clients were writing; its last writes may not have reached n1']);
  });

  test('loses nothing if no client wrote', () => {
    write(3, 0, old, heir);
    replace(137);
    expect(told()).toEqual([]);
  });

  test('loses nothing if it shut down in order', () => {
    replace(0);
    expect(told()).toEqual([]);
  });

  test('loses the writes that it accepts after it has come back as master', () => {
    replace(0);
    old.restart(60);
    poll();
    write(5, 20, old);
    expect(soleWrites()).toEqual({ least: 100, most: 100 });
    demote();
    expect(told()).toEqual(['n0 discarded 100 writes that it had acknowledged']);
  });
});

describe('a master that restarts', () => {
  function restart(...snapshot: Parameters<Server['restart']>): void {
    old.restart(...snapshot);
    poll();
    expect(told()).toEqual([]);
    heir.follow(old);
    write(2, 20, old, heir);
  }

  test('empties all nodes if it has loaded nothing', () => {
    write(1, 942, old, heir);
    restart(0);
    expect(told()).toEqual(['All nodes went from 1,002 keys to 0, because n0 restarted empty']);
  });

  test('loses the writes since its snapshot', () => {
    const saved = { id: old.id, offset: old.offset };
    write(4, 20, old, heir);
    restart(60, saved);
    expect(told()).toEqual(['n0 restarted without at least 80 writes that it had acknowledged']);
  });

  test('loses nothing if it has saved as it exited', () => {
    restart(65, { id: old.id, offset: old.offset + 150 });
    expect(told()).toEqual([]);
  });

  test('loses nothing if a client had just deleted all keys', () => {
    restart(0, { id: old.id, offset: old.offset + 18 });
    expect(told()).toEqual([]);
  });

  test('loses nothing if a replica is promoted before it copies the empty master', () => {
    write(3, 0, old, heir);
    old.restart(0);
    poll();
    heir.promote();
    poll();
    demote();
    expect(told()).toEqual([]);
  });

  test('is not blamed when it is promoted long after it came back as a replica', () => {
    heir.restart(60);
    old.restart(0);
    old.follow(heir);
    write(3, 20, heir, old);
    old.promote();
    poll();
    expect(told()).toEqual([]);
  });

  test('loses nothing in a restore', () => {
    const end = begin({ loads: ['t/n0', 't/n1'] });
    restart(0);
    end(true);
    poll();
    expect(told()).toEqual([]);
  });
});

test('FLUSHALL and a replica that restarts empty are no loss', () => {
  heir.restart(0);
  heir.role = 'slave';
  poll();
  heir.follow(old);
  write(1, 1, old, heir);
  for (const server of [old, heir]) server.keys = 0;
  poll();
  expect(told()).toEqual([]);
});

test('wherever the polls and the fork fall, the range contains the writes after the fork', async () => {
  const entry = fc.record({
    isWrite: fc.boolean(),
    bytes: fc.integer({ min: 17, max: 200 }),
    isPolled: fc.boolean(),
  });
  await fc.assert(
    fc.asyncProperty(
      fc.array(entry, { minLength: 1, maxLength: 400, size: 'max' }),
      fc.nat(),
      async (stream, n) => {
        const received = stream.slice(0, n % (stream.length + 1));
        const fork = received.reduce((sum, { bytes }) => sum + bytes, 0);
        const history = new WriteHistory(0, 0);
        let offset = 0;
        let writes = 0;
        for (const [i, { isWrite, bytes, isPolled }] of stream.entries()) {
          offset += bytes;
          writes += Number(isWrite);
          if (!isPolled && i < stream.length - 1) continue;
          history.add(offset, writes, () => [fork]);
          writes = 0;
        }
        const lost = stream.slice(received.length).filter(({ isWrite }) => isWrite).length;
        expect(history.writesAfter(fork).least).toBeLessThanOrEqual(lost);
        expect(history.writesAfter(fork).most).toBeGreaterThanOrEqual(lost);
      },
    ),
  );
});

test.each([
  [{ least: 1, most: 1 }, '1 write'],
  [{ least: 480, most: 520 }, 'about 500 writes'],
  [{ least: 80, most: 120 }, '80 to 120 writes'],
  [{ least: 0, most: 20 }, 'up to 20 writes'],
  [{ least: 1200 }, 'at least 1,200 writes'],
  [{ least: 0 }, 'an unknown number of writes'],
])('%o is "%s"', (count, words) => expect(render(describeWriteCount(count))).toBe(words));
