import { expect, test } from 'vitest';
import type { NodeSnapshot } from '../../../../src/core/model/snapshot';
import { NoReplyError } from '../../../../src/core/redis/reply';
import { type DrillClientConnections, DrillWriter } from '../../../../src/drills/drill/drill-client';

const forever = () => new Promise<never>(() => {});

const node = (name: string) => ({ id: name, name }) as NodeSnapshot;

// Over TLS, connecting to a frozen node takes 20 s to fail. Under sentinels, the search for the master connects to it too.
test.concurrent.for([
  ['connecting to', async () => node('old')],
  ['asking', forever],
] as const)(
  'a test client finds the new master although %s the old one hangs',
  async ([, staleSearch], context) => {
    const searches = [async () => node('old'), staleSearch];
    const written: string[] = [];
    let isFrozen = false;
    const reach = async (name: string) => (isFrozen && name === 'old' ? forever() : undefined);
    const connections = {
      connectionTo: (name: string) => ({ connect: () => reach(name) }),
      run: async ({ name }: NodeSnapshot) => {
        await reach(name);
        if (name === 'old' && written.length > 0) {
          isFrozen = true;
          throw new NoReplyError('no reply');
        }
        written.push(name);
      },
    } as unknown as DrillClientConnections;
    const writer = new DrillWriter(
      'key',
      async () => searches.shift()?.() ?? node('new'),
      connections,
      'freeze',
    );
    context.onTestFinished(() => void writer.stop());
    writer.start();
    await context.expect.poll(() => written.slice(0, 2), { timeout: 10_000 }).toEqual(['old', 'new']);
    expect(writer.writeErrors).toEqual([{ words: 'ETIMEDOUT no reply in time', times: 2 }]);
  },
);
