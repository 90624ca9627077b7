/** Keeps the settings and users that a server has only in memory across a restart. */

import { hash } from 'node:crypto';
import { posix } from 'node:path';
import { readServerStartup } from '../../core/docker/servers/read-startup';
import { canonicalDirectiveName } from '../../core/model/config/directives';
import {
  aclEntryName,
  differingAclUsers,
  differingSettingNames,
  isIdentitySetting,
  type ServerSettings,
} from '../../core/model/config/server-settings';
import type {
  SettingsSavedBeforeRestart,
  TemporaryRestartChange,
} from '../../core/model/observed/change-note';
import { PROMOTION_BLOCK_VALUES } from '../../core/model/observed/promotion-block';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { requireContainer } from '../../core/model/topology';
import type { EngineAccess } from '../../core/monitor/monitor-interfaces';
import { type ConnectedServer, queryInfo } from '../nodes/keyspace';
import { applyServerSettings, readServerSettings } from '../nodes/server-settings';
import { wasFileWrittenSince } from './undo-setting';

/** @throws Failure, NoRouteError, NoReplyError, ServerError */
export async function readSettingsToSave(
  monitor: EngineAccess,
  node: NodeSnapshot,
  { connection }: ConnectedServer,
): Promise<SettingsSavedBeforeRestart> {
  const [{ config, users }, configHashes] = await Promise.all([
    readServerSettings(connection),
    hashConfiguration(monitor, node),
  ]);
  return {
    config: config && Object.fromEntries(config),
    users: users && Object.fromEntries(users),
    configured: configHashes,
  };
}

/** The default user's rules have the hash of `requirepass`, which is enough to log in as before. */
export const withoutPlaintextPassword = ({
  config,
  ...rest
}: SettingsSavedBeforeRestart): SettingsSavedBeforeRestart => ({
  ...rest,
  config: config && Object.fromEntries(Object.entries(config).filter(([name]) => name !== 'requirepass')),
});

async function hashConfiguration(monitor: EngineAccess, node: NodeSnapshot): Promise<Record<string, string>> {
  const { directives } = await readServerStartup(await monitor.connect(), requireContainer(node).id);
  const directivesByName = Map.groupBy(directives, ([name, user = '']) =>
    name === 'user' ? aclEntryName(user) : canonicalDirectiveName(name),
  );
  return Object.fromEntries(
    [...directivesByName].map(([name, group]) => [name, hash('sha256', JSON.stringify(group))]),
  );
}

export interface RestartedNode {
  readonly node: NodeSnapshot;
  readonly server: ConnectedServer;
  readonly change: TemporaryRestartChange;
  readonly savedSettings: SettingsSavedBeforeRestart;
  /** When the settings were saved, ms since 1970. */
  readonly savedAtMs: number;
  /** Whether the operation that saved the settings has ended, so that the user may have changed the node since. */
  readonly hasOperationEnded: boolean;
  /** Whether the caller has just started the server, so that any CONFIG SET since then was ours. */
  readonly isJustStarted: boolean;
}

/** Names of settings, and `user NAME` or `role NAME`. */
export interface RestoredSettings {
  readonly restoredNames: readonly string[];
  readonly refusedSettings: readonly { readonly name: string; readonly why: string }[];
  /** These differ from before the restart, but may have been changed on purpose since. */
  readonly possiblyUserChangedNames: readonly string[];
}

/**
 * Restores the saved settings and users in the server's memory, without changing any file.
 * @throws Failure, NoRouteError, NoReplyError, ServerError
 */
export async function restoreSettingsAfterRestart(
  monitor: EngineAccess,
  restartedNode: RestartedNode,
): Promise<RestoredSettings> {
  const { node, server, change, savedSettings: saved, hasOperationEnded } = restartedNode;
  const { connection } = server;
  if ((await queryInfo(server, 'server')).get('run_id') === change.runId)
    return { restoredNames: [], refusedSettings: [], possiblyUserChangedNames: [] };
  const settingsBefore: ServerSettings = {
    config: saved.config && new Map(Object.entries(saved.config)),
    users: saved.users && new Map(Object.entries(saved.users)),
  };
  const { toRestore, possiblyUserChangedNames } = hasOperationEnded
    ? await withoutLaterChanges(monitor, restartedNode, settingsBefore)
    : { toRestore: settingsBefore, possiblyUserChangedNames: [] };
  // A new container may have another address, from which its start script has derived the identity settings.
  const isSkipped = (name: string): boolean =>
    (hasOperationEnded || node.container?.id !== change.container) && isIdentitySetting(name);
  // A limit that comes before the policy `noeviction` could evict keys under the policy from the file.
  const mustApplyFirst = (name: string): boolean =>
    name === 'maxmemory-policy' && toRestore.config?.get(name) === 'noeviction';
  const firstPass = await applyServerSettings(
    connection,
    { ...toRestore, users: undefined },
    (name) => !mustApplyFirst(name),
  );
  const { changedNames: changed, rejectedSettings: refused } = await applyServerSettings(
    connection,
    toRestore,
    isSkipped,
  );
  return {
    restoredNames: [...firstPass.changedNames, ...changed],
    refusedSettings: refused,
    possiblyUserChangedNames: possiblyUserChangedNames.filter((name) => !isSkipped(name)),
  };
}

/** Whether a start has set this setting on purpose: a promotion block, or the login for a new master. */
const isSetByStart = (name: string, before: string | undefined, current: string | undefined): boolean =>
  Object.entries(PROMOTION_BLOCK_VALUES).some(
    ([setting, blockingValue]) => setting === name && blockingValue === current,
  ) ||
  (/^master(auth|user)$/.test(name) && before === '');

/**
 * Leaves out what was edited in the node's files. Servers count commands, but not which setting each one changed. So
 * after any CONFIG SET or change of a user that was not ours, the settings or users that differ are only reported.
 */
async function withoutLaterChanges(
  monitor: EngineAccess,
  { node, server, savedSettings: saved, savedAtMs: at, isJustStarted }: RestartedNode,
  settingsBefore: ServerSettings,
): Promise<{ toRestore: ServerSettings; possiblyUserChangedNames: string[] }> {
  const [currentSettings, commandStats, configHashes] = await Promise.all([
    readServerSettings(server.connection),
    queryInfo(server, 'commandstats'),
    hashConfiguration(monitor, node),
  ]);
  // Before Redis 7.0, subcommands are counted under their command.
  const wasSent = (command: string, ...subcommands: string[]): boolean =>
    !isJustStarted &&
    [command, ...subcommands.map((one) => `${command}|${one}`)].some((one) =>
      commandStats.has(`cmdstat_${one}`),
    );
  const isEditedInFile = (name: string): boolean =>
    saved.configured !== undefined && saved.configured[name] !== configHashes[name];
  const aclFile = currentSettings.config?.get('aclfile');
  const folder = currentSettings.config?.get('dir') ?? '/';
  const areUsersChanged =
    wasSent('acl', 'setuser', 'deluser', 'load', 'setrole', 'delrole') ||
    Boolean(aclFile && (await wasFileWrittenSince(monitor, node, posix.resolve(folder, aclFile), at)));
  const areSettingsChanged = wasSent('config', 'set');

  const possiblyUserChangedNames: string[] = [];
  const config = new Map<string, string>();
  for (const name of differingSettingNames(settingsBefore, currentSettings)) {
    const value = settingsBefore.config?.get(name);
    if (
      isEditedInFile(canonicalDirectiveName(name)) ||
      isSetByStart(canonicalDirectiveName(name), value, currentSettings.config?.get(name))
    )
      continue;
    if (areSettingsChanged) possiblyUserChangedNames.push(name);
    else config.set(name, value ?? '');
  }
  const users = currentSettings.users && new Map(currentSettings.users);
  for (const name of differingAclUsers(settingsBefore, currentSettings)) {
    const rules = settingsBefore.users?.get(name);
    const isDefault = name === 'default';
    if (isEditedInFile(aclEntryName(name)) || (isDefault && isEditedInFile('requirepass'))) continue;
    if (areUsersChanged || (isDefault && areSettingsChanged)) {
      if (rules) possiblyUserChangedNames.push(aclEntryName(name));
    } else if (rules) users?.set(name, rules);
    else users?.delete(name);
  }
  return { toRestore: { config, users }, possiblyUserChangedNames };
}
