import { expect, onTestFinished, test } from 'vitest';
import { describeMove } from '../../../../fixtures/shard-model/moves';
import { SEQUENCES, simulate } from '../../../../fixtures/shard-model/sequences';
import { ensureImages } from '../../../../lab/images';
import { RealShard } from './real-shard';

/** Makes the moves of a sequence on real servers. A difference from the model is a fault of the model or of the product. */
export async function replay(sequence: string, image: string): Promise<void> {
  await ensureImages([image], () => {});
  const { begin, steps } = simulate(sequence);
  const shard = new RealShard(begin.setup, image);
  onTestFinished(() => shard.dispose());
  await shard.create();
  await shard.make({ kind: 'write', nodes: [0] }, begin);
  await shard.expectToBe(begin, 'at the beginning');
  for (const { move, outcome } of steps) {
    const { world, losses, backedUp } = outcome;
    const ended = await shard.make(move, world);
    const said = `${describeMove(move)}: ${ended?.stdout ?? ''}${ended?.stderr ?? ''}`;
    if (ended) expect(ended.code, said).toBe(losses.length > 0 ? 1 : 0);
    if (losses.length > 0) expect(said).toMatch(/--accept-loss|only copy of the data/);
    await shard.expectToBe(world, said);
    if (!ended) continue;
    for (const i of world.running)
      expect(await shard.isHeld(i), `whether ${i} is held after ${said}`).toBe(world.at(i).isHeld);
    let saved = 0;
    for (const [, backup = ''] of said.replace(/\s+/g, ' ').matchAll(/in the backup “(.+?)”/g))
      saved |= await shard.writesIn(backup, world);
    expect(saved, `the writes in backups after ${said}`).toBe(backedUp);
  }
}

const IMAGES = ['redis:7.0', 'redis:8.8', 'valkey/valkey:9.1'] as const;

/** The sequences are shared among the servers. With LAB_SERVERS=all, each runs all of them. */
export function replayOn(image: (typeof IMAGES)[number]): void {
  const own = SEQUENCES.filter(
    (_, i) => process.env.LAB_SERVERS === 'all' || IMAGES[i % IMAGES.length] === image,
  );
  for (const sequence of own) test(sequence, () => replay(sequence, image));
}
