// @module-tag docker
import { expect, onTestFinished, test } from 'vitest';
import { stopServerContainer } from '../../../../src/core/docker/servers/stop-server';
import { ByHand } from '../../../fixtures/by-hand';

interface Event {
  readonly Action: string;
  readonly Actor: { readonly Attributes: { readonly execID: string } };
  readonly timeNano: number;
}

test('a server that saves behind an init process and a shell is checked with pauses', async () => {
  const hand = new ByHand();
  onTestFinished(() => hand.dispose(), 60_000);
  await hand.run('a', '--init', 'redis:8.0', 'sh', '-c', 'redis-server --rdb-key-save-delay 3000000; true');
  await expect.poll(() => hand.cli('a', 'SET', 'k', 'slow')).toBe('OK');
  const since = Date.now() / 1000;
  await stopServerContainer(await hand.monitor.connect(), hand.name('a'));
  const until = Date.now() / 1000;
  const events = await hand.docker(
    ...['events', '--since', `${since}`, '--until', `${until}`, '--format', '{{json .}}'],
    ...['-f', `container=${hand.name('a')}`, '-f', 'event=exec_create', '-f', 'event=exec_die'],
  );
  expect(await hand.docker('logs', hand.name('a'))).toContain('DB saved on disk');
  const all: Event[] = events.split('\n').map((line) => JSON.parse(line));
  const [first, second] = all.filter(({ Action }) => Action.includes('kill -TERM'));
  const ended = all.findLast(({ Actor }) => Actor.Attributes.execID === first?.Actor.Attributes.execID);
  // From the end of the first check to the start of the second, in ms. A busy machine can only make that longer.
  expect((Number(second?.timeNano) - Number(ended?.timeNano)) / 1e6).toBeGreaterThan(450);
});
