import { type ChildProcess, spawn } from 'node:child_process';
import { createWriteStream, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '../free-port';
import { run } from '../run';
import { type EditorVersion, nodeOf, vscodeDir } from './install';
import type { Locale } from './language';
import { startPortLinks } from './port-links';
import { makeProfile, type Profile, type Settings } from './profile';

const startsWithinMs = 30_000;
const endsWithinMs = 3_000;

export interface ServerOptions {
  /** VSIX files to install before the start. */
  readonly vsix?: readonly string[];
  /** User settings, which override the quiet ones. */
  readonly settings?: Settings;
  readonly locale?: Locale;
  /** Environment variables of the server and therefore of the extension host. */
  readonly env?: NodeJS.ProcessEnv;
  /** Port on 127.0.0.1; a free one by default. */
  readonly port?: number;
  /**
   * Only for suites inside the extension host: lets the page load an extension from its folder and report results. VS
   * Code then shows no notifications and skips modal dialogs, so journeys must not set it.
   */
  readonly testDriver?: boolean;
  /** Default: the newest. */
  readonly editor?: EditorVersion;
}

/** A running VS Code server with a throwaway profile. */
export interface EditorServer {
  readonly url: string;
  /** Host and port: the authority of `vscode-remote:` URIs. */
  readonly authority: string;
  readonly profile: Profile;
  readonly logFile: string;
  /** Resolves when the server has exited, for whatever reason. */
  readonly ended: Promise<void>;
  /** Ends the server with all its extension hosts and terminals, and removes the profile. */
  stop(): Promise<void>;
}

/** Starts a VS Code server on 127.0.0.1 with extensions installed. Resolves when it responds. */
export async function startServer(options: ServerOptions = {}): Promise<EditorServer> {
  const links = await startPortLinks();
  const env = { VSCODE_PROXY_URI: links.template, ...options.env };
  const profile = makeProfile(options.settings ?? {}, options.locale ?? 'en', env);
  try {
    const server = await start(profile, options);
    void server.ended.then(links.close);
    return server;
  } catch (error) {
    links.close();
    profile.remove();
    throw error;
  }
}

async function start(profile: Profile, options: ServerOptions): Promise<EditorServer> {
  const editor = options.editor ?? 'newest';
  const node = await nodeOf(editor);
  const entry = join(vscodeDir(editor), 'out', 'server-main.js');
  const common = ['--accept-server-license-terms', '--server-data-dir', join(profile.dir, 'server')];
  common.push('--user-data-dir', profile.userDataDir, '--extensions-dir', profile.extensionsDir);
  for (const file of options.vsix ?? []) {
    const args = [entry, ...common, '--install-extension', resolve(file), '--force'];
    await run(node, args, { timeoutMs: 60_000, env: profile.env });
  }

  const port = options.port ?? (await freePort());
  const args = [
    entry,
    '--host',
    '127.0.0.1',
    '--port',
    String(port),
    '--without-connection-token',
    ...common,
  ];
  args.push('--disable-telemetry', '--locale', options.locale ?? 'en');
  if (!options.settings?.['security.workspace.trust.enabled']) args.push('--disable-workspace-trust');
  if (options.testDriver) args.push('--enable-smoke-test-driver');
  const logFile = join(profile.dir, 'server.log');
  // A process group of its own, so that extension hosts, terminals and watchers can be ended together with it.
  const server = spawn(node, args, {
    env: profile.env,
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  const log = createWriteStream(logFile);
  server.stdout.pipe(log, { end: false });
  server.stderr.pipe(log, { end: false });
  const ended = new Promise<void>((done) => server.once('exit', () => done()));
  const url = `http://127.0.0.1:${port}`;

  const endNow = (): void => {
    signalGroup(server, 'SIGKILL');
    profile.remove();
  };
  process.once('exit', endNow);
  try {
    await untilAnswers(url, server, logFile);
  } catch (error) {
    process.off('exit', endNow);
    endNow();
    throw error;
  }
  const stop = async (): Promise<void> => {
    process.off('exit', endNow);
    signalGroup(server, 'SIGTERM');
    await Promise.race([ended, sleep(endsWithinMs, undefined, { ref: false })]);
    endNow();
  };
  return { url, authority: `127.0.0.1:${port}`, profile, logFile, ended, stop };
}

async function untilAnswers(url: string, server: ChildProcess, logFile: string): Promise<void> {
  for (const until = Date.now() + startsWithinMs; Date.now() < until; await sleep(50)) {
    if (server.exitCode !== null || server.signalCode !== null) break;
    const answer = await fetch(`${url}/version`, { signal: AbortSignal.timeout(2_000) }).catch(
      () => undefined,
    );
    if (answer?.ok) return;
  }
  throw new Error(
    `the VS Code server did not start on ${url}:\n${readFileSync(logFile, 'utf8').slice(-2_000)}`,
  );
}

function signalGroup(server: ChildProcess, signal: NodeJS.Signals): void {
  try {
    if (server.pid !== undefined) process.kill(-server.pid, signal);
  } catch {
    // No process of the group is left.
  }
}

export interface WorkbenchAddress {
  /** Folder to open; by default an empty one in the profile. */
  readonly folder?: string;
  /** Key-value pairs that the page passes to the workbench. */
  readonly payload?: readonly (readonly [string, string])[];
}

/** The URL of the workbench page. */
export function workbenchUrl(server: EditorServer, { folder, payload = [] }: WorkbenchAddress = {}): string {
  const url = new URL(server.url);
  url.searchParams.set('folder', resolve(folder ?? server.profile.workspaceDir));
  url.searchParams.set(
    'payload',
    JSON.stringify([['skipWelcome', 'true'], ['skipReleaseNotes', 'true'], ...payload]),
  );
  return url.href;
}
