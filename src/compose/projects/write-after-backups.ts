/** Every fix and patch of Compose files is written through here, so that the next `up` deletes no data without a backup. */
import { homedir } from 'node:os';
import type { Application } from '../../core/application';
import { type EngineEndpoint, mayEngineExistAt, resolveEngineEndpoint } from '../../core/docker/endpoint';
import { type Engine, runWithTimeout } from '../../core/docker/engine';
import { addChangesToFailure, describeWithCause, Failure } from '../../core/model/failure';
import type { ServerToBackUp } from '../../core/model/observed/next-start';
import type { OperationContext } from '../../core/model/operation-context';
import { LossNotAcceptedFailure } from '../../core/model/refuse-loss';
import type { Login } from '../../core/model/secrets';
import { type Text, text } from '../../core/model/text';
import { userActionTitle } from '../../core/model/user-actions';
import { MAX_TIMER_DELAY_MS } from '../../core/wait';
import { findDataLocations, type ProjectDataLocation } from './data-locations';

/** The engine on which a project would have run. */
export interface ProjectEngineAccess {
  /** @returns undefined if the chosen engine does not exist, or is the built-in one @throws Failure */
  connect(): Promise<Engine | undefined>;
  /** Called only if the project has left something on the engine. */
  getApplication(): Promise<Application>;
  /** For servers whose password is not in their configuration. */
  login?(): Promise<Login | undefined>;
}

export const projectEngineAccessOf = (app: Application): ProjectEngineAccess => ({
  connect: async () => ((await app.monitor.hasEngine()) ? app.monitor.connect() : undefined),
  getApplication: async () => app,
});

/** Connects without a monitor, which would load far more code. The caller disposes of the engine. @throws Failure, Cancelled */
export async function openEngine(endpoint: EngineEndpoint, signal: AbortSignal): Promise<Engine> {
  const { createEngineClient, pingEngine } = await import('../../core/docker/connect-engine');
  const engine = createEngineClient(endpoint);
  await pingEngine(engine, signal).catch((error: unknown) => {
    engine.dispose();
    throw error;
  });
  return engine;
}

/** @throws Failure, Cancelled */
async function findDataLocationsOnEngine(
  engineAccess: ProjectEngineAccess,
  servers: readonly ServerToBackUp[],
  signal: AbortSignal,
): Promise<ProjectDataLocation[]> {
  if (servers.length === 0) return [];
  // Connecting has its own time limits, but cannot be canceled.
  const engine = await runWithTimeout(MAX_TIMER_DELAY_MS, signal, () => engineAccess.connect());
  if (engine) return findDataLocations(engine, servers, signal);
  await assertNoDataOnDocker(servers, signal);
  return [];
}

/** Compose goes on using Docker while we use the built-in engine. @throws Failure, Cancelled */
async function assertNoDataOnDocker(servers: readonly ServerToBackUp[], signal: AbortSignal): Promise<void> {
  const endpoint = await resolveEngineEndpoint({ env: process.env, home: homedir() });
  if (!(await mayEngineExistAt(endpoint))) return;
  const engine = await openEngine(endpoint, signal);
  try {
    if ((await findDataLocations(engine, servers, signal)).length > 0)
      throw new Failure(text('It has run on {0}, which is not the chosen engine', endpoint.name), {
        next: text('Choose that engine first.'),
      });
  } finally {
    engine.dispose();
  }
}

/** A fix was withheld, because running servers would lose what is written to them after their backups. */
export class ServerStopNotAllowed extends Failure {
  /** @param containerNames the names of the containers that would have to be stopped */
  constructor(readonly containers: readonly string[]) {
    const names = containers.join(', ');
    super(
      text(
        'The fix could delete the keys of {0} at the next start, and a backup would lack all later writes, so no file was changed',
        names,
      ),
      {
        next: text('To back up and stop {0} now, as the next “up” would, add {1}.', names, '--stop-servers'),
      },
    );
  }
}

export interface WriteAfterBackupsOptions {
  /** The user has agreed that running servers are stopped with their backups. */
  readonly stopsServers?: boolean | undefined;
  /** Runs after the backups, while no server has been stopped. If it throws, none is. */
  readonly checkBeforeStopping?: () => void | Promise<void>;
}

/**
 * Backs up the data that some servers have on the engine, stops those that would take further writes, and then changes
 * the files. If it throws before any server was stopped, no backup is left.
 * @returns a sentence for each backup, and for each that the user has agreed to do without
 * @throws ServerStopNotAllowed; LossNotAcceptedFailure if a backup is impossible; Cancelled; what `writeFiles` throws
 */
export async function writeAfterBackups(
  engineAccess: ProjectEngineAccess,
  servers: readonly ServerToBackUp[],
  operation: OperationContext,
  writeFiles: () => Promise<void>,
  { stopsServers = false, checkBeforeStopping: check }: WriteAfterBackupsOptions = {},
): Promise<Text[]> {
  const remarks: Text[] = [];
  const skipBackupOrThrow = (what: Text, error: unknown): void => {
    if (!(error instanceof Failure)) throw error;
    const problem = text('{0} ({1}).', what, describeWithCause(error));
    if (operation.acceptLoss) return void remarks.push(problem);
    const acceptLossHint = text('To apply it without a backup, use {0}.', userActionTitle('acceptLoss'));
    throw new LossNotAcceptedFailure(
      text('{0} The fix could delete it at the next start, so no file was changed', problem),
      {
        next: error.next ? text('{0} {1}', error.next, acceptLossHint) : acceptLossHint,
        remedies: ['acceptLoss'],
        cause: error,
      },
    );
  };
  const locations = await findDataLocationsOnEngine(engineAccess, servers, operation.signal).catch(
    (error: unknown) => {
      skipBackupOrThrow(text('The project may have data on the engine, which could not be backed up'), error);
      return [];
    },
  );
  if (locations.length === 0) {
    await check?.();
    await writeFiles();
    return remarks;
  }
  const { ProjectBackups } = await import('./project-backups');
  await using backups = new ProjectBackups(
    await engineAccess.getApplication(),
    operation,
    await engineAccess.login?.(),
  );
  const containersToStop = await backups.findServersToStop(locations);
  if (containersToStop.length > 0 && !stopsServers && !operation.acceptLoss)
    throw new ServerStopNotAllowed(containersToStop);
  try {
    if (stopsServers) await backups.blockWrites();
    const failedLocations: ProjectDataLocation[] = [];
    for (const location of locations)
      await backups.backUp(location).catch((error: unknown) => {
        skipBackupOrThrow(text('The data of {0} could not be backed up', location.name), error);
        failedLocations.push(location);
      });
    await check?.();
    // In this order, a process that dies in between leaves no running server whose data the new files would delete.
    if (stopsServers) await backups.stopServers(failedLocations);
    await writeFiles();
  } catch (error) {
    // The backup of a server without persistence is its only copy by now.
    if (backups.hasStoppedServers) throw addChangesToFailure(error, backups.remarks);
    await backups.discardBackups();
    throw error;
  }
  return [...backups.remarks, ...remarks];
}

/**
 * Whether a patch needs a backup first, for callers that only read. It does if that cannot be found out.
 * @throws Cancelled
 */
export async function patchNeedsBackup(
  app: Application,
  servers: readonly ServerToBackUp[],
  operation: OperationContext,
): Promise<boolean> {
  try {
    const locations = await findDataLocationsOnEngine(projectEngineAccessOf(app), servers, operation.signal);
    if (locations.length === 0) return false;
    const { ProjectBackups } = await import('./project-backups');
    const backups = new ProjectBackups(app, operation);
    for (const location of locations) if (await backups.mayHaveData(location)) return true;
    return false;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    app.log.warn(`the data of a Compose project: ${error.message}`);
    return true;
  }
}
