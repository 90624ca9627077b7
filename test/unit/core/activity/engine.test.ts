import { expect, test } from 'vitest';
import { ActivityLog } from '../../../../src/core/activity/activity-log';
import { containerSubjectOf, engineActivityEvent } from '../../../../src/core/activity/engine-events';
import { observed } from '../../../fixtures/offline/observed';
import { read } from './recorded';

/** What a activity says after these events of one node, each a second after the other unless told otherwise. */
function after(
  ...events: readonly (string | { action: string; exitCode?: number; at?: number })[]
): string[] {
  const activity = new ActivityLog();
  const node = observed(0, { kind: 'pending' });
  for (const [i, given] of events.entries()) {
    const event = typeof given === 'string' ? { action: given } : given;
    const note = engineActivityEvent(
      { at: i * 1000, ...event },
      node,
      activity.lastContainerEvent(containerSubjectOf(node.id))?.state,
    );
    if (note) activity.add(note);
  }
  return activity.latestEntries(20).flatMap(read);
}

const die = (exitCode: number) => ({ action: 'die', exitCode });

test('the kill, die and stop events of one stop become a single entry', () => {
  expect(after('kill', die(0), 'network disconnect', 'stop')).toEqual(['engine: n0 stopped']);
});

test('a kill, a crash, a signal and an out-of-memory kill each get their own wording', () => {
  expect(after('kill', die(137), 'network disconnect')).toEqual(['engine: n0 was killed (exit code 137)']);
  expect(after(die(1))).toEqual(['engine: n0 exited (exit code 1)']);
  expect(after('kill', die(143))).toEqual(['engine: n0 was terminated by a signal (exit code 143)']);
  expect(after('oom', die(137))).toEqual([
    'engine: n0 was killed by the kernel: out of memory (exit code 137)',
  ]);
  expect(after('kill')).toEqual(['engine: n0 was sent a signal']);
});

test('a restart is recorded as a stop and a start, without the network events that come with them', () => {
  expect(after('kill', die(0), 'network disconnect', 'stop', 'network connect', 'start', 'restart')).toEqual([
    'engine: n0 stopped',
    'engine: n0 started',
  ]);
});

test('disconnecting a running container from its network and reconnecting it are both recorded', () => {
  expect(after('start', 'network disconnect', 'network connect')).toEqual([
    'engine: n0 started',
    'engine: n0 was disconnected from its network',
    'engine: n0 was reconnected to its network',
  ]);
});

test('pause, unpause, create and destroy are recorded; health checks and renames are not', () => {
  expect(after('create', 'start', 'pause', 'unpause', 'health_status: healthy', 'rename', 'destroy')).toEqual(
    [
      'engine: n0: container created',
      'engine: n0 started',
      'engine: n0 paused',
      'engine: n0 unpaused',
      'engine: n0: container removed',
    ],
  );
});
