import type { NodeSnapshot } from '../../src/core/model/snapshot';
import type { Testbed } from './testbed';

/** The node refuses keys of slots that it does not own. Those are written to their own master. */
const SCRIPT = `
for i = ARGV[1], ARGV[2] do redis.pcall('SET', 'key:' .. i, string.rep('x', 32)) end
return redis.call('DBSIZE')`;
/** Keys per script call. The server answers nobody else while the script runs. */
const CHUNK = 20_000;

/** Writes keys into a cluster, each to the master of its slot. @returns how many there are */
export async function fillCluster(
  testbed: Testbed,
  masters: readonly NodeSnapshot[],
  keys: number,
): Promise<number> {
  let total = 0;
  for (const master of masters) {
    let size = 0;
    for (let first = 1; first <= keys; first += CHUNK) {
      const last = Math.min(first + CHUNK - 1, keys);
      size = Number(await testbed.run(master, 'EVAL', SCRIPT, '0', `${first}`, `${last}`));
    }
    total += size;
  }
  return total;
}
