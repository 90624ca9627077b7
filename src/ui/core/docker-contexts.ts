import { homedir } from 'node:os';
import { join } from 'node:path';
import { Disposable, RelativePattern, Uri, workspace } from 'vscode';
import { builtInEngineFolder, startBuiltInEngine } from '../../core/docker/built-in-engine';
import { dockerConfigFolder, listDockerContexts } from '../../core/docker/contexts';
import {
  BUILT_IN_ENGINE_SETTING,
  type EngineEndpoint,
  isSameEngineEndpoint,
  resolveEngineEndpoint,
} from '../../core/docker/endpoint';
import { errorMessage, Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import type { EngineSession, EngineSessions } from '../../core/sessions/engine-sessions';
import { settings } from './settings';

/** The docker command writes several files at a time; changes within this interval are handled together, ms. */
const DEBOUNCE_DELAY_MS = 200;

/** VS Code's file watchers can miss a change, as seen on a busy machine, so contexts are also compared this often. ms */
const CONTEXT_POLL_INTERVAL_MS = 15_000;

/**
 * Follows the user's choice of engines: the settings, and the docker command's own configuration, which `docker context
 * use`, `create`, `update` and `rm` write. Reconnects sessions that now refer to another engine. An engine that has not
 * been needed yet is left alone.
 */
export function followDockerContext(sessions: EngineSessions): Disposable {
  const folder = Uri.file(dockerConfigFolder(process.env, homedir()));
  const contextsFolder = Uri.joinPath(folder, 'contexts');
  let timer: NodeJS.Timeout | undefined;
  const scheduleEndpointCheck = () => {
    clearTimeout(timer);
    timer = setTimeout(() => {
      for (const session of sessions.all) void reconnectIfEndpointChanged(session);
    }, DEBOUNCE_DELAY_MS);
  };
  return Disposable.from(
    watchFiles(new RelativePattern(folder, 'config.json'), scheduleEndpointCheck),
    watchFiles(new RelativePattern(contextsFolder, '**/*.{json,pem}'), scheduleEndpointCheck),
    pollContexts(scheduleEndpointCheck),
    settings.onDockerContextChange(() => {
      sessions.setAdditionalEngines(settings.additionalEngines());
      scheduleEndpointCheck();
    }),
    { dispose: () => clearTimeout(timer) },
  );
}

/**
 * Reconnects only if the endpoint changed: `docker login` writes the same file as `docker context use`, so most changes
 * are irrelevant.
 */
async function reconnectIfEndpointChanged({ requestedEngine, monitor }: EngineSession): Promise<void> {
  if (monitor.store.engineStatus.kind === 'idle') return;
  try {
    const configuredEndpoint = await engineEndpoint(requestedEngine);
    if (monitor.endpoint && isSameEngineEndpoint(monitor.endpoint, configuredEndpoint)) return;
  } catch (error) {
    // Reconnecting runs into the same error and reports it as the engine's state.
    monitor.log.warn(`docker configuration: ${errorMessage(error)}`);
  }
  await monitor.reconnect();
}

/** Calls back when the contexts differ from what they were at the previous comparison. */
function pollContexts(onChange: () => void): Disposable {
  let previous: string | undefined;
  const timer = setInterval(async () => {
    const current = await listDockerContexts(process.env, homedir()).then(JSON.stringify, errorMessage);
    if (previous !== undefined && current !== previous) onChange();
    previous = current;
  }, CONTEXT_POLL_INTERVAL_MS);
  return new Disposable(() => clearInterval(timer));
}

function watchFiles(pattern: RelativePattern, onChange: () => void): Disposable {
  const watcher = workspace.createFileSystemWatcher(pattern);
  const events = [watcher.onDidCreate, watcher.onDidChange, watcher.onDidDelete];
  return Disposable.from(watcher, ...events.map((on) => on(onChange)));
}

/**
 * The endpoint of one of this window's engines.
 * @param engineSetting a context's name or an address; undefined for the current engine
 * @throws Failure if it cannot be determined, or if the list already shows the same engine further up
 */
export async function engineEndpoint(engineSetting: string | undefined): Promise<EngineEndpoint> {
  const currentEndpoint = settings.endpoint();
  if (engineSetting === undefined) return currentEndpoint;
  const additionalEngines = settings.additionalEngines();
  const precedingEndpoints = additionalEngines
    .slice(0, Math.max(0, additionalEngines.indexOf(engineSetting)))
    .map(resolveEngineSetting);
  const endpoint = await resolveEngineSetting(engineSetting);
  for (const outcome of await Promise.allSettled([currentEndpoint, ...precedingEndpoints])) {
    // Endpoints that cannot be determined are reported in their own rows.
    if (outcome.status === 'rejected' || outcome.value.id !== endpoint.id) continue;
    throw new Failure(text('{0} is the same engine as {1}', engineSetting, outcome.value.name), {
      next: text('That engine is already shown, so you can hide this duplicate.'),
    });
  }
  return endpoint;
}

/**
 * As {@link resolveEngineEndpoint}, for connecting to the engine: the built-in engine is started if it is not running.
 */
export async function resolveEndpointAndStartBuiltIn(
  engineSetting: string | undefined,
): Promise<EngineEndpoint> {
  const endpoint = await engineEndpoint(engineSetting);
  if (endpoint.source === BUILT_IN_ENGINE_SETTING)
    await startBuiltInEngine(BUILT_IN_ENGINE_COMMAND_LINE, builtInEngineFolder(process.env, homedir()));
  return endpoint;
}

/** The built-in engine is a separate program, bundled next to this file. */
export const BUILT_IN_ENGINE_COMMAND_LINE = [process.execPath, join(__dirname, 'built-in-engine.js')];

const resolveEngineSetting = (setting: string) =>
  resolveEngineEndpoint({ setting, env: process.env, home: homedir() });
