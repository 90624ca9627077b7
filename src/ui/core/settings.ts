import { homedir } from 'node:os';
import { ConfigurationTarget, type Disposable, workspace } from 'vscode';
import { type Endpoint, resolveEndpoint } from '../../core/docker/connection/endpoint';
import { type ContainerSettings, USUAL_CONTAINERS } from '../../core/docker/containers/containers';
import { MAX_MEGABYTES } from '../../core/model/sizes';
import { nearestWhole } from '../../core/model/util/whole-number';
import type { DiscoverySettings } from '../../core/monitor/discoverer';
import { setScale } from '../../core/time-limits';

const SECTION = 'redisTopologyLab';

const DOCKER_CONTEXT = 'docker.context';

const ENGINES_BESIDE = 'docker.contexts';

const REGISTRY_PREFIX = 'registryPrefix';

const DISCOVERY = 'discovery.enabled';

const IGNORE = 'discovery.ignore';

const TOGETHER = 'discovery.together';

const POLL_INTERVAL = 'pollInterval';

const TIMEOUT_SCALE = 'timeoutScale';

const MEMORY = 'container.memoryMb';

const PIDS = 'container.pidsLimit';

const PUBLISH_ON = 'container.publishOn';

const ENCRYPT_NETWORK = 'container.encryptNetwork';

const BLOCK_BUDGET = 'migration.blockBudgetMs';

const LINT = 'lint.enabled';

/** Linux rejects a higher limit (PID_MAX_LIMIT). */
const MAX_PIDS = 2 ** 22;

/** The extension's settings. Values are read on every call, never cached. */
export const settings = {
  /** Name of a Docker context, or an engine's address; empty to use the same engine as the docker command. */
  dockerContext(): string {
    return workspace.getConfiguration(SECTION).get<string>(DOCKER_CONTEXT, '').trim();
  },

  /** The endpoint of the current engine. @throws Failure if it cannot be determined */
  endpoint(): Promise<Endpoint> {
    return resolveEndpoint({ setting: settings.dockerContext(), env: process.env, home: homedir() });
  },

  async setDockerContext(value: string): Promise<void> {
    const target = ConfigurationTarget.Global;
    await workspace.getConfiguration(SECTION).update(DOCKER_CONTEXT, value || undefined, target);
  },

  /** Engines shown in addition to the current one: names of contexts, and addresses. */
  enginesBeside(): readonly string[] {
    const asked = workspace.getConfiguration(SECTION).get<unknown>(ENGINES_BESIDE, []);
    const names = Array.isArray(asked) ? asked.filter((one) => typeof one === 'string') : [];
    return [...new Set(names.map((one) => one.trim()).filter((one) => one !== ''))];
  },

  async setEnginesBeside(asked: readonly string[]): Promise<void> {
    const value = asked.length > 0 ? asked : undefined;
    await workspace.getConfiguration(SECTION).update(ENGINES_BESIDE, value, ConfigurationTarget.Global);
  },

  /** As the user has written it. In Restricted Mode, VS Code leaves out that of the workspace. */
  registryPrefix(): string {
    return String(workspace.getConfiguration(SECTION).get(REGISTRY_PREFIX) ?? '');
  },

  /** Writes it where it takes effect. */
  async setRegistryPrefix(value: string): Promise<void> {
    const configuration = workspace.getConfiguration(SECTION);
    const isOfWorkspace =
      workspace.isTrusted && configuration.inspect(REGISTRY_PREFIX)?.workspaceValue !== undefined;
    if (isOfWorkspace) await configuration.update(REGISTRY_PREFIX, value, ConfigurationTarget.Workspace);
    else await configuration.update(REGISTRY_PREFIX, value || undefined, ConfigurationTarget.Global);
  },

  onRegistryPrefixChange: (listener: () => void) => onChange([REGISTRY_PREFIX], listener),

  /** How often nodes are polled while they are being watched, ms. */
  pollIntervalMs(): number {
    return nearestWhole(workspace.getConfiguration(SECTION).get(POLL_INTERVAL), 1000, 250, 60_000);
  },

  /** Scales the time limits of this window as the setting says. @throws Failure */
  applyTimeoutScale(): void {
    setScale(workspace.getConfiguration(SECTION).get(TIMEOUT_SCALE, 1), `${SECTION}.${TIMEOUT_SCALE}`);
  },

  onTimeoutScaleChange: (listener: () => void) => onChange([TIMEOUT_SCALE], listener),

  /** How long a single command may block a master while slots are moved, ms. */
  blockBudgetMs(): number {
    return nearestWhole(workspace.getConfiguration(SECTION).get(BLOCK_BUDGET), 20, 1, 1000);
  },

  /** Whether the Compose files that are open are checked. */
  lints(): boolean {
    return workspace.getConfiguration(SECTION).get<boolean>(LINT, true);
  },

  onLintChange: (listener: () => void) => onChange([LINT], listener),

  /** Limits and network settings for every new container. */
  containers(): ContainerSettings {
    const asked = workspace.getConfiguration(SECTION);
    return {
      memoryMb: nearestWhole(asked.get(MEMORY), USUAL_CONTAINERS.memoryMb, 0, MAX_MEGABYTES),
      pidsLimit: nearestWhole(asked.get(PIDS), USUAL_CONTAINERS.pidsLimit, 0, MAX_PIDS),
      publishOn: asked.get<string>(PUBLISH_ON, USUAL_CONTAINERS.publishOn),
      encryptNetwork: asked.get<boolean>(ENCRYPT_NETWORK),
    };
  },

  onPublishOnChange: (listener: () => void) => onChange([PUBLISH_ON], listener),

  /** Whether to show topologies that were not created by this extension, and which containers to ignore. */
  discovery(): DiscoverySettings {
    const asked = workspace.getConfiguration(SECTION);
    return {
      enabled: asked.get<boolean>(DISCOVERY, true),
      ignore: asked.get<string[]>(IGNORE, []),
      together: listsIn(asked.get(TOGETHER)),
    };
  },

  /** Adds containers to those that discovery ignores, by name. */
  async ignore(names: readonly string[]): Promise<void> {
    await setList(IGNORE, [...new Set([...settings.discovery().ignore, ...names])]);
  },

  async ignoreNoMore(names: readonly string[]): Promise<void> {
    await setList(
      IGNORE,
      settings.discovery().ignore.filter((name) => !names.includes(name)),
    );
  },

  /** Replaces the lists of the containers that form one topology each. */
  setTogether: (lists: readonly (readonly string[])[]): Promise<void> => setList(TOGETHER, lists),

  onDiscoveryChange: (listener: () => void) => onChange(['discovery'], listener),

  /** Calls back when a setting that selects engines changes. */
  onDockerContextChange: (listener: () => void) => onChange([DOCKER_CONTEXT, ENGINES_BESIDE], listener),
};

const onChange = (names: readonly string[], listener: () => void): Disposable =>
  workspace.onDidChangeConfiguration((change) => {
    if (names.some((name) => change.affectsConfiguration(`${SECTION}.${name}`))) listener();
  });

/** VS Code does not enforce a setting's schema. */
const listsIn = (value: unknown): string[][] =>
  Array.isArray(value) ? value.filter(Array.isArray).map((list) => list.map(String)) : [];

/** Writes the list to the scope in effect: a workspace's list replaces the user's. */
async function setList(key: string, names: readonly unknown[]): Promise<void> {
  const configuration = workspace.getConfiguration(SECTION);
  if (configuration.inspect(key)?.workspaceValue !== undefined) {
    // Keep an empty list: if it were removed, the user's list would apply again.
    await configuration.update(key, names, ConfigurationTarget.Workspace);
    return;
  }
  await configuration.update(key, names.length > 0 ? names : undefined, ConfigurationTarget.Global);
}
