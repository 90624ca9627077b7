// @module-tag release
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { Fixture } from '../../../fixtures/fixture';
import { ensureImages } from '../../../lab/images';
import { StateClient } from '../../../search/states/client';
import { planState, STATE_IMAGES } from '../../../search/states/plan-state';
import { Servers } from '../../../search/states/servers';
import { runState } from '../../../search/states/state-round';

const SEEDS = Array.from({ length: 10 }, (_, i) => i + 1);

beforeAll(() => ensureImages(STATE_IMAGES, () => {}), 600_000);

test.for(['replication', 'sentinel', 'cluster'] as const)(
  'the client of the search notices a missing key and a wrong value in a %s topology',
  async (shape) => {
    const fixture = new Fixture();
    const spec = await fixture.spec(shape, 'redis:8.0', shape === 'replication' ? {} : { clients: 'host' });
    const servers = new Servers(spec, undefined, () => {});
    const client = new StateClient(spec, undefined, servers);
    onTestFinished(async () => {
      await client.close();
      servers.close();
      await fixture.dispose();
    });
    await servers.watch((await fixture.create(spec)).nodes);
    await client.fill(100);
    expect(await client.readBack()).toEqual({ missing: [], stale: [], unreadable: undefined });

    const [master] = servers.masters;
    if (!master) throw new Error('there is no master');
    const [gone = '', changed = ''] = (await servers.send(master, ['KEYS', '*'])) as string[];
    await servers.send(master, ['DEL', gone], ['SET', changed, 'other']);
    expect(await client.readBack()).toEqual({ missing: [gone], stale: [changed], unreadable: undefined });
  },
);

/** `npm run search -- --states --seeds 7 --verbose` shows one of them. */
test.each(SEEDS)(
  'round %i from a damaged state loses no acknowledged write',
  async (seed) => {
    const { problem, course, logs } = await runState(planState(seed), () => {});
    expect(problem, [...course, logs].join('\n')).toBeUndefined();
  },
  600_000,
);
