// @module-tag release
// @module-tag docker
import { afterAll, expect, test } from 'vitest';
import { relistAllEngines } from '../../../../src/core/sessions/lookup';
import { ByHand } from '../../../fixtures/by-hand';

const hand = new ByHand();
afterAll(() => hand.dispose());

test('a command that looks once finds every stopped node, however many stopped containers there are', async () => {
  await hand.run('master', 'redis:8.0');
  const follow = ['redis-server', '--replicaof', await hand.ip('master'), '6379'];
  const replicas = Array.from({ length: 24 }, (_, i) => `replica-${i}`);
  for (const name of replicas) {
    const own = ['--name', hand.name(name), '--label', `t-found=${hand.prefix}`];
    await hand.docker('create', ...own, 'redis:8.0', ...follow);
  }
  await hand.until('the master answers', async () => (await hand.cli('master', 'PING')) === 'PONG');

  await relistAllEngines({ all: [{ monitor: hand.monitor }] } as never);

  const stopped = hand.inShort(hand.of('master')).filter((node) => node.endsWith(' created'));
  expect(stopped.sort()).toEqual(replicas.map((name) => `${name} created`).sort());
});
