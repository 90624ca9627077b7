import { afterAll, expect } from 'vitest';
import { listBackups } from '../../../../src/core/docker/volumes/volumes';
import { claimedSlotsOf } from '../../../../src/core/model/cluster-facts';
import { keySlot } from '../../../../src/core/model/slots/key-slot';
import type { NodeSnapshot, TopologySnapshot } from '../../../../src/core/model/snapshot';
import type { Spec, TopologyShape } from '../../../../src/core/model/spec';
import { masterOf, observedRole } from '../../../../src/core/model/topology';
import { deleteBackup } from '../../../../src/topologies/backup/create-backup';
import { Fixture, node } from '../../../fixtures/fixture';
import { masters } from '../../../fixtures/slot-moves';
import { Unavailable } from '../../../lab/unavailable';
import { IMAGE } from './image';

/** Hash tags in the first, second and last third of the slots. */
export const TAGS: readonly string[] = ['{b}', '{c}', '{a}'];

/** @ stands for a hash tag. */
const WRITES: readonly string[] = [
  'JSON.SET @json $ {"name":"张三","list":[1,2.5,null,{"deep":true}]}',
  'PEXPIREAT @json 4102444800000',
  'BF.INSERT @bloom CAPACITY 2 ITEMS a b c d e',
  'CF.INSERT @cuckoo ITEMS a a b',
  'CMS.INITBYDIM @sketch 100 4',
  'CMS.INCRBY @sketch a 3 b 5',
  'TOPK.RESERVE @top 2',
  'TOPK.ADD @top a a a b b',
  'TDIGEST.CREATE @digest',
  'TDIGEST.ADD @digest 1 2 3 40',
  'TS.CREATE @raw RETENTION 100000 DUPLICATE_POLICY MAX LABELS kind raw tag @',
  'TS.CREATE @sums LABELS kind sums',
  'TS.CREATERULE @raw @sums AGGREGATION sum 10',
  'TS.MADD @raw 1 5 @raw 11 7 @raw 12 1',
];

const READS: readonly string[] = [
  'JSON.GET @json',
  'EXPIRETIME @json',
  'BF.MEXISTS @bloom a b c d e z',
  'BF.CARD @bloom',
  'CF.COUNT @cuckoo a',
  'CMS.QUERY @sketch a b z',
  'TOPK.LIST @top WITHCOUNT',
  'TDIGEST.QUANTILE @digest 0 0.5 1',
  'TS.RANGE @raw - +',
  'TS.RANGE @sums - +',
  // What the rule has aggregated for its current bucket.
  'TS.GET @sums LATEST',
  'TS.INFO @raw',
  'TS.INFO @sums',
];

const SERIES_FIELDS: readonly string[] = ['retentionTime', 'duplicatePolicy', 'labels', 'sourceKey', 'rules'];

type Contents = Record<string, unknown>;

const words = (line: string, tag: string): string[] => line.replaceAll('@', tag).split(' ');

export const ownerOf = (t: TopologySnapshot, tag: string): NodeSnapshot =>
  node(
    t,
    (n) =>
      observedRole(n) === 'master' &&
      (t.shape !== 'cluster' ||
        claimedSlotsOf(n).some(([first, last]) => first <= keySlot(tag) && keySlot(tag) <= last)),
  );

/** One topology for several tests, with keys of every type of the JSON, Bloom and time series modules. */
export class ModuleData extends Fixture {
  #created: Promise<TopologySnapshot> | undefined;
  #id = '';
  readonly #written = new Map<string, Contents>();

  constructor(
    private readonly shape: TopologyShape,
    private readonly changes: Partial<Spec>,
  ) {
    super();
    afterAll(async () => {
      const engine = await this.engine();
      for (const { id, topology } of (await listBackups(engine)).completed)
        if (topology.id === this.#id) await deleteBackup(engine, id);
      await this.dispose();
    });
  }

  now(id: string = this.#id): Promise<TopologySnapshot> {
    return this.monitor.queryNodesOrThrow(id, { relist: true, retry: true });
  }

  /** Replaces the keys with new ones, and notes how they read. @throws Unavailable */
  async fill(): Promise<TopologySnapshot> {
    this.#created ??= this.spec(this.shape, IMAGE, { image: IMAGE, ...this.changes }).then((spec) =>
      this.create(spec),
    );
    this.#id = (await this.#created).id;
    const t = await this.now();
    for (const command of ['TS.CREATE', 'JSON.SET', 'BF.INSERT'])
      if (String(await this.run(ownerOf(t, '{b}'), 'COMMAND', 'INFO', command)) === '')
        throw new Unavailable(`an image with ${command}`);
    await this.onMasters('FLUSHALL');
    for (const tag of TAGS) {
      for (const line of WRITES) await this.run(ownerOf(t, tag), ...words(line, tag));
      this.#written.set(tag, await this.#read(t, ownerOf(t, tag), tag));
    }
    return t;
  }

  async onMasters(...command: string[]): Promise<void> {
    for (const at of masters(await this.now())) await this.run(at, ...command);
  }

  /** From now on, expects what is left of these keys without their rule. */
  forgetRule(tag: string): void {
    const without = {
      'TS.INFO @raw rules': [],
      'TS.INFO @sums sourceKey': null,
      'TS.GET @sums LATEST': [0, '5'],
    };
    this.#written.set(tag, { ...this.#written.get(tag), ...without });
  }

  /** Masters and replicas have what was written, and every master finds all series by their label. */
  async expectSame(id: string = this.#id): Promise<void> {
    const t = await this.now(id);
    for (const tag of TAGS) {
      const owner = ownerOf(t, tag);
      const written = this.#written.get(tag);
      expect(await this.#read(t, owner, tag), `${tag} on ${owner.name}`).toEqual(written);
      for (const at of t.nodes.filter(
        (n) => observedRole(n) === 'replica' && masterOf(n, t)?.id === owner.id,
      ))
        await expect
          .poll(() => this.#read(t, at, tag), { timeout: 20_000, message: at.name })
          .toEqual(written);
    }
    const all = TAGS.map((tag) => `${tag}raw`).sort();
    for (const at of masters(t).filter((n) => t.shape !== 'cluster' || claimedSlotsOf(n).length > 0)) {
      const names = (await this.run(at, 'TS.QUERYINDEX', 'kind=raw')) as string[];
      const ranges = (await this.run(at, 'TS.MRANGE', '-', '+', 'FILTER', 'kind=raw')) as string[][];
      expect([names.sort(), ranges.map(([name]) => name).sort()], at.name).toEqual([all, all]);
    }
  }

  async #read(t: TopologySnapshot, at: NodeSnapshot, tag: string): Promise<Contents> {
    if (t.shape === 'cluster') await this.run(at, 'READONLY');
    const contents: Contents = {};
    for (const line of READS) {
      const reply = await this.run(at, ...words(line, tag));
      if (line.startsWith('TS.INFO') && Array.isArray(reply))
        for (const field of SERIES_FIELDS) contents[`${line} ${field}`] = reply[reply.indexOf(field) + 1];
      // A key that moves expires later by as long as that took.
      else contents[line] = line.startsWith('EXPIRETIME') ? Math.round(Number(reply) / 60) : reply;
    }
    return contents;
  }
}
