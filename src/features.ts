// The one place that hands the core and the earlier folders the features they need from later folders.

import { MigrationRegistry } from './core/activity/running-migrations';
import type { Application, ClosableApplication, FeatureHooks } from './core/application';
import {
  EngineMonitor,
  type EngineMonitorOptions,
  type MonitorFeatures,
} from './core/monitor/engine-monitor';
import { EngineSession, EngineSessions, type SessionFeatures } from './core/sessions/engine-sessions';
import { TopologyLocks } from './core/sessions/topology-locks';
import { ServerDiscovery } from './diagnosis/discovery/discovery';
import { Diagnostics } from './diagnosis/evidence/diagnostics';
import { exerciseTrackerOf } from './learn/exercises/exercise-tracker';
import { ExerciseProgressWriter, listLiveExercises } from './learn/exercises/exercise-volumes';
import { watchPartitionedWrites } from './topologies/lost-writes/watch-partitioned-writes';

const loadOnDemand = (): Promise<typeof import('./on-demand')> => import('./on-demand');

export const FEATURES: MonitorFeatures & SessionFeatures & FeatureHooks = {
  createDiscoverer: (options) => new ServerDiscovery(options),
  createDiagnoser: (source, isMigratingSlots) => new Diagnostics(source, isMigratingSlots),
  createSnapshotAnnotator: exerciseTrackerOf,
  trackManualProgress: (monitor, diagnostics) =>
    new ExerciseProgressWriter(monitor, diagnostics, async (id) =>
      (await loadOnDemand()).recordEvidenceForExerciseReport(monitor, id),
    ),
  trackLostWrites: (monitor) =>
    watchPartitionedWrites(monitor, async (...args) =>
      (await loadOnDemand()).countUnreplicatedWritesFromBacklog(...args),
    ),
  // Every command looks for interrupted drills, and hardly any finds one.
  undoInterruptedDrills: async (app, ...rest) =>
    app.monitor.store.interruptedDrills.length > 0
      ? (await loadOnDemand()).undoInterruptedDrillsOf(app, ...rest)
      : [],
  observeClientPrograms: async (...args) => (await loadOnDemand()).runWhileObservingPrograms(...args),
  clientProgramNames: async (...args) => (await loadOnDemand()).listConnectedProgramNames(...args),
  beforeNodeAction: async (...args) => (await loadOnDemand()).prepareToRecordNodeAction(...args),
  async beforeTopologyRemoval(app, id) {
    const exercises = await listLiveExercises(await app.monitor.connect(), app.monitor.store);
    if (exercises.some(({ topology }) => topology.id === id))
      await (await loadOnDemand()).storeExerciseResult(app, id);
  },
  predictNextComposeStart: async (...args) => (await loadOnDemand()).predictNextStart(...args),
};

export const createEngineMonitor = (options: EngineMonitorOptions): EngineMonitor =>
  new EngineMonitor(options, FEATURES);

/**
 * An application without an editor, on a single engine.
 * @param processLabel how other windows and processes refer to this one
 */
export function createHeadlessApplication(
  monitor: EngineMonitor,
  processLabel: string,
  version: string,
  notify: Application['notify'] = () => {},
): ClosableApplication {
  const migrations = new MigrationRegistry();
  const locks = new TopologyLocks(() => processLabel);
  const isMigratingSlots = (id: string) => migrations.progressOf(id) !== undefined;
  const session = new EngineSession(
    { requestedEngine: undefined, monitor, intervalMs: () => 1000, isMovingSlots: isMigratingSlots },
    FEATURES,
  );
  const sessions = new EngineSessions(() => session);
  const { activity, diagnostics } = session;
  const app: ClosableApplication = {
    monitor,
    engineSessions: sessions,
    featureHooks: FEATURES,
    log: monitor.log,
    activity,
    migrations,
    diagnostics,
    locks,
    version,
    contextForEngineOf: () => app,
    notify,
    maxBlockingCallMs: () => 20,
    async close() {
      await Promise.all([locks.release(), session.flush()]);
      sessions.dispose();
    },
  };
  return app;
}
