// The one place at which the core and the earlier folders are handed what they need of later ones.

import { Migrations } from './core/activity/running-migrations';
import type { Application, ClosableApplication, Features } from './core/application';
import { TopologyLocks } from './core/locks/topology-locks';
import {
  EngineMonitor,
  type EngineMonitorOptions,
  type MonitorFeatures,
} from './core/monitor/engine-monitor';
import { EngineSession, EngineSessions, type SessionFeatures } from './core/monitor/engine-sessions';
import { Discovery } from './diagnosis/discovery/discovery';
import { Diagnostics } from './diagnosis/evidence/diagnostics';
import { ExerciseVolumes, listExercises } from './learn/exercises/exercise-volumes';
import { advance } from './learn/exercises/goals/progress';
import { keepCounting } from './topologies/lost-writes/keep-counting';

const onDemand = (): Promise<typeof import('./on-demand')> => import('./on-demand');

export const FEATURES: MonitorFeatures & SessionFeatures & Features = {
  createDiscoverer: (options) => new Discovery(options),
  createDiagnoser: (source, isMoving) => new Diagnostics(source, isMoving),
  advanceExercise: advance,
  keepExercises: (monitor, diagnostics) =>
    new ExerciseVolumes(monitor, diagnostics, async (id) => (await onDemand()).collectEvidence(monitor, id)),
  keepCounting: (monitor) =>
    keepCounting(monitor, async (...args) => (await onDemand()).countFromBacklog(...args)),
  // Every command looks for interrupted drills, and hardly any finds one.
  undoInterruptedDrills: async (app, ...rest) =>
    app.monitor.store.interruptedDrills.length > 0
      ? (await onDemand()).undoInterruptedDrills(app, ...rest)
      : [],
  observePrograms: async (...args) => (await onDemand()).observingPrograms(...args),
  programNames: async (...args) => (await onDemand()).programNames(...args),
  recordAction: async (...args) => (await onDemand()).recordingAction(...args),
  async keepResult(app, id) {
    const exercises = await listExercises(await app.monitor.connect(), app.monitor.store);
    if (exercises.some(({ topology }) => topology.id === id)) await (await onDemand()).keepResult(app, id);
  },
  nextStartOf: async (...args) => (await onDemand()).nextStartOf(...args),
};

export const createMonitor = (options: EngineMonitorOptions): EngineMonitor =>
  new EngineMonitor(options, FEATURES);

/**
 * An application without an editor, on a single engine.
 * @param place how other windows and processes refer to this one
 */
export function applicationOn(
  monitor: EngineMonitor,
  place: string,
  version: string,
  notify: Application['notify'] = () => {},
): ClosableApplication {
  const migrations = new Migrations();
  const locks = new TopologyLocks(() => place);
  const isMoving = (id: string) => migrations.of(id) !== undefined;
  const session = new EngineSession(
    { asked: undefined, monitor, intervalMs: () => 1000, isMoving },
    FEATURES,
  );
  const sessions = new EngineSessions(() => session);
  const { timeline, diagnostics } = session;
  const app: ClosableApplication = {
    monitor,
    sessions,
    features: FEATURES,
    log: monitor.log,
    timeline,
    migrations,
    diagnostics,
    locks,
    version,
    at: () => app,
    notify,
    blockBudgetMs: () => 20,
    async close() {
      await Promise.all([locks.release(), session.flush()]);
      sessions.dispose();
    },
  };
  return app;
}
