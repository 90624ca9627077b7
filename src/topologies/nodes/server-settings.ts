import type { Engine } from '../../core/docker/engine';
import { readContainerFile } from '../../core/docker/files/files';
import { parseDirectives, sentinelDirectivesIn } from '../../core/model/config/directives';
import {
  aclCommandsToMatch,
  differingSettingNames,
  parseAclList,
  type ServerSettings,
} from '../../core/model/config/server-settings';
import { parseInfo } from '../../core/model/parse/info';
import { flatReplyToMap } from '../../core/model/parse/sentinel';
import type { NodeConnection } from '../../core/redis/connection';
import { isLoadingError, ServerError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import type { NodeHandle } from './node-handle';

type ServerKind = 'data' | 'sentinel';

const CONFIG_COMMAND: Readonly<Record<ServerKind, readonly string[]>> = {
  data: ['CONFIG'],
  sentinel: ['SENTINEL', 'CONFIG'],
};

/** Reads the settings and ACL users that a server has now. @throws NoRouteError, NoReplyError; ServerError while it loads */
export async function readServerSettings(
  connection: NodeConnection,
  kind: ServerKind = 'data',
): Promise<ServerSettings> {
  const [config, users] = await connection.runAllSettled([
    [...CONFIG_COMMAND[kind], 'GET', '*'],
    ['ACL', 'LIST'],
  ]);
  if (isLoadingError(config)) throw config;
  return {
    config: flatReplyToMap(config),
    users: Array.isArray(users) ? parseAclList(users.map(String)) : undefined,
  };
}

/** Names of settings, and `user NAME` or `role NAME` for ACL entries. */
interface AppliedSettings {
  readonly changedNames: readonly string[];
  /** The settings that still differ, with the server's error. */
  readonly rejectedSettings: readonly { readonly name: string; readonly why: string }[];
}

/**
 * Changes the settings and ACL users that differ from the wanted ones, and reads them back. Does not save them.
 * @param shouldSkip selects the settings to leave as they are
 * @throws NoRouteError, NoReplyError, ServerError
 */
export async function applyServerSettings(
  connection: NodeConnection,
  wantedSettings: ServerSettings,
  shouldSkip: (name: string) => boolean = () => false,
  kind: ServerKind = 'data',
): Promise<AppliedSettings> {
  const readPendingCommands = async (): Promise<Map<string, string[]>> => {
    const currentSettings = await readServerSettings(connection, kind);
    const commands = new Map<string, string[]>();
    for (const name of differingSettingNames(wantedSettings, currentSettings))
      if (!shouldSkip(name))
        commands.set(name, [...CONFIG_COMMAND[kind], 'SET', name, wantedSettings.config?.get(name) ?? '']);
    // Users come last, because `requirepass` replaces the passwords of the default user.
    for (const [name, command] of aclCommandsToMatch(wantedSettings, currentSettings))
      commands.set(name, command);
    return commands;
  };
  const commands = await readPendingCommands();
  if (commands.size === 0) return { changedNames: [], rejectedSettings: [] };
  const names = [...commands.keys()];
  const replies = await connection.runAllSettled([...commands.values()], timeLimits.stalledReply);
  const remainingCommands = await readPendingCommands();
  return {
    changedNames: names.filter((name) => !remainingCommands.has(name)),
    rejectedSettings: [...remainingCommands.keys()].map((name) => {
      const reply = replies[names.indexOf(name)];
      return { name, why: reply instanceof ServerError ? reply.message : 'the server reports another value' };
    }),
  };
}

/** Options of SENTINEL SET that no command reports. */
const FILE_ONLY_SENTINEL_OPTIONS = [
  'auth-user',
  'auth-pass',
  'rename-command',
  'master-reboot-down-after-period',
];

/**
 * The commands that set those options of a monitored master that only the sentinel's file shows. They may contain a
 * password.
 * @throws Failure, NoRouteError, NoReplyError, ServerError
 */
export async function readSentinelSetCommandsFromFile(
  engine: Engine,
  sentinel: NodeHandle,
  masterName: string,
): Promise<string[][]> {
  const path = parseInfo(String(await sentinel.connection.run(['INFO', 'server']))).get('config_file');
  const file = path ? await readContainerFile(engine, sentinel.containerId, path) : undefined;
  return sentinelDirectivesIn(parseDirectives(file?.toString('utf8') ?? ''))
    .filter(({ setting, name }) => name === masterName && FILE_ONLY_SENTINEL_OPTIONS.includes(setting))
    .map(({ setting, name, values }) => ['SENTINEL', 'SET', name, setting, ...values]);
}
