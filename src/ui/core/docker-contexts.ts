import { homedir } from 'node:os';
import { join } from 'node:path';
import { Disposable, RelativePattern, Uri, workspace } from 'vscode';
import { builtInFolder, startBuiltInEngine } from '../../core/docker/connection/built-in-engine';
import { dockerConfigFolder, listContexts } from '../../core/docker/connection/contexts';
import {
  BUILT_IN,
  type Endpoint,
  isSameEndpoint,
  resolveEndpoint,
} from '../../core/docker/connection/endpoint';
import { errorMessage, Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import type { EngineSession, EngineSessions } from '../../core/monitor/engine-sessions';
import { settings } from './settings';

/** The docker command writes several files at a time; changes within this interval are handled together, ms. */
const SETTLE_MS = 200;

/** VS Code's file watchers can miss a change, as seen on a busy machine, so contexts are also compared this often. ms */
const COMPARE_MS = 15_000;

/**
 * Follows the user's choice of engines: the settings, and the docker command's own configuration, which `docker context
 * use`, `create`, `update` and `rm` write. Reconnects sessions that now refer to another engine. An engine that has not
 * been needed yet is left alone.
 */
export function followDockerContext(sessions: EngineSessions): Disposable {
  const folder = Uri.file(dockerConfigFolder(process.env, homedir()));
  const contexts = Uri.joinPath(folder, 'contexts');
  let timer: NodeJS.Timeout | undefined;
  const soon = () => {
    clearTimeout(timer);
    timer = setTimeout(() => {
      for (const session of sessions.all) void keepUp(session);
    }, SETTLE_MS);
  };
  return Disposable.from(
    watched(new RelativePattern(folder, 'config.json'), soon),
    watched(new RelativePattern(contexts, '**/*.{json,pem}'), soon),
    compared(soon),
    settings.onDockerContextChange(() => {
      sessions.fit(settings.enginesBeside());
      soon();
    }),
    { dispose: () => clearTimeout(timer) },
  );
}

/**
 * Reconnects only if the endpoint changed: `docker login` writes the same file as `docker context use`, so most changes
 * are irrelevant.
 */
async function keepUp({ asked, monitor }: EngineSession): Promise<void> {
  if (monitor.store.engine.kind === 'idle') return;
  try {
    const meant = await engineEndpoint(asked);
    if (monitor.endpoint && isSameEndpoint(monitor.endpoint, meant)) return;
  } catch (error) {
    // Reconnecting runs into the same error and reports it as the engine's state.
    monitor.log.warn(`docker configuration: ${errorMessage(error)}`);
  }
  await monitor.reconnect();
}

/** Calls back when the contexts differ from what they were at the previous comparison. */
function compared(changed: () => void): Disposable {
  let before: string | undefined;
  const timer = setInterval(async () => {
    const now = await listContexts(process.env, homedir()).then(JSON.stringify, errorMessage);
    if (before !== undefined && now !== before) changed();
    before = now;
  }, COMPARE_MS);
  return new Disposable(() => clearInterval(timer));
}

function watched(pattern: RelativePattern, changed: () => void): Disposable {
  const watcher = workspace.createFileSystemWatcher(pattern);
  const events = [watcher.onDidCreate, watcher.onDidChange, watcher.onDidDelete];
  return Disposable.from(watcher, ...events.map((on) => on(changed)));
}

/**
 * The endpoint of one of this window's engines.
 * @param asked a context's name or an address; undefined for the current engine
 * @throws Failure if it cannot be determined, or if the list already shows the same engine further up
 */
export async function engineEndpoint(asked: string | undefined): Promise<Endpoint> {
  const current = settings.endpoint();
  if (asked === undefined) return current;
  const all = settings.enginesBeside();
  const before = all.slice(0, Math.max(0, all.indexOf(asked))).map(resolve);
  const endpoint = await resolve(asked);
  for (const outcome of await Promise.allSettled([current, ...before])) {
    // Endpoints that cannot be determined are reported in their own rows.
    if (outcome.status === 'rejected' || outcome.value.id !== endpoint.id) continue;
    throw new Failure(text('{0} is the same engine as {1}', asked, outcome.value.name), {
      next: text('That engine is already shown, so you can hide this duplicate.'),
    });
  }
  return endpoint;
}

/** As {@link engineEndpoint}, for connecting to it: the built-in engine is started if it is not running. */
export async function endpointToConnect(asked: string | undefined): Promise<Endpoint> {
  const endpoint = await engineEndpoint(asked);
  if (endpoint.source === BUILT_IN)
    await startBuiltInEngine(BUILT_IN_COMMAND, builtInFolder(process.env, homedir()));
  return endpoint;
}

/** The built-in engine is a separate program, bundled next to this file. */
export const BUILT_IN_COMMAND = [process.execPath, join(__dirname, 'built-in-engine.js')];

const resolve = (setting: string) => resolveEndpoint({ setting, env: process.env, home: homedir() });
