import { removeBundledModulesCommand } from '../../core/model/config/bundled-modules';
import type { ConfigSetting } from '../../core/model/config/edit';
import { TLS_FOLDER } from '../../core/model/config/node-paths';
import type { ConfigSaveObstacle } from '../../core/model/config/saving';
import { shortContainerId } from '../../core/model/format';
import { maskCommand, SECRET_MASK } from '../../core/model/mask';
import type { NodeRef } from '../../core/model/node-ref';
import type { BundledModules } from '../../core/model/observed/evidence/engine';
import { formatSlots, type SlotRange } from '../../core/model/slot-ranges';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import { requireContainer } from '../../core/model/topology';
import type { RoleSwitchPlan } from '../../topologies/failover/failover-plan';
import { CONFIG_REWRITE_COMMAND, type RedisCommand } from '../../topologies/nodes/commands';
import { RELOAD_CERTIFICATES_COMMAND } from '../../topologies/server-config/tls';
import type { StepCondition } from './step-condition';

/**
 * Placeholder for the topology's password in a command. It is replaced only when the command is sent, because plans are
 * displayed, logged and passed to views.
 */
export const PASSWORD_PLACEHOLDER = '\u0000password';

/**
 * Error of CONFIG REWRITE on a server without a configuration file. Settings then last until it stops, as its owner
 * chose.
 */
export const NO_CONFIG_FILE_ERRORS: readonly string[] = ['ERR The server is running without a config file'];

interface BaseRepairStep {
  readonly what: Text;
  readonly node: NodeRef;
  /** Checked right before the step. Returns why the step must not run now, or undefined if it may. */
  readonly whyMustNotRun?: (latestSnapshot: TopologySnapshot) => Text | undefined;
  /** Awaited after the step. */
  readonly until?: StepCondition;
  /** The delay after the step and its `until` condition. */
  readonly delayAfterMs?: number;
}

interface StepWithCommandLines extends BaseRepairStep {
  /** The commands that the step sends, or that would do the same, for display. */
  readonly displayedCommands: readonly string[];
}

/** Commands for one server, sent in one pipeline. */
export interface CommandStep extends BaseRepairStep {
  readonly kind: 'command';
  readonly commands: readonly RedisCommand[];
  /** The id of the master that the commands make the node follow. */
  readonly newMasterId?: string;
  /** Sent after `commands` if the topology has a password. */
  readonly commandsIfPasswordSet?: readonly RedisCommand[];
  /** Prefixes of errors to ignore: the change was already made, or is optional and not supported. */
  readonly ignoredErrorPrefixes?: readonly string[];
  /** Replaces the topology's password. A function, so that it is never serialized. */
  readonly getPassword?: () => string;
  /** The user's configuration file, to which the changed settings are written. */
  readonly configFilePath?: string;
  /** Why a restart may undo the step, if the plan says so. */
  readonly configSaveObstacle?: ConfigSaveObstacle | undefined;
}

export type ConfigValues = Readonly<Record<string, string>>;

/** Changes settings at run time, and saves them to the configuration file if there is one. */
export const configSetStep = (node: NodeRef, what: Text, settings: ConfigValues): CommandStep => ({
  kind: 'command',
  what,
  node,
  commands: [
    ...Object.entries(settings).map(([name, value]) => ['CONFIG', 'SET', name, value]),
    CONFIG_REWRITE_COMMAND,
  ],
  ignoredErrorPrefixes: NO_CONFIG_FILE_ERRORS,
});

/** Whether a step is meant to change the user's configuration file. Sentinels save their own. */
export const writesConfigFile = ({ configFilePath: savesTo, commands }: CommandStep): boolean =>
  savesTo !== undefined || settingChangesOf(commands).some(({ name }) => name === 'sentinel');

/** The settings that commands change. */
export const settingChangesOf = (
  commands: readonly RedisCommand[],
  password = PASSWORD_PLACEHOLDER,
): ConfigSetting[] =>
  commands.flatMap(([command, ...args]) => {
    const [subcommand = '', name = '', value = ''] = args;
    if (command === 'REPLICAOF') return { name: 'replicaof', value: args.join(' ') };
    if (command === 'SENTINEL' && ['SET', 'MONITOR'].includes(subcommand))
      return { name: 'sentinel', value: args.join(' ') };
    return command === 'CONFIG' && subcommand === 'SET'
      ? { name, value: value === PASSWORD_PLACEHOLDER ? password : value }
      : [];
  });

/** Moves keys from a node that does not own their slots to the one that does. */
export interface ReturnKeysStep extends BaseRepairStep {
  readonly kind: 'returnKeys';
  readonly owner: NodeRef;
  readonly slots: readonly SlotRange[];
  /** The node does not tell which of the slots have keys until it imports them. */
  readonly areKeysHiddenUntilImport?: boolean;
}

/** Makes a replica master: `takeOver` if its master is gone (topologies/failover/promote.ts), otherwise `failOver`. */
export interface PromoteStep extends StepWithCommandLines {
  readonly kind: 'takeOver' | 'failOver';
  /** The id of the old master, if it is killed first. */
  readonly masterIdToKill: string | undefined;
  /** Set if a later step starts the old master. */
  readonly startsOldMasterLater?: true;
}

export const promoteStep = (
  kind: PromoteStep['kind'],
  {
    to,
    steps,
    masterToKill,
  }: Pick<RoleSwitchPlan, 'to' | 'steps'> & { readonly masterToKill?: NodeRef | undefined },
): PromoteStep => ({
  kind,
  what: text('{0} becomes master', to.name),
  node: to,
  masterIdToKill: masterToKill?.id,
  displayedCommands: steps.flatMap((s) =>
    s.commands.map((c) => (s.node === to.name ? c : `${s.node}: ${c}`)),
  ),
});

/** Finishes or undoes interrupted slot migrations. */
export interface EndMigrationsStep extends BaseRepairStep {
  readonly kind: 'endMoves';
  readonly action: 'finish' | 'undo';
}

/** The one difference between a re-created container and the original. */
export type ContainerChange =
  /** The sentinel's configuration file moves to a folder the server can write to. */
  | { readonly kind: 'sentinelFile'; readonly path: string }
  /** Data stored in the container itself moves to a named volume. */
  | { readonly kind: 'volume' }
  /** Its current address becomes fixed. */
  | { readonly kind: 'fixedAddress' }
  /** Bundled modules are removed from its configuration file before each start. */
  | { readonly kind: 'modules'; readonly modules: BundledModules }
  /** The server's port is published on the engine's host, on its loopback address only. */
  | { readonly kind: 'publish' };

/** Re-creates a node's container with the same data. */
export interface RecreateStep extends BaseRepairStep {
  readonly kind: 'recreate';
  readonly change: ContainerChange;
  readonly commandsBeforeStop: readonly RedisCommand[];
}

/** Connects a running container to an additional network. */
export interface JoinNetworkStep extends BaseRepairStep {
  readonly kind: 'join';
  readonly network: string;
  /** The address at which other nodes already look for it, if that is free. */
  readonly address: string | undefined;
}

/** Issues a certificate for a node's current addresses and makes its server use it. */
export interface RenewCertificatesStep extends BaseRepairStep {
  readonly kind: 'renewCertificates';
  /**
   * A responding data node reloads its certificate while running. Sentinels have no command for that and are restarted.
   * A stopped node uses the new one at its next start.
   */
  readonly action: 'reload' | 'restart' | 'atNextStart';
}

/** Starts a stopped container or unpauses a paused one. */
interface StartNodeStep extends BaseRepairStep {
  readonly kind: 'start';
  readonly action: 'start' | 'unpause';
}

/** Leaves a node whose recreation was interrupted with one container. */
export interface ResolveRecreationStep extends StepWithCommandLines {
  readonly kind: 'settle';
  readonly containerToKeep: 'old' | 'new';
}

/**
 * `rebuild` creates the missing parts of a topology, and starts all its nodes. `release` restores the settings that
 * were changed to block a promotion. `finishCreation` connects and checks the nodes of an interrupted creation.
 * `finishChange` applies an interrupted change again.
 */
interface WholeTopologyStep extends StepWithCommandLines {
  readonly kind: 'rebuild' | 'release' | 'finishCreation' | 'finishChange';
}

/** Ends an interrupted addition. Its node is one of the new ones. */
interface EndNodeAdditionStep extends StepWithCommandLines {
  readonly kind: 'endAddition';
  readonly additionId: string;
  readonly action: 'finish' | 'undo';
}

/** Restarts a sentinel without the id in its configuration file. */
interface RenewSentinelIdStep extends BaseRepairStep {
  readonly kind: 'renewSentinelId';
  readonly path: string;
}

export type RepairStep =
  | RenewSentinelIdStep
  | CommandStep
  | ReturnKeysStep
  | PromoteStep
  | EndMigrationsStep
  | RecreateStep
  | JoinNetworkStep
  | RenewCertificatesStep
  | ResolveRecreationStep
  | WholeTopologyStep
  | EndNodeAdditionStep
  | StartNodeStep;

/** Maximum number of arguments to show; the rest is only counted. */
const MAX_DISPLAYED_ARGUMENTS = 12;

/** A command for display, without secrets and of limited length. */
export function formatRepairCommand(command: RedisCommand): string {
  const maskedCommand = maskCommand(
    command
      .slice(0, MAX_DISPLAYED_ARGUMENTS)
      .map((arg) => (arg === PASSWORD_PLACEHOLDER ? SECRET_MASK : arg || '""')),
  );
  const omittedCount = command.length - MAX_DISPLAYED_ARGUMENTS;
  return omittedCount > 0 ? `${maskedCommand} … +${omittedCount}` : maskedCommand;
}

/** The commands of a step, for display. */
export function formatStepCommands(step: RepairStep): readonly string[] {
  if ('displayedCommands' in step) return step.displayedCommands;
  switch (step.kind) {
    case 'command':
      return [
        ...[...step.commands, ...(step.commandsIfPasswordSet ?? [])].map(formatRepairCommand),
        ...(step.configFilePath ? [`sed -i … ${step.configFilePath}`] : []),
      ];
    case 'returnKeys':
      return [
        `CLUSTER SETSLOT ${formatSlots(step.slots)} IMPORTING ${step.owner.name}`,
        `MIGRATE ${step.owner.ip} ${step.owner.port} "" 0 … KEYS …`,
        `CLUSTER SETSLOT ${formatSlots(step.slots)} STABLE`,
      ];
    case 'endMoves':
      return ['MIGRATE …', 'CLUSTER SETSLOT …'];
    case 'recreate':
      return [
        ...step.commandsBeforeStop.map(formatRepairCommand),
        `docker stop ${step.node.name}`,
        `docker create ${dockerCreateArgsFor(step.change)} …`,
        'docker start',
      ];
    case 'join': {
      const ipOption = step.address === undefined ? '' : `--ip ${step.address} `;
      return [`docker network connect ${ipOption}${step.network} ${step.node.name}`];
    }
    case 'renewCertificates':
      return [
        `docker cp … ${step.node.name}:/data/${TLS_FOLDER}`,
        ...(step.action === 'reload' ? [formatRepairCommand(RELOAD_CERTIFICATES_COMMAND)] : []),
        ...(step.action === 'restart' ? [`docker restart ${step.node.name}`] : []),
      ];
    case 'renewSentinelId':
      return [`sed -i '/^sentinel myid/d' ${step.path}`, `docker restart ${step.node.name}`];
    case 'start':
      return [`docker ${step.action} ${step.node.name}`];
  }
}

function dockerCreateArgsFor(change: ContainerChange): string {
  switch (change.kind) {
    case 'sentinelFile':
      return '--volume …:/data … redis-sentinel /data/sentinel.conf';
    case 'volume':
      return '--volume …:/data';
    case 'fixedAddress':
      return '--ip …';
    case 'modules':
      return `--entrypoint sh … -c '${removeBundledModulesCommand(change.modules.modulePaths, change.modules.configFile)}; exec "$@"'`;
    case 'publish':
      return '--publish 127.0.0.1:…';
  }
}

/** The volume that a recreated container gets. The id of the old one makes its name unique. */
export const recreatedVolumeName = (node: NodeSnapshot): string =>
  `${requireContainer(node).name}-${shortContainerId(requireContainer(node).id)}`;
