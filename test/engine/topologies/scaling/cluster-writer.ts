import { claimedSlotsOf } from '../../../../src/core/model/cluster-facts';
import { keySlot } from '../../../../src/core/model/slots/key-slot';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { observedRole } from '../../../../src/core/model/topology';
import { clientFor } from '../../../bench/failover/clients';
import { Writer } from '../../../bench/failover/writer';
import type { Fixture } from '../../../fixtures/fixture';

export interface Kept {
  /** Writes that were acknowledged during the action. */
  readonly acknowledged: number;
  /** Acknowledged keys that their master lacks or holds with another value. */
  readonly lost: string[];
  /** Client errors of failed writes. */
  readonly errors: readonly string[];
}

/** Writes keys to all parts of a cluster's slot range during an action, then checks every acknowledged one. */
export async function whileWriting(fixture: Fixture, id: string, act: () => Promise<unknown>): Promise<Kept> {
  const writer = new Writer(
    clientFor(fixture.get(id), (await fixture.monitor.credentials.secretsOf(id)).password),
    'w',
  );
  await writer.start();
  const before = writer.acknowledged;
  let written: Awaited<ReturnType<Writer['stop']>>;
  try {
    await act();
  } finally {
    written = await writer.stop();
  }
  const now = await fixture.monitor.queryNodes(id);
  if (!now) throw new Error('it is gone');
  return {
    acknowledged: written.acknowledged - before,
    errors: written.errors,
    lost: await lostKeys(fixture, now, writer, written.acknowledged),
  };
}

async function lostKeys(
  fixture: Fixture,
  now: TopologySnapshot,
  writer: Writer,
  count: number,
): Promise<string[]> {
  const lost: string[] = [];
  const numbers = Array.from({ length: count }, (_, i) => i);
  for (const master of now.nodes.filter((n) => observedRole(n) === 'master')) {
    const slots = claimedSlotsOf(master);
    const mine = numbers.filter((i) => {
      const slot = keySlot(writer.key(i));
      return slots.some(([first, last]) => slot >= first && slot <= last);
    });
    const connection = await fixture.monitor.connectionTo(master.id);
    const found = await connection.runAllSettled(
      mine.map((i) => ['GET', writer.key(i)]),
      10_000,
    );
    for (const [at, i] of mine.entries()) if (found[at] !== writer.value(i)) lost.push(writer.key(i));
  }
  return lost;
}
