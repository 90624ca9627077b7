import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { LOG_FILE_VARIABLE } from '../../../src/core/log-file';
import { addLanguage, type Locale } from './language';

export type Settings = Readonly<Record<string, unknown>>;

/** Quiet, deterministic and offline. */
const quietSettings: Settings = {
  'telemetry.telemetryLevel': 'off',
  'update.mode': 'none',
  'extensions.autoUpdate': false,
  'extensions.autoCheckUpdates': false,
  'extensions.ignoreRecommendations': true,
  'workbench.startupEditor': 'none',
  'workbench.tips.enabled': false,
  'workbench.enableExperiments': false,
  'workbench.settings.enableNaturalLanguageSearch': false,
  'workbench.secondarySideBar.defaultVisibility': 'hidden',
  'chat.disableAIFeatures': true,
  'chat.commandCenter.enabled': false,
  'security.workspace.trust.enabled': false,
  'git.enabled': false,
  'git.openRepositoryInParentFolders': 'never',
  'files.autoSave': 'off',
  'window.dialogStyle': 'custom',
  // Do not offer to open servers in containers as web applications.
  'remote.autoForwardPorts': false,
  // Without animations, closed elements disappear at once, also from screenshots.
  'workbench.reduceMotion': 'on',
};

/** A throwaway home for one server: user data, extensions, HOME and TMPDIR in one temporary folder. */
export interface Profile {
  readonly dir: string;
  readonly userDataDir: string;
  readonly extensionsDir: string;
  /** An empty folder to open as the workspace. */
  readonly workspaceDir: string;
  readonly env: NodeJS.ProcessEnv;
  remove(): void;
}

/** Creates a profile with a display language and the given user settings, which override the quiet ones. */
export function makeProfile(settings: Settings, locale: Locale, env: NodeJS.ProcessEnv): Profile {
  const dir = mkdtempSync(join(tmpdir(), 'topology-lab-editor-'));
  const folder = (name: string): string => {
    mkdirSync(join(dir, name), { recursive: true });
    return join(dir, name);
  };
  const userDataDir = folder('data');
  const extensionsDir = folder('extensions');
  // Most of our settings have the scope "machine". A remote window ignores those in the user's file once it knows that.
  const files = Object.groupBy(Object.entries({ ...quietSettings, ...settings }), ([name]) =>
    name.startsWith('redisTopologyLab.') ? 'data/Machine' : 'data/User',
  );
  for (const [place, entries] of Object.entries(files))
    writeFileSync(join(folder(place), 'settings.json'), JSON.stringify(Object.fromEntries(entries), null, 2));
  addLanguage(locale, userDataDir, dir);
  return {
    dir,
    userDataDir,
    extensionsDir,
    workspaceDir: folder('workspace'),
    env: {
      PATH: process.env.PATH,
      DOCKER_HOST: process.env.DOCKER_HOST,
      DOCKER_CONTEXT: process.env.DOCKER_CONTEXT,
      // HOME is replaced, but Docker Desktop is found through the contexts in the real one.
      DOCKER_CONFIG: process.env.DOCKER_CONFIG ?? join(homedir(), '.docker'),
      DOCKER_TLS_VERIFY: process.env.DOCKER_TLS_VERIFY,
      DOCKER_CERT_PATH: process.env.DOCKER_CERT_PATH,
      [LOG_FILE_VARIABLE]: process.env[LOG_FILE_VARIABLE],
      LAB_RUN: process.env.LAB_RUN,
      NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE,
      LANG: 'C.UTF-8',
      SHELL: '/bin/bash',
      HOME: folder('home'),
      TMPDIR: folder('tmp'),
      // No marketplace requests.
      EXTENSIONS_GALLERY: '{}',
      ...env,
    },
    remove: () => rmSync(dir, { recursive: true, force: true, maxRetries: 5 }),
  };
}
