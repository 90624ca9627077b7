import type { SlotStats } from '../../../src/core/model/slots/slot-stats';
import type { Opened } from '../open-page';
import { NOW } from './nodes';

/** A pseudorandom number between 0 and 1, always the same for the same n. */
const noise = (n: number) => Math.abs(Math.sin(n * 12.9898) * 43758.5453) % 1;

/** Evenly distributed keys, except for one crowded slot. The third master reports nothing. */
export const crowdedSlot: SlotStats = {
  at: NOW,
  metrics: {
    keys: Array.from({ length: 16384 }, (_, slot) => {
      if (slot > 10_922) return -1;
      return slot === 8363 ? 184 : Math.round(20 * noise(slot) + (slot % 3000 < 40 ? 60 : 0));
    }),
  },
  mastersWithoutStats: [
    { node: 'orders-7004', why: "NOPERM User default has no permissions to run 'cluster|slot-stats'" },
  ],
};

/** Selects "keys" on the ribbon and sends the extension's answer. */
export async function lookAtHeat({ page, send, sent }: Opened, heat: SlotStats): Promise<void> {
  await page.locator('.shape .filters button').nth(1).click();
  const asked = (await sent()).findLast((m) => m.kind === 'call' && m.call.name === 'slotStats');
  if (asked?.kind !== 'call') throw new Error('heat was not asked for');
  await send({ kind: 'reply', id: asked.id, result: { ok: true, value: heat } });
}
