import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type {
  ActivityEvent,
  ContainerAction,
  FailoverEventRole,
} from '../../../../src/core/activity/activity-event';
import { ActivityLog } from '../../../../src/core/activity/activity-log';
import { engineActivityEvent } from '../../../../src/core/activity/engine-events';
import { IN_PROGRESS_STATE } from '../../../../src/core/activity/grouped-events';
import type { ActivityEntry } from '../../../../src/core/model/activity-entry';
import type { DrillReport } from '../../../../src/core/model/observed/drill-report';
import type { ClientImpactReport } from '../../../../src/core/model/observed/program-impact';
import { render, text } from '../../../../src/core/model/text';
import { toSharedActivityEntry } from '../../../../src/core/stored/activity';
import { type ActivityEntries, applyActivityChange } from '../../../../webview-ui/state/activity-entries';

const [OLD, NEW] = ['t/n0', 't/n1'];

const event = (at: number, subject: string, state: string, more: Partial<ActivityEvent>): ActivityEvent => ({
  at,
  subject,
  state,
  kind: 'role',
  severity: 'info',
  what: text('{0}', `${subject} ${state}`),
  nodes: [OLD],
  ...more,
});

function engineEvent(at: number, action: string): ActivityEvent {
  const made = engineActivityEvent({ action, at }, { id: OLD, name: 'n0', shard: 0 }, undefined);
  if (!made) throw new Error(`${action} makes no event`);
  return { ...made, isTimeExact: true };
}

const promotion = (at: number, isTimeExact = true): ActivityEvent =>
  event(at, `role ${NEW}`, 'master', {
    isTimeExact,
    nodes: [NEW],
    failoverRole: { role: 'promotion', shard: 0, node: NEW, oldMaster: OLD },
  });

const failoverStep = (at: number, name: string, failoverRole: FailoverEventRole): ActivityEvent =>
  event(at, name, 'told', { kind: 'operation', what: text('{0}', name), nodes: [OLD, NEW], failoverRole });

const request = (at: number): ActivityEvent =>
  failoverStep(at, 'Failing over', { role: 'begin', shard: 0, oldMaster: OLD, isPlanned: true });

const result = (at: number): ActivityEvent => failoverStep(at, 'Failed over', { role: 'result', shard: 0 });

/** A window with its dashboard, and a process that runs an operation: the window itself, or a command line. */
class Scene {
  readonly window = new ActivityLog('.window');
  readonly runner: ActivityLog;
  readonly #arrivals: { readonly at: number; readonly deliver: () => void }[] = [];

  constructor(isCommandLine: boolean) {
    this.runner = isCommandLine ? new ActivityLog('.cli') : this.window;
  }

  add(log: ActivityLog, one: ActivityEvent, delayMs = 0): void {
    this.#arrivals.push({ at: one.at + delayMs, deliver: () => log.add(one) });
  }

  /** A command line misses what arrives after its end. */
  observe(one: ActivityEvent, delayMs: number, runnerEndsAt: number): void {
    this.add(this.window, one, delayMs);
    if (this.runner !== this.window && one.at + delayMs < runnerEndsAt) this.add(this.runner, one, delayMs);
  }

  run(name: string, actionsShownAsSteps: ContainerAction[], from: number, to: number): void {
    const begin = event(from, name, IN_PROGRESS_STATE, { kind: 'operation', actionsShownAsSteps });
    const end = { at: to, state: 'told', what: text('{0}', name), replacesStates: [IN_PROGRESS_STATE] };
    this.add(this.runner, begin);
    this.add(this.runner, { ...begin, ...end });
  }

  /** Each process reads what the other has stored. */
  share(at: number): void {
    const deliver = (): void => {
      const ofWindow = this.window.sharedEntries();
      this.window.merge(this.runner.sharedEntries());
      this.runner.merge(ofWindow);
    };
    if (this.runner !== this.window) this.#arrivals.push({ at, deliver });
  }

  /** The window's entries, oldest first, once it is clear that a dashboard which followed each change has the same. */
  play(): string[] {
    this.share(1_000_000);
    let dashboard: ActivityEntries = [];
    let revision = 0;
    for (const { deliver } of this.#arrivals.toSorted((a, b) => a.at - b.at)) {
      deliver();
      dashboard = applyActivityChange(dashboard, this.window.changesSince(revision));
      revision = this.window.revision;
    }
    expect(dashboard.toReversed()).toEqual(this.window.latestEntries(50));
    return headlines(this.window);
  }
}

const headlines = (log: ActivityLog): string[] => log.latestEntries(50).map(({ what }) => render(what));

const slowly = fc.integer({ min: 1, max: 30_000 });

/** How long the engine takes to act, to report that and to answer, and when the processes share their entries. */
const slowEngine = fc.record({
  isCommandLine: fc.boolean(),
  actsAfterMs: slowly,
  reportsAfterMs: fc.integer({ min: 0, max: 2500 }),
  answersAfterMs: slowly,
  sharesAt: fc.integer({ min: 0, max: 70_000 }),
});

test('a kill is one entry, before the failover that it caused', async () => {
  await fc.assert(
    fc.property(slowEngine, ({ isCommandLine, actsAfterMs, reportsAfterMs, answersAfterMs, sharesAt }) => {
      const scene = new Scene(isCommandLine);
      const [actsAt, endsAt] = [1000 + actsAfterMs, 1000 + actsAfterMs + answersAfterMs];
      scene.run('Killed', ['end'], 1000, endsAt);
      scene.observe(engineEvent(actsAt, 'die'), reportsAfterMs, endsAt);
      scene.add(scene.window, promotion(actsAt + 5400));
      scene.share(sharesAt);
      expect(scene.play()).toEqual(['Killed', 'n0 → n1: a new master after 5.4 s']);
    }),
  );
});

test('a start is one entry, before the first answer, also if the engine dates it later', async () => {
  await fc.assert(
    fc.property(slowEngine, ({ isCommandLine, actsAfterMs, reportsAfterMs, answersAfterMs, sharesAt }) => {
      const scene = new Scene(isCommandLine);
      const [actsAt, endsAt] = [1000 + actsAfterMs, 1000 + actsAfterMs + answersAfterMs];
      scene.run('Started', ['start'], 1000, endsAt);
      scene.observe(engineEvent(actsAt + reportsAfterMs, 'start'), 0, endsAt);
      scene.add(scene.window, event(actsAt + 200, 'seen n0', 'up', { kind: 'sentinel' }));
      scene.share(sharesAt);
      expect(scene.play()).toEqual(['Started', 'seen n0 up']);
    }),
  );
});

test('a start is one entry if the command line shares it before the engine reports it', () => {
  const scene = new Scene(true);
  scene.run('Started', ['start'], 1000, 2000);
  scene.share(2100);
  scene.add(scene.window, engineEvent(1900, 'start'), 500);
  expect(scene.play()).toEqual(['Started']);
});

test('a cut stands before the connection that it broke', async () => {
  await fc.assert(
    fc.property(slowEngine, ({ isCommandLine, actsAfterMs, reportsAfterMs, answersAfterMs, sharesAt }) => {
      const scene = new Scene(isCommandLine);
      const [actsAt, endsAt] = [1000 + actsAfterMs, 1000 + actsAfterMs + answersAfterMs];
      scene.run('Cut off', [], 1000, endsAt);
      scene.observe(event(actsAt, 'follows n1', 'lost', { nodes: [NEW] }), reportsAfterMs, endsAt);
      scene.share(sharesAt);
      expect(scene.play()).toEqual(['Cut off', 'follows n1 lost']);
    }),
  );
});

test('a planned failover is one entry, before what follows its promotion, whatever each process saw of it', async () => {
  const observations = fc.record({
    runnerSeesAfterMs: fc.integer({ min: 0, max: 50_000 }),
    hasSentinels: fc.boolean(),
    isTimeExact: fc.boolean(),
  });
  await fc.assert(
    fc.property(slowEngine, observations, (engine, { runnerSeesAfterMs, hasSentinels, isTimeExact }) => {
      const scene = new Scene(engine.isCommandLine);
      const actsAt = 1000 + engine.actsAfterMs;
      const endsAt = actsAt + engine.answersAfterMs;
      scene.add(scene.runner, request(1000));
      scene.add(scene.runner, result(endsAt));
      const seen = promotion(isTimeExact ? actsAt : actsAt + engine.reportsAfterMs, isTimeExact);
      scene.add(scene.window, seen, engine.reportsAfterMs);
      if (engine.isCommandLine && actsAt + runnerSeesAfterMs < endsAt)
        scene.add(scene.runner, promotion(actsAt + runnerSeesAfterMs, false));
      if (hasSentinels) {
        const bySentinel = (at: number, name: string, failoverRole: FailoverEventRole): void =>
          scene.add(scene.window, event(at, name, 's1', { kind: 'sentinel', failoverRole }));
        bySentinel(1001, 'try', { role: 'begin', shard: 0, oldMaster: OLD });
        bySentinel(actsAt + 5000, 'end', { role: 'end', shard: 0 });
      }
      scene.add(scene.window, event(actsAt + 3000, 'history n1', 'anew', {}));
      scene.share(engine.sharesAt);
      expect(scene.play()).toEqual(['Failed over', 'history n1 anew']);
    }),
    { numRuns: 500 },
  );
});

test('a start that has waited for a failover stands after it', () => {
  const scene = new Scene(false);
  scene.add(scene.window, engineEvent(1000, 'die'));
  scene.run('Started', ['start'], 2000, 9000);
  scene.add(scene.window, promotion(6400));
  scene.add(scene.window, engineEvent(8000, 'start'));
  expect(scene.play()).toEqual(['n0 → n1: a new master after 5.4 s', 'Started']);
});

test('a drill, which is recorded at its end, stands before the failover that it caused', () => {
  const scene = new Scene(false);
  const drill = { at: 1000 } as DrillReport;
  scene.add(scene.window, event(500, 'seen n1', 'up', { kind: 'sentinel' }));
  scene.add(scene.window, engineEvent(1000, 'die'));
  scene.add(scene.window, promotion(6400));
  scene.add(scene.window, event(20_000, 'drill', 'told', { kind: 'operation', drill }));
  expect(scene.play()).toEqual(['seen n1 up', 'drill told', 'n0 → n1: a new master after 5.4 s']);
});

test('operations that an earlier release stored get their place too, unless they failed', () => {
  const stored = (id: string, at: number, more: Partial<ActivityEntry>): ActivityEntry => ({
    id,
    at,
    kind: 'operation',
    severity: 'info',
    what: text('{0}', id),
    nodes: [OLD],
    ...more,
  });
  const log = new ActivityLog();
  const entries = [
    stored('without an end', 500, {}),
    stored('move failed', 900, { resultAt: 9500, severity: 'error' }),
    stored('killed', 1000, { resultAt: 9000 }),
    stored('failover', 1100, { resultAt: 6500, kind: 'failover' }),
  ];
  log.merge(entries.map(toSharedActivityEntry));
  expect(headlines(log)).toEqual(['without an end', 'killed', 'failover', 'move failed']);
});

test.each([
  ['good', { what: 'Failed over', severity: 'info', details: ['shop is fine.'] }],
  ['warning', { what: 'Failed over shop is fine.', severity: 'warning', details: undefined }],
] as const)(
  'a %s report on programs is part of the failover’s entry, also minutes later',
  (severity, expected) => {
    const programs: ClientImpactReport = {
      at: 900,
      cause: text('Failover'),
      shape: 'sentinel',
      programs: [],
    };
    const report = failoverStep(200_000, 'report', {
      role: 'impact',
      shard: 0,
      summary: text('shop is fine.'),
    });
    const log = new ActivityLog();
    for (const one of [request(1000), promotion(1100), result(1200), { ...report, severity, programs }])
      log.add(one);
    expect(
      log.latestEntries(50).map((one) => ({
        ...one,
        what: render(one.what),
        details: one.details?.map((line) => render(line)),
      })),
    ).toMatchObject([{ ...expected, programs }]);
  },
);

test('a report on programs that arrives after the next failover still joins its own', () => {
  const report = (at: number, beganAt: number): ActivityEvent => ({
    ...failoverStep(at, `report ${at}`, { role: 'impact', shard: 0, summary: text('shop is fine.') }),
    programs: { at: beganAt, cause: text('Failover'), shape: 'sentinel', programs: [] },
  });
  const log = new ActivityLog();
  for (const at of [1000, 100_000])
    for (const one of [request(at), promotion(at + 100), result(at + 200)]) log.add(one);
  log.add(report(110_000, 900));
  log.add(report(120_000, 99_900));
  expect(log.latestEntries(50).map(({ programs }) => programs?.at)).toEqual([900, 99_900]);
});

test.each([
  [5000, 'n0 → n1: a new master after about 5.4 s, including 5.0 s to detect the failure'],
  [undefined, 'n0 → n1: a new master 436 ms after SDOWN, plus the time to detect the failure'],
])('a failover whose cause was not seen does not hide a wait of %s ms', (detectionMs, headline) => {
  const log = new ActivityLog();
  const failoverRole = { role: 'suspicion', shard: 0, node: OLD, detectionMs } as const;
  log.add(event(6000, 'seen n0', 'down', { kind: 'sentinel', failoverRole }));
  log.add(promotion(6436));
  expect(headlines(log)).toEqual([headline]);
});
