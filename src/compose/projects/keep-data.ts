/** Every fix and patch of Compose files is written through here, so that the next `up` deletes no data without a backup. */
import { homedir } from 'node:os';
import type { Application } from '../../core/application';
import { type Endpoint, hasEngineAt, resolveEndpoint } from '../../core/docker/connection/endpoint';
import { type Engine, within } from '../../core/docker/engine';
import { afterChanges, Failure, withCause } from '../../core/model/failure';
import type { ServerAtStake } from '../../core/model/observed/next-start';
import { LossRefused, type OperationContext } from '../../core/model/operation-context';
import type { Login } from '../../core/model/secrets';
import { type Text, text } from '../../core/model/text';
import { userAction } from '../../core/model/user-actions';
import { MAX_TIMER_MS } from '../../core/wait';
import { type DataPlace, findDataPlaces } from './data-places';

/** The engine on which a project would have run. */
export interface ProjectEngine {
  /** @returns undefined if the chosen engine does not exist, or is the built-in one @throws Failure */
  connect(): Promise<Engine | undefined>;
  /** Is asked for only if the project has left something on the engine. */
  application(): Promise<Application>;
  /** For servers whose password is not in their configuration. */
  login?(): Promise<Login | undefined>;
}

export const engineOf = (app: Application): ProjectEngine => ({
  connect: async () => ((await app.monitor.hasEngine()) ? app.monitor.connect() : undefined),
  application: async () => app,
});

/** Connects without a monitor, which would load far more code. The caller disposes of the engine. @throws Failure, Cancelled */
export async function openEngine(endpoint: Endpoint, signal: AbortSignal): Promise<Engine> {
  const { connectEngine, pingEngine } = await import('../../core/docker/connection/connect-engine');
  const engine = connectEngine(endpoint);
  await pingEngine(engine, signal).catch((error: unknown) => {
    engine.dispose();
    throw error;
  });
  return engine;
}

/** @throws Failure, Cancelled */
async function placesOn(
  source: ProjectEngine,
  servers: readonly ServerAtStake[],
  signal: AbortSignal,
): Promise<DataPlace[]> {
  if (servers.length === 0) return [];
  // Connecting has its own time limits, but cannot be canceled.
  const engine = await within(MAX_TIMER_MS, signal, () => source.connect());
  if (engine) return findDataPlaces(engine, servers, signal);
  await requireNoneOnDocker(servers, signal);
  return [];
}

/** Compose goes on using Docker while we use the built-in engine. @throws Failure, Cancelled */
async function requireNoneOnDocker(servers: readonly ServerAtStake[], signal: AbortSignal): Promise<void> {
  const endpoint = await resolveEndpoint({ env: process.env, home: homedir() });
  if (!(await hasEngineAt(endpoint))) return;
  const engine = await openEngine(endpoint, signal);
  try {
    if ((await findDataPlaces(engine, servers, signal)).length > 0)
      throw new Failure(text('It has run on {0}, which is not the chosen engine', endpoint.name), {
        next: text('Choose that engine first.'),
      });
  } finally {
    engine.dispose();
  }
}

/** A fix was withheld, because running servers would lose what is written to them after their backups. */
export class StopRefused extends Failure {
  /** @param containers their names */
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

export interface WriteOptions {
  /** The user has agreed that running servers are stopped with their backups. */
  readonly stopsServers?: boolean | undefined;
  /** Runs after the backups, while no server has been stopped. If it throws, none is. */
  readonly check?: () => void | Promise<void>;
}

/**
 * Backs up the data that some servers have on the engine, stops those that would take further writes, and then changes
 * the files. If it throws before any server was stopped, no backup is left.
 * @returns a sentence for each backup, and for each that the user has agreed to do without
 * @throws StopRefused; LossRefused if a backup is impossible; Cancelled; what `write` throws
 */
export async function writeAfterBackups(
  source: ProjectEngine,
  servers: readonly ServerAtStake[],
  operation: OperationContext,
  write: () => Promise<void>,
  { stopsServers = false, check }: WriteOptions = {},
): Promise<Text[]> {
  const remarks: Text[] = [];
  const doWithout = (what: Text, error: unknown): void => {
    if (!(error instanceof Failure)) throw error;
    const problem = text('{0} ({1}).', what, withCause(error));
    if (operation.acceptLoss) return void remarks.push(problem);
    const anyway = text('To apply it without a backup, use {0}.', userAction('acceptLoss'));
    throw new LossRefused(
      text('{0} The fix could delete it at the next start, so no file was changed', problem),
      {
        next: error.next ? text('{0} {1}', error.next, anyway) : anyway,
        remedies: ['acceptLoss'],
        cause: error,
      },
    );
  };
  const places = await placesOn(source, servers, operation.signal).catch((error: unknown) => {
    doWithout(text('The project may have data on the engine, which could not be backed up'), error);
    return [];
  });
  if (places.length === 0) {
    await check?.();
    await write();
    return remarks;
  }
  const { ProjectBackups } = await import('./project-backups');
  await using backups = new ProjectBackups(await source.application(), operation, await source.login?.());
  const toStop = await backups.findServersToStop(places);
  if (toStop.length > 0 && !stopsServers && !operation.acceptLoss) throw new StopRefused(toStop);
  try {
    if (stopsServers) await backups.blockWrites();
    const failed: DataPlace[] = [];
    for (const place of places)
      await backups.backUp(place).catch((error: unknown) => {
        doWithout(text('The data of {0} could not be backed up', place.name), error);
        failed.push(place);
      });
    await check?.();
    // In this order, a process that dies in between leaves no running server that the files have doomed.
    if (stopsServers) await backups.stopServers(failed);
    await write();
  } catch (error) {
    // The backup of a server without persistence is its only copy by now.
    if (backups.hasStoppedAny) throw afterChanges(error, backups.sentences);
    await backups.discard();
    throw error;
  }
  return [...backups.sentences, ...remarks];
}

/**
 * Whether a patch needs a backup first, for callers that only read. It does if that cannot be found out.
 * @throws Cancelled
 */
export async function needsBackup(
  app: Application,
  servers: readonly ServerAtStake[],
  operation: OperationContext,
): Promise<boolean> {
  try {
    const places = await placesOn(engineOf(app), servers, operation.signal);
    if (places.length === 0) return false;
    const { ProjectBackups } = await import('./project-backups');
    const backups = new ProjectBackups(app, operation);
    for (const place of places) if (await backups.mayHaveData(place)) return true;
    return false;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    app.log.warn(`the data of a Compose project: ${error.message}`);
    return true;
  }
}
