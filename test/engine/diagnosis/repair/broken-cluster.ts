import { expect } from 'vitest';
import { myselfEntryOf } from '../../../../src/core/model/cluster-facts';
import type { Finding } from '../../../../src/core/model/rules/rule';
import { keySlot } from '../../../../src/core/model/slots/key-slot';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { requireContainer, topologyStructure } from '../../../../src/core/model/topology';
import { Watch } from '../../../fixtures/findings-watch';
import { Fixture } from '../../../fixtures/fixture';
import { agreed, lines, Repairer } from '../../../fixtures/repairer';

const KEYS = 300;

/** A cluster with keys in it, to be broken by plain commands and repaired as a user would. */
export class BrokenCluster {
  readonly fixture = new Fixture();
  readonly watch = new Watch(this.fixture);
  readonly repairer = new Repairer(this.fixture.monitor);
  id = '';

  async build(
    image: string,
    options: { readonly replicasPerMaster: number; readonly nodeTimeoutMs?: number },
  ): Promise<void> {
    const spec = await this.fixture.spec('cluster', image, options);
    this.id = (await this.fixture.create(spec)).id;
    // Otherwise the nodes would repair some of the damage themselves.
    for (const n of this.fixture.get(this.id).nodes)
      await this.fixture.run(n, 'CONFIG', 'SET', 'cluster-allow-replica-migration', 'no');
    for (let i = 0; i < KEYS; i++)
      await this.fixture.run(this.ownerOf(keySlot(`k${i}`)), 'SET', `k${i}`, `${i}`);
    await this.well();
  }

  /** The masters that own slots, each with its replicas. */
  shards(): { master: NodeSnapshot; replicas: readonly NodeSnapshot[] }[] {
    return topologyStructure(this.fixture.get(this.id)).shards.flatMap(({ master, replicas }) =>
      master && (myselfEntryOf(master)?.slots.length ?? 0) > 0 ? [{ master, replicas }] : [],
    );
  }

  /** The number of replicas of each master, in descending order. */
  spread(): number[] {
    return this.shards()
      .map((s) => s.replicas.length)
      .sort((a, b) => b - a);
  }

  ownerOf(slot: number): NodeSnapshot {
    const found = this.shards().find(({ master }) =>
      myselfEntryOf(master)?.slots.some(([a, b]) => slot >= a && slot <= b),
    );
    if (!found) throw new Error(`nobody owns ${slot}`);
    return found.master;
  }

  say(n: NodeSnapshot, ...args: string[]): Promise<unknown> {
    return this.fixture.run(n, 'CLUSTER', ...args);
  }

  firstSlot(master: NodeSnapshot): number {
    const first = myselfEntryOf(master)?.slots[0]?.[0];
    if (first === undefined) throw new Error(`${master.name} has no slot`);
    return first;
  }

  /** Creates keys of one slot on a node that owns or imports it. */
  async fill(at: NodeSnapshot, slot: number, count: number, mark = ''): Promise<void> {
    const connection = await this.fixture.monitor.connectionTo(at.id);
    const sets = this.#keysIn(slot, count, mark).flatMap((key) => [['ASKING'], ['SET', key, key]]);
    for (const reply of await connection.runAllSettled(sets, 20_000)) expect(reply).toBe('OK');
  }

  /** Moves some keys of a slot, as an interrupted operation would have done. */
  async carryOver(from: NodeSnapshot, to: NodeSnapshot, slot: number, count: number): Promise<void> {
    const keys = (await this.say(from, 'GETKEYSINSLOT', `${slot}`, `${count}`)) as string[];
    const { ip = '' } = requireContainer(to);
    await this.fixture.run(from, 'MIGRATE', ip, `${to.port}`, '', '0', '5000', 'KEYS', ...keys);
  }

  #keysIn(slot: number, count: number, mark: string): string[] {
    for (let tag = 0; ; tag++) {
      if (keySlot(`t${tag}`) !== slot) continue;
      return Array.from({ length: count }, (_, i) => `{t${tag}}${mark}${i}`);
    }
  }

  clusterId(n: NodeSnapshot): string {
    return myselfEntryOf(n)?.id ?? '';
  }

  well(): Promise<unknown> {
    return this.watch.expect(this.id, [], 40_000);
  }

  /**
   * Expects findings of exactly these rules, carries out the repair that one of them offers, and expects that rule to
   * have no findings afterwards. @returns the commands that were sent, with their nodes
   */
  async repair(rule: string, among: readonly string[] = [rule]): Promise<string[]> {
    const found = await this.watch.expect(this.id, among, 30_000);
    const said = await this.repairer.repair(this.id, this.repairIn(found, rule));
    await this.watch.expect(
      this.id,
      among.filter((r) => r !== rule),
      30_000,
    );
    return said;
  }

  /** The commands that a repair would send, with their nodes. */
  async preview(rule: string, found: readonly Finding[]): Promise<string[]> {
    return lines(agreed(await this.repairer.plan(this.id, this.repairIn(found, rule))));
  }

  repairIn(found: readonly Finding[], rule: string) {
    const remedy = found.find((f) => f.rule === rule)?.remedy;
    if (remedy?.kind !== 'action') throw new Error(`no repair of ${rule}`);
    return remedy.repair;
  }

  async allKeysAreThere(): Promise<void> {
    await this.fixture.monitor.queryNodes(this.id);
    for (let i = 0; i < KEYS; i++)
      expect(await this.fixture.run(this.ownerOf(keySlot(`k${i}`)), 'GET', `k${i}`), `k${i}`).toBe(`${i}`);
  }

  async dispose(): Promise<void> {
    this.repairer.dispose();
    this.watch.dispose();
    await this.fixture.dispose();
  }
}
