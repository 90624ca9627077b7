import { commands, extensions } from 'vscode';
import { Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import type { CommandId } from '../command-ids';
import type { CommandContext, CommandHandler } from './command-context';
import { currentEditorCapabilities } from './context-keys';
import { quickPick } from './dialogs/quick-pick';
import { t } from './localize';
import { settings } from './settings';

type CommandName = CommandId extends `redisTopologyLab.${infer Rest}` ? Rest : never;

/**
 * Commands that one key binding offers together, each with the capability that it needs.
 */
type CommandGroup = Readonly<Partial<Record<CommandName, string>>>;

export const COMMAND_GROUPS = {
  nodeCommands: {
    enterPassword: 'locked',
    openConsole: 'reachable',
    inspect: 'node',
    showLogs: 'logs',
    copyAddress: 'node',
    start: 'startable',
    stop: 'stoppable',
    restart: 'stoppable',
    pause: 'pausable',
    unpause: 'unpausable',
    kill: 'killable',
    partition: 'partitionable',
    heal: 'healable',
    belongsTo: 'joinable',
    ignoreContainer: 'ignorable',
  },
  slotCommands: {
    pauseMigration: 'pausableMigration',
    continueMigration: 'pausedMigration',
    cancelMigration: 'migrating',
    finishMigration: 'unfinished',
    undoMigration: 'unfinished',
    reshard: 'movable',
    rebalance: 'movable',
    drain: 'drainable',
    moveSlotOfKey: 'movable',
  },
  changeCommands: {
    finishAddition: 'abandoned',
    changeSettings: 'changeable',
    changeVersion: 'changeable',
    addShard: 'canAddShard',
    removeShard: 'canRemoveShard',
    addReplica: 'canAddReplica',
    addSentinel: 'canAddSentinel',
    addSentinels: 'canAddSentinels',
    removeNode: 'leavable',
  },
  connectCommands: {
    copyConnectionCode: 'running',
    drillProgram: 'drillable',
    copyPassword: 'secret',
    runWith: 'running',
    runWithout: 'inTerminals',
    watchPrograms: 'running',
    openEndpoint: 'running',
    chooseClientPlace: 'announceable',
    exportCa: 'hasTls',
  },
  dataCommands: {
    saveData: 'savable',
    showLostWrites: 'running',
    compareBackup: 'saved',
    restoreData: 'saved',
    importData: 'restorable',
    exportBackup: 'saved',
    deleteSavedData: 'deletableBackup',
  },
  engineCommands: {
    chooseContext: 'always',
    showAnotherEngine: 'always',
    hideEngine: 'hideable',
    startBuiltInEngine: 'linux',
    removeBuiltInEngine: 'removableEngine',
    showIgnored: 'ignoring',
  },
} as const satisfies Partial<Record<CommandName, CommandGroup>>;

/** The capabilities in the context key `can`, and those that only groups need. */
const groupCapabilities = ({
  engineSessions: sessions,
  migrations,
  terminalEnvironment,
}: CommandContext): ReadonlySet<string> =>
  new Set([
    'always',
    process.platform,
    ...currentEditorCapabilities(sessions, migrations),
    ...([...terminalEnvironment].length > 0 ? ['inTerminals'] : []),
    ...(settings.discovery().ignorePatterns.length > 0 ? ['ignoring'] : []),
  ]);

interface ContributedCommand {
  readonly command: string;
  /** An object if VS Code has translated it. */
  readonly title: string | { readonly value: string };
}

function commandTitleOf(id: string): string {
  const contributedCommands: readonly ContributedCommand[] | undefined = extensions.getExtension(
    'topology-lab.redis-topology-lab',
  )?.packageJSON.contributes.commands;
  const title = contributedCommands?.find(({ command }) => command === id)?.title ?? id;
  return typeof title === 'string' ? title : title.value;
}

/** Creates a command that offers those of a group that are possible now. */
export const createGroupPickerCommand =
  (group: CommandGroup): CommandHandler =>
  async (context) => {
    const capabilities = groupCapabilities(context);
    const items = Object.entries(group)
      .filter(([, capability]) => capabilities.has(capability))
      .map(([name]) => `redisTopologyLab.${name}`)
      .map((id) => ({ label: commandTitleOf(id), id }));
    if (items.length === 0) throw new Failure(text('No topology is available for this command.'));
    const { id } = await quickPick(items, { placeHolder: t('Select a command') });
    await commands.executeCommand(id);
  };
