import { homedir } from 'node:os';
import { ConfigurationTarget, type Disposable, workspace } from 'vscode';
import type descriptions from '../../../package.nls.json';
import { type Endpoint, resolveEndpoint } from '../../core/docker/connection/endpoint';
import { type ContainerSettings, USUAL_CONTAINERS } from '../../core/docker/containers/containers';
import { MAX_MEGABYTES } from '../../core/model/sizes';
import { itemsIn } from '../../core/model/util/json';
import { nearestWhole } from '../../core/model/util/whole-number';
import type { DiscoverySettings } from '../../core/monitor/discoverer';
import { setScale } from '../../core/time-limits';

const SECTION = 'redisTopologyLab';

type NameOf<Key> = Key extends `setting.${infer Name}` ? Name : never;

/** The name of a setting in the manifest, taken from the key of its description. */
type Setting = NameOf<keyof typeof descriptions>;

/** Linux rejects a higher limit (PID_MAX_LIMIT). */
const MAX_PIDS = 2 ** 22;

/** The extension's settings. Values are read on every call, never cached. */
export const settings = {
  /** Name of a Docker context, or an engine's address; empty to use the same engine as the docker command. */
  dockerContext: (): string => read('docker.context', '').trim(),

  /** The endpoint of the current engine. @throws Failure if it cannot be determined */
  endpoint(): Promise<Endpoint> {
    return resolveEndpoint({ setting: settings.dockerContext(), env: process.env, home: homedir() });
  },

  setDockerContext: (value: string): Promise<void> => writeForUser('docker.context', value),

  /** Engines shown in addition to the current one: names of contexts, and addresses. */
  enginesBeside(): readonly string[] {
    const names = itemsIn(read('docker.contexts', [])).filter((one) => typeof one === 'string');
    return [...new Set(names.map((one) => one.trim()).filter((one) => one !== ''))];
  },

  setEnginesBeside: (asked: readonly string[]): Promise<void> => writeForUser('docker.contexts', asked),

  /** As the user has written it. In Restricted Mode, VS Code leaves out that of the workspace. */
  registryPrefix: (): string => String(read<unknown>('registryPrefix', '') ?? ''),

  /** Writes it where it takes effect. */
  setRegistryPrefix: (value: string): Promise<void> =>
    workspace.isTrusted ? writeInEffect('registryPrefix', value) : writeForUser('registryPrefix', value),

  onRegistryPrefixChange: (listener: () => void) => onChange(['registryPrefix'], listener),

  /** How often nodes are polled while they are being watched, ms. */
  pollIntervalMs: (): number => readWhole('pollInterval', 1000, 250, 60_000),

  /** Scales the time limits of this window as the setting says. @throws Failure */
  applyTimeoutScale(): void {
    setScale(read('timeoutScale', 1), `${SECTION}.timeoutScale`);
  },

  onTimeoutScaleChange: (listener: () => void) => onChange(['timeoutScale'], listener),

  /** How long a single command may block a master while slots are moved, ms. */
  blockBudgetMs: (): number => readWhole('migration.blockBudgetMs', 20, 1, 1000),

  /** Whether the Compose files that are open are checked. */
  lints: (): boolean => read('lint.enabled', true),

  onLintChange: (listener: () => void) => onChange(['lint.enabled'], listener),

  /** Limits and network settings for every new container. */
  containers: (): ContainerSettings => ({
    memoryMb: readWhole('container.memoryMb', USUAL_CONTAINERS.memoryMb, 0, MAX_MEGABYTES),
    pidsLimit: readWhole('container.pidsLimit', USUAL_CONTAINERS.pidsLimit, 0, MAX_PIDS),
    publishOn: read('container.publishOn', USUAL_CONTAINERS.publishOn),
    encryptNetwork: read<boolean | undefined>('container.encryptNetwork', undefined),
  }),

  onPublishOnChange: (listener: () => void) => onChange(['container.publishOn'], listener),

  /** Whether to show topologies that were not created by this extension, and which containers to ignore. */
  discovery: (): DiscoverySettings => ({
    enabled: read('discovery.enabled', true),
    ignore: read<string[]>('discovery.ignore', []),
    together: listsIn(read('discovery.together', [])),
  }),

  /** Adds containers to those that discovery ignores, by name. */
  async ignore(names: readonly string[]): Promise<void> {
    await writeInEffect('discovery.ignore', [...new Set([...settings.discovery().ignore, ...names])]);
  },

  async ignoreNoMore(names: readonly string[]): Promise<void> {
    const others = settings.discovery().ignore.filter((name) => !names.includes(name));
    await writeInEffect('discovery.ignore', others);
  },

  /** Replaces the lists of the containers that form one topology each. */
  setTogether: (lists: readonly (readonly string[])[]): Promise<void> =>
    writeInEffect('discovery.together', lists),

  onDiscoveryChange: (listener: () => void) => onChange(['discovery'], listener),

  /** Calls back when a setting that selects engines changes. */
  onDockerContextChange: (listener: () => void) => onChange(['docker.context', 'docker.contexts'], listener),
};

const read = <T>(name: Setting, usual: T): T => workspace.getConfiguration(SECTION).get(name, usual);

const readWhole = (name: Setting, usual: number, least: number, most: number): number =>
  nearestWhole(read(name, usual), usual, least, most);

const onChange = (names: readonly (Setting | 'discovery')[], listener: () => void): Disposable =>
  workspace.onDidChangeConfiguration((change) => {
    if (names.some((name) => change.affectsConfiguration(`${SECTION}.${name}`))) listener();
  });

/** VS Code does not enforce a setting's schema. */
const listsIn = (value: unknown): string[][] =>
  Array.isArray(value) ? value.filter(Array.isArray).map((list) => list.map(String)) : [];

/** Writes to the user's settings, from which an empty value is removed. */
async function writeForUser(name: Setting, value: string | readonly unknown[]): Promise<void> {
  const written = value.length > 0 ? value : undefined;
  await workspace.getConfiguration(SECTION).update(name, written, ConfigurationTarget.Global);
}

/** Writes to the scope in effect: a workspace's value replaces the user's. */
async function writeInEffect(name: Setting, value: string | readonly unknown[]): Promise<void> {
  const configuration = workspace.getConfiguration(SECTION);
  if (configuration.inspect(name)?.workspaceValue === undefined) return writeForUser(name, value);
  // Keep an empty value: if it were removed, the user's would apply again.
  await configuration.update(name, value, ConfigurationTarget.Workspace);
}
