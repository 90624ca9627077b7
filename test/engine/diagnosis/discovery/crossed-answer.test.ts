// @module-tag docker
import { afterAll, expect, test } from 'vitest';
import { ByHand } from '../../../fixtures/by-hand';

const hand = new ByHand();
afterAll(() => hand.dispose());

// Containers that start together may swap their addresses, while a question is on its way to the old one.
test('a replica that has once been given its master’s answer is asked again, and does not vanish', async () => {
  await hand.run('master', 'redis:8.0', 'redis-server');
  await hand.run('replica', 'redis:8.0', 'redis-server', '--replicaof', await hand.ip('master'), '6379');
  await hand.discover();
  const { monitor } = hand;

  monitor.discovery.onPollResult(hand.node('replica'), hand.node('master').pollResult);
  await monitor.refresh();
  await monitor.queryNodes(hand.of('master').id);

  const runIds = hand
    .of('master')
    .nodes.map(({ pollResult: answer }) => 'server' in answer && answer.server.runId);
  expect(new Set(runIds.filter(Boolean)).size).toBe(2);
});
