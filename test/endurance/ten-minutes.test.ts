import { afterAll, expect, test } from 'vitest';
import { myselfEntryOf } from '../../src/core/model/cluster-facts';
import { keySlot } from '../../src/core/model/slots/key-slot';
import type { NodeSnapshot } from '../../src/core/model/snapshot';
import { render } from '../../src/core/model/text';
import { observedRole } from '../../src/core/model/topology';
import { Watch } from '../fixtures/findings-watch';
import { Fixture } from '../fixtures/fixture';
import { SERVERS } from '../fixtures/variants';
import { Machine } from './machine';

/** How long nothing may be found, ms; a shorter time by hand: HEALTHY_MINUTES=1. */
const LONG_MS = Number(process.env.HEALTHY_MINUTES ?? 10) * 60_000;
const WRITE_EVERY_MS = 500;
const SHAPES = ['replication', 'sentinel', 'cluster'] as const;

const fixture = new Fixture();
const watch = new Watch(fixture);
afterAll(async () => {
  watch.dispose();
  await fixture.dispose();
}, 180_000);

/** One topology for every version, the shapes in turn. All fifteen together keep two cores busy with being idle. */
test('ten minutes on healthy topologies of every version: nothing is found', {
  timeout: LONG_MS + 300_000,
}, async () => {
  const ids: string[] = [];
  for (const [i, image] of SERVERS.entries()) {
    const shape = SHAPES[i % SHAPES.length] ?? 'cluster';
    ids.push((await fixture.create(await fixture.spec(shape, image))).id);
  }
  for (const id of ids) fixture.monitor.setViewing(id, id);
  // They are made one after another on a busy machine: from here on nothing disturbs them.
  for (const id of ids) await watch.expect(id, [], 60_000);

  const told = new Set<string>();
  const looks = new Map<string, number>();
  const machine = new Machine();
  const look = () => {
    if (machine.stoodStill) return;
    for (const id of ids) {
      const found = watch.diagnostics.findingsOf(id);
      for (const { rule, what, evidence } of found)
        told.add(`${fixture.get(id).name}: ${rule}: ${render(what)} ${JSON.stringify(evidence)}`);
      if (fixture.get(id).nodes.every(isFresh)) looks.set(id, (looks.get(id) ?? 0) + 1);
    }
  };
  const stop = fixture.monitor.store.subscribe(look);
  const writing = { on: true };
  const writes = ids.map((id) => write(id, writing));
  const evidence = () =>
    ids.map((id) => Math.min(...watch.examined(id).nodes.map((n) => n.evidence?.at ?? 0)));
  const before = evidence();
  await new Promise((r) => setTimeout(r, LONG_MS));
  writing.on = false;
  stop();
  machine.dispose();
  const written = await Promise.all(writes);

  // As one text: of a failure the first line is what is kept.
  expect([...told].join(' | ')).toBe('');
  // They were looked at most of the time, evidence was gathered anew, and each took writes.
  for (const id of ids) expect(looks.get(id)).toBeGreaterThan(LONG_MS / 2000);
  if (LONG_MS > 120_000)
    for (const [i, at] of evidence().entries()) expect(at).toBeGreaterThan(before[i] ?? 0);
  for (const count of written) expect(count).toBeGreaterThan(LONG_MS / WRITE_EVERY_MS / 4);
});

/** Whether a node has answered within the last seconds. */
const isFresh = ({ pollResult }: NodeSnapshot): boolean =>
  'at' in pollResult && Date.now() - pollResult.at < 5000;

/** Writes to every master, as long as it is wanted. @returns how many writes were taken */
async function write(id: string, wanted: { readonly on: boolean }): Promise<number> {
  let taken = 0;
  while (wanted.on) {
    const masters = fixture.get(id).nodes.filter((n) => observedRole(n) === 'master');
    for (const master of masters) {
      const slot = myselfEntryOf(master)?.slots[0]?.[0];
      const write = fixture.run(master, 'SET', slot === undefined ? 'k' : keyIn(slot), '.'.repeat(100));
      // A server of a busy machine may be slow once: findings are the proof, not each write.
      await write.then(
        () => taken++,
        () => undefined,
      );
    }
    await new Promise((r) => setTimeout(r, WRITE_EVERY_MS));
  }
  return taken;
}

const keys = new Map<number, string>();

/** A key of a slot. */
function keyIn(slot: number): string {
  const known = keys.get(slot);
  if (known !== undefined) return known;
  for (let n = 0; ; n++) {
    if (keySlot(`k${n}`) !== slot) continue;
    keys.set(slot, `k${n}`);
    return `k${n}`;
  }
}
