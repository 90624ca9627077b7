import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { NEVER_ABORTED } from '../../../../src/core/model/operation-context';
import { ForwardedProgramsObserver } from '../../../../src/drills/drill/with-programs/drill-observers';
import {
  DrillProgramWatcher,
  type ObservedFaultPlan,
} from '../../../../src/drills/drill/with-programs/drill-programs';
import { programVerdict } from '../../../../src/drills/programs/program-impact';
import { FAULT, scene, TAKEOVER } from './traffic-scene';

const HOLD_MS = 8000;

const UNDONE = TAKEOVER + HOLD_MS;

beforeEach(() => void vi.useFakeTimers({ toFake: ['Date'], now: FAULT }));
afterEach(() => void vi.useRealTimers());

/** A drill that kills `old`, with a program that has been writing to this node. */
function drill(node: string) {
  const { log, connect, takeOver } = scene();
  const plan = {
    victim: { name: 'old' },
    holdMs: HOLD_MS,
    fault: 'kill',
    expectedRecovery: { kind: 'failover' },
  } as ObservedFaultPlan;
  const watch = new DrillProgramWatcher(
    new ForwardedProgramsObserver(log, 'forwarder', plan, async () => undefined),
    plan,
  );
  const client = connect(node);
  client.repeat('incr visits', FAULT);
  const undo = (heldMs?: number): void => {
    vi.setSystemTime(UNDONE);
    if (heldMs !== undefined) watch.describePendingPrograms(FAULT, heldMs);
    watch.beforeUndoingFault();
  };
  /** Each time that the drill waits for the program, 10 s pass. */
  const verdict = async (at: number) => {
    vi.setSystemTime(at);
    const report = () => void vi.setSystemTime(Date.now() + 10_000);
    const [impact] = (await watch.waitForProgramsAndJudge(FAULT, { signal: NEVER_ABORTED, report }))([]);
    return impact && { ...impact, verdict: programVerdict(impact) };
  };
  return { log, connect, takeOver, watch, client, undo, verdict };
}

test.each([
  [true, { verdict: 'failed', hung: true, silentMs: 13_750 }],
  [false, { verdict: 'unknown', silentMs: 0, pauseMs: 13_750 }],
])(
  'a program on a healthy shard that is silent until the fault is undone does not pass (turned away: %s)',
  async (isTurnedAway, expected) => {
    const { log, takeOver, watch, client, undo, verdict } = drill('other');
    await watch.beforeFault();
    if (isTurnedAway) log.noteConnectFailure('old');
    takeOver();
    undo(HOLD_MS);
    client.repeat('incr visits', UNDONE + 1750);
    expect(await verdict(UNDONE + 1750)).toMatchObject(expected);
  },
);

test('a program on a healthy shard that stalls until the takeover was interrupted', async () => {
  const { log, takeOver, watch, client, undo, verdict } = drill('other');
  await watch.beforeFault();
  log.noteConnectFailure('old');
  takeOver();
  for (let at = TAKEOVER + 250; at <= UNDONE; at += 250) client.call('incr visits', at);
  undo(0);
  expect(await verdict(UNDONE)).toMatchObject({ verdict: 'survived', silentMs: 5000 });
});

test('a program that comes back and then stops does not pass', async () => {
  const { connect, takeOver, watch, undo, verdict } = drill('old');
  await watch.beforeFault();
  takeOver();
  connect().repeat('incr visits', UNDONE);
  undo(0);
  expect(await verdict(UNDONE + 5000)).toMatchObject({ verdict: 'unknown', missingWork: ['INCR visits'] });
});

test('a program does not pass if the fault ended before it had moved, and was never held', async () => {
  const { connect, takeOver, watch, undo, verdict } = drill('old');
  await watch.beforeFault();
  takeOver();
  undo();
  connect().repeat('incr visits', UNDONE + 1750);
  expect(await verdict(UNDONE + 1750)).toMatchObject({ verdict: 'unknown', cutShort: true });
});

test('the fault waits for regular work that is late, and then expects it back', async () => {
  const { log, connect, watch, client } = drill('old');
  connect().send('blpop jobs', FAULT);
  vi.setSystemTime(FAULT + 3000);
  setImmediate(() => client.call('incr visits', Date.now()));
  await watch.waitUntilWorking(NEVER_ABORTED);
  await watch.beforeFault();
  expect(log.programs[0]?.workloads.get('write')?.mustResumeAfterFault).toBe(true);
  expect(log.hasOverdueWorkload(FAULT + 20_000)).toBe(false);
});
