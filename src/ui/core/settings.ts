import { homedir } from 'node:os';
import { ConfigurationTarget, type Disposable, workspace } from 'vscode';
import type descriptions from '../../../package.nls.json';
import { DEFAULT_CONTAINER_SETTINGS } from '../../core/docker/containers/containers';
import { type EngineEndpoint, resolveEngineEndpoint } from '../../core/docker/endpoint';
import type { ContainerSettings } from '../../core/model/container-settings';
import { MAX_MEGABYTES } from '../../core/model/sizes';
import { asArray } from '../../core/model/util/json';
import { clampToInteger } from '../../core/model/util/whole-number';
import type { DiscoverySettings } from '../../core/monitor/discoverer';
import { setTimeoutScale } from '../../core/time-limits';

const SETTINGS_SECTION = 'redisTopologyLab';

type SettingNameOf<Key> = Key extends `setting.${infer Name}` ? Name : never;

/** The name of a setting in the manifest, taken from the key of its description. */
type SettingName = SettingNameOf<keyof typeof descriptions>;

/** Linux rejects a higher limit (PID_MAX_LIMIT). */
const MAX_PIDS = 2 ** 22;

/** The extension's settings. Values are read on every call, never cached. */
export const settings = {
  /** Name of a Docker context, or an engine's address; empty to use the same engine as the docker command. */
  dockerContext: (): string => readSetting('docker.context', '').trim(),

  /** The endpoint of the current engine. @throws Failure if it cannot be determined */
  endpoint(): Promise<EngineEndpoint> {
    return resolveEngineEndpoint({ setting: settings.dockerContext(), env: process.env, home: homedir() });
  },

  setDockerContext: (value: string): Promise<void> => writeUserSetting('docker.context', value),

  /** Engines shown in addition to the current one: names of contexts, and addresses. */
  additionalEngines(): readonly string[] {
    const names = asArray(readSetting('docker.contexts', [])).filter((one) => typeof one === 'string');
    return [...new Set(names.map((one) => one.trim()).filter((one) => one !== ''))];
  },

  setAdditionalEngines: (engines: readonly string[]): Promise<void> =>
    writeUserSetting('docker.contexts', engines),

  /** The prefix as the user has written it. In Restricted Mode, VS Code leaves out the workspace's value. */
  registryPrefix: (): string => String(readSetting<unknown>('registryPrefix', '') ?? ''),

  /** Writes the prefix to the scope where it takes effect. */
  setRegistryPrefix: (value: string): Promise<void> =>
    workspace.isTrusted
      ? writeEffectiveSetting('registryPrefix', value)
      : writeUserSetting('registryPrefix', value),

  onRegistryPrefixChange: (listener: () => void) => onSettingsChange(['registryPrefix'], listener),

  /** How often nodes are polled while they are being watched, ms. */
  pollIntervalMs: (): number => readIntegerSetting('pollInterval', 1000, 250, 60_000),

  /** Scales the time limits of this window as the setting says. @throws Failure */
  applyTimeoutScale(): void {
    setTimeoutScale(readSetting('timeoutScale', 1), `${SETTINGS_SECTION}.timeoutScale`);
  },

  onTimeoutScaleChange: (listener: () => void) => onSettingsChange(['timeoutScale'], listener),

  /** How long a single command may block a master while slots are moved, ms. */
  migrationBlockBudgetMs: (): number => readIntegerSetting('migration.blockBudgetMs', 20, 1, 1000),

  /** Whether the Compose files that are open are checked. */
  isLintEnabled: (): boolean => readSetting('lint.enabled', true),

  onLintChange: (listener: () => void) => onSettingsChange(['lint.enabled'], listener),

  /** Limits and network settings for every new container. */
  containers: (): ContainerSettings => ({
    memoryMb: readIntegerSetting('container.memoryMb', DEFAULT_CONTAINER_SETTINGS.memoryMb, 0, MAX_MEGABYTES),
    pidsLimit: readIntegerSetting('container.pidsLimit', DEFAULT_CONTAINER_SETTINGS.pidsLimit, 0, MAX_PIDS),
    publishOn: readSetting('container.publishOn', DEFAULT_CONTAINER_SETTINGS.publishOn),
    encryptNetwork: readSetting<boolean | undefined>('container.encryptNetwork', undefined),
  }),

  onPublishOnChange: (listener: () => void) => onSettingsChange(['container.publishOn'], listener),

  /** Whether to show topologies that were not created by this extension, and which containers to ignore. */
  discovery: (): DiscoverySettings => ({
    enabled: readSetting('discovery.enabled', true),
    ignorePatterns: readSetting<string[]>('discovery.ignore', []),
    containerGroups: toStringLists(readSetting('discovery.together', [])),
  }),

  /** Adds containers to those that discovery ignores, by name. */
  async ignoreContainers(names: readonly string[]): Promise<void> {
    await writeEffectiveSetting('discovery.ignore', [
      ...new Set([...settings.discovery().ignorePatterns, ...names]),
    ]);
  },

  async unignoreContainers(names: readonly string[]): Promise<void> {
    const remaining = settings.discovery().ignorePatterns.filter((name) => !names.includes(name));
    await writeEffectiveSetting('discovery.ignore', remaining);
  },

  /** Replaces the lists of the containers that form one topology each. */
  setContainerGroups: (groups: readonly (readonly string[])[]): Promise<void> =>
    writeEffectiveSetting('discovery.together', groups),

  onDiscoveryChange: (listener: () => void) => onSettingsChange(['discovery'], listener),

  /** Calls back when a setting that selects engines changes. */
  onDockerContextChange: (listener: () => void) =>
    onSettingsChange(['docker.context', 'docker.contexts'], listener),
};

const readSetting = <T>(name: SettingName, defaultValue: T): T =>
  workspace.getConfiguration(SETTINGS_SECTION).get(name, defaultValue);

const readIntegerSetting = (name: SettingName, defaultValue: number, min: number, max: number): number =>
  clampToInteger(readSetting(name, defaultValue), defaultValue, min, max);

const onSettingsChange = (names: readonly (SettingName | 'discovery')[], listener: () => void): Disposable =>
  workspace.onDidChangeConfiguration((change) => {
    if (names.some((name) => change.affectsConfiguration(`${SETTINGS_SECTION}.${name}`))) listener();
  });

/** VS Code does not enforce a setting's schema. */
const toStringLists = (value: unknown): string[][] =>
  Array.isArray(value) ? value.filter(Array.isArray).map((list) => list.map(String)) : [];

/** Writes to the user's settings, from which an empty value is removed. */
async function writeUserSetting(name: SettingName, value: string | readonly unknown[]): Promise<void> {
  const storedValue = value.length > 0 ? value : undefined;
  await workspace.getConfiguration(SETTINGS_SECTION).update(name, storedValue, ConfigurationTarget.Global);
}

/** Writes to the scope in effect: a workspace's value replaces the user's. */
async function writeEffectiveSetting(name: SettingName, value: string | readonly unknown[]): Promise<void> {
  const configuration = workspace.getConfiguration(SETTINGS_SECTION);
  if (configuration.inspect(name)?.workspaceValue === undefined) return writeUserSetting(name, value);
  // Keep an empty value: if it were removed, the user's would apply again.
  await configuration.update(name, value, ConfigurationTarget.Workspace);
}
