import type { Command } from '../connections';
import { type Data, placeOf } from '../data';
import { GROUP } from '../read-data';
import { IN_2096, TAG } from '../writes';

/** With `counters`, copies of different ages have the same keys. With `functions`, there are no keys. */
export type Workload = 'everything' | 'counters' | 'functions';

/** A write that leaves a mark of its own, which no later write removes. */
export interface MarkedWrite {
  readonly kind: string;
  readonly db: number;
  readonly commands: readonly Command[];
  isIn(data: Data): boolean;
}

interface Turn {
  /** Differs from that of every other series of writes. */
  readonly series: string;
  /** Counts from 1 in each series. */
  readonly round: number;
  /** Differs from that of every other turn. */
  readonly id: string;
}

/** What a server has at a key or at `KEY/MEMBER`, in the database of the write. */
type Lookup = (name: string) => ReturnType<Data['get']>;

type Job = (
  turn: Turn,
) => (readonly [kind: string, commands: Command[], isIn: (at: Lookup, data: Data) => boolean])[];

const key = (name: string): string => `${TAG}${name}`;

const has = (name: string) => (at: Lookup) => at(name) !== undefined;

const reaches = (name: string, least: number) => (at: Lookup) =>
  Number.parseInt(at(name)?.value ?? '', 10) >= least;

/** `MIGRATE` sends the time that is left, so a key that has moved expires a little later. */
const expires = (name: string) => (at: Lookup) => Math.abs((at(name)?.expiresAt ?? 0) - IN_2096) < 10_000;

const strings: Job = ({ id }) => [
  ['string', [['SET', key(`order:${id}`), id]], (at) => at(`order:${id}`)?.value === id],
  ['expiry', [['PEXPIREAT', key(`order:${id}`), IN_2096]], expires(`order:${id}`)],
];

const collections: Job = ({ id, round }) => [
  ['hash', [['HSET', key('hash'), id, round]], has(`hash/${id}`)],
  ['list', [['RPUSH', key('list'), id]], has(`list/${id}`)],
  ['set', [['SADD', key('set'), id]], has(`set/${id}`)],
  ['sorted set', [['ZADD', key('ranks'), round, id]], has(`ranks/${id}`)],
];

const encodings: Job = ({ id, round }) => [
  ['bitmap', [['SETBIT', key(`bits:${id}`), round, 1]], has(`bits:${id}`)],
  ['HyperLogLog', [['PFADD', key(`seen:${id}`), id]], has(`seen:${id}`)],
  ['geo', [['GEOADD', key('places'), 13, 52, id]], has(`places/${id}`)],
];

const counter: Job = ({ series, round }) => [
  ['counter', [['INCR', key(`visits:${series}`)]], reaches(`visits:${series}`, round)],
];

const counterInHash: Job = ({ series, round }) => [
  ['counter', [['HINCRBY', key('visits'), series, 1]], reaches(`visits/${series}`, round)],
];

/** A copy from before a key was set lacks it too, so the transaction also leaves a mark. One key expires on its own. */
const deletes: Job = ({ series, round, id }) => {
  const cart = (of: number): string => `cart:${series}:${of}`;
  const commands: Command[] = [
    ['MULTI'],
    ['SET', key(cart(round)), id],
    ['SET', key(`lock:${id}`), id, 'PX', 1500],
    ['DEL', key(cart(round - 2))],
    ['SADD', key('deleted'), id],
    ['EXEC'],
  ];
  return [['delete', commands, (at) => has(`deleted/${id}`)(at) && !at(cart(round - 2))]];
};

/** Each second entry stays pending. */
const stream: Job = ({ series, round }) => {
  const [name, entry] = [`events:${series}`, `${round}-0`];
  const create: Command[] = round === 1 ? [['XGROUP', 'CREATE', key(name), GROUP, 0, 'MKSTREAM']] : [];
  const isDelivered = reaches(`${name}/last-delivered-id`, round);
  const isPending = has(`${name}/pending ${entry}`);
  const read: Command = ['XREADGROUP', 'GROUP', GROUP, 'one', 'STREAMS', key(name), '>'];
  return [
    [
      'stream',
      [['MULTI'], ...create, ['XADD', key(name), entry, 'round', round], ['EXEC']],
      has(`${name}/${entry}`),
    ],
    round % 2 === 1
      ? ['group', [read], isPending]
      : ['group', [read, ['XACK', key(name), GROUP, entry]], (at) => isDelivered(at) && !isPending(at)],
  ];
};

const library: Job = ({ id }) => {
  const code = `#!lua name=${id}\nredis.register_function('${id}', function() return 1 end)`;
  return [['function', [['FUNCTION', 'LOAD', code]], (_, data) => data.has(`function/${id}`)]];
};

const JOBS: Readonly<Record<Workload, readonly Job[]>> = {
  everything: [strings, collections, counter, stream, deletes, encodings, library],
  counters: [counterInHash],
  functions: [library],
};

/**
 * Writes without end. Each builds on the earlier ones, so a client begins a new series after any error. The
 * first one builds on nothing.
 * @param number of this series of the client; it also decides which write comes first
 */
export function* seriesOf(
  workload: Workload,
  databases: readonly number[],
  client: string,
  number: number,
): Generator<MarkedWrite> {
  const jobs = JOBS[workload];
  const series = `${client}${number}`;
  for (let turn = 0; ; turn++) {
    const [place, round] = [turn % jobs.length, Math.floor(turn / jobs.length) + 1];
    const db = databases[place % databases.length] ?? 0;
    const job = jobs[(number + place) % jobs.length];
    for (const [kind, commands, isIn] of job?.({ series, round, id: `${series}_${round}` }) ?? [])
      yield { kind, db, commands, isIn: (data) => isIn((name) => data.get(placeOf(db, key(name))), data) };
  }
}
