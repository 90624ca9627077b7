/** Keeps the settings and users that a server has only in memory across a restart. */

import { hash } from 'node:crypto';
import { posix } from 'node:path';
import { usualName } from '../../core/model/config/directives';
import {
  aclEntry,
  differingSettings,
  differingUsers,
  isIdentitySetting,
  type ServerSettings,
} from '../../core/model/config/server-settings';
import type { RestartChange, SavedSettings } from '../../core/model/observed/change-note';
import { HELD } from '../../core/model/observed/hold';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { containerOf } from '../../core/model/topology';
import type { EngineAccess } from '../../core/monitor/roles';
import { readStartup } from '../../core/startup/read-startup';
import { infoOf, type Server } from '../compare-data/keyspace';
import { applySettings, readSettings } from '../nodes/server-settings';
import { wasWrittenSince } from './undo-setting';

/** @throws Failure, NoRoute, NoReply, ServerError */
export async function readSettingsToSave(
  monitor: EngineAccess,
  node: NodeSnapshot,
  { connection }: Server,
): Promise<SavedSettings> {
  const [{ config, users }, configured] = await Promise.all([
    readSettings(connection),
    hashConfiguration(monitor, node),
  ]);
  return {
    config: config && Object.fromEntries(config),
    users: users && Object.fromEntries(users),
    configured,
  };
}

/** The default user's rules have the hash of `requirepass`, which is enough to log in as before. */
export const withoutClearPassword = ({ config, ...rest }: SavedSettings): SavedSettings => ({
  ...rest,
  config: config && Object.fromEntries(Object.entries(config).filter(([name]) => name !== 'requirepass')),
});

async function hashConfiguration(monitor: EngineAccess, node: NodeSnapshot): Promise<Record<string, string>> {
  const { directives } = await readStartup(await monitor.connect(), containerOf(node).id);
  const lines = Map.groupBy(directives, ([name, user = '']) =>
    name === 'user' ? aclEntry(user) : usualName(name),
  );
  return Object.fromEntries([...lines].map(([name, all]) => [name, hash('sha256', JSON.stringify(all))]));
}

export interface Restarted {
  readonly node: NodeSnapshot;
  readonly server: Server;
  readonly change: RestartChange;
  readonly saved: SavedSettings;
  /** When they were saved, ms since 1970. */
  readonly at: number;
  /** Whether the operation that saved them has ended, so that the user may have changed the node since. */
  readonly isLeft: boolean;
  /** Whether the caller has just started the server, so that any CONFIG SET since then was ours. */
  readonly isJustStarted: boolean;
}

/** Names of settings, and `user NAME` or `role NAME`. */
export interface RestoredSettings {
  readonly restored: readonly string[];
  readonly refused: readonly { readonly name: string; readonly why: string }[];
  /** These differ from before the restart, but may have been changed on purpose since. */
  readonly doubtful: readonly string[];
}

/** Changes no file. @throws Failure, NoRoute, NoReply, ServerError */
export async function undoRestart(monitor: EngineAccess, restarted: Restarted): Promise<RestoredSettings> {
  const { node, server, change, saved, isLeft } = restarted;
  const { connection } = server;
  if ((await infoOf(server, 'server')).get('run_id') === change.runId)
    return { restored: [], refused: [], doubtful: [] };
  const before: ServerSettings = {
    config: saved.config && new Map(Object.entries(saved.config)),
    users: saved.users && new Map(Object.entries(saved.users)),
  };
  const { wanted, doubtful } = isLeft
    ? await withoutLaterChanges(monitor, restarted, before)
    : { wanted: before, doubtful: [] };
  // A new container may have another address, from which its start script has set these.
  const isSkipped = (name: string): boolean =>
    (isLeft || node.container?.id !== change.container) && isIdentitySetting(name);
  // A limit that comes before the policy `noeviction` could evict keys under the policy from the file.
  const isFirst = (name: string): boolean =>
    name === 'maxmemory-policy' && wanted.config?.get(name) === 'noeviction';
  const first = await applySettings(connection, { ...wanted, users: undefined }, (name) => !isFirst(name));
  const { changed, refused } = await applySettings(connection, wanted, isSkipped);
  return {
    restored: [...first.changed, ...changed],
    refused,
    doubtful: doubtful.filter((name) => !isSkipped(name)),
  };
}

/** What a start sets on purpose: a hold, and the login for a new master. */
const isSetByStart = (name: string, before: string | undefined, now: string | undefined): boolean =>
  Object.entries(HELD).some(([setting, held]) => setting === name && held === now) ||
  (/^master(auth|user)$/.test(name) && before === '');

/**
 * Leaves out what was edited in the node's files. Servers count commands, but not which setting each one changed. So
 * after any CONFIG SET or change of a user that was not ours, the settings or users that differ are only reported.
 */
async function withoutLaterChanges(
  monitor: EngineAccess,
  { node, server, saved, at, isJustStarted }: Restarted,
  before: ServerSettings,
): Promise<{ wanted: ServerSettings; doubtful: string[] }> {
  const [now, counts, configured] = await Promise.all([
    readSettings(server.connection),
    infoOf(server, 'commandstats'),
    hashConfiguration(monitor, node),
  ]);
  // Before Redis 7.0, subcommands are counted under their command.
  const wasSent = (command: string, ...subcommands: string[]): boolean =>
    !isJustStarted &&
    [command, ...subcommands.map((one) => `${command}|${one}`)].some((one) => counts.has(`cmdstat_${one}`));
  const isEdited = (name: string): boolean =>
    saved.configured !== undefined && saved.configured[name] !== configured[name];
  const aclFile = now.config?.get('aclfile');
  const folder = now.config?.get('dir') ?? '/';
  const areUsersChanged =
    wasSent('acl', 'setuser', 'deluser', 'load', 'setrole', 'delrole') ||
    Boolean(aclFile && (await wasWrittenSince(monitor, node, posix.resolve(folder, aclFile), at)));
  const areSettingsChanged = wasSent('config', 'set');

  const doubtful: string[] = [];
  const config = new Map<string, string>();
  for (const name of differingSettings(before, now)) {
    const value = before.config?.get(name);
    if (isEdited(usualName(name)) || isSetByStart(usualName(name), value, now.config?.get(name))) continue;
    if (areSettingsChanged) doubtful.push(name);
    else config.set(name, value ?? '');
  }
  const users = now.users && new Map(now.users);
  for (const name of differingUsers(before, now)) {
    const rules = before.users?.get(name);
    const isDefault = name === 'default';
    if (isEdited(aclEntry(name)) || (isDefault && isEdited('requirepass'))) continue;
    if (areUsersChanged || (isDefault && areSettingsChanged)) {
      if (rules) doubtful.push(aclEntry(name));
    } else if (rules) users?.set(name, rules);
    else users?.delete(name);
  }
  return { wanted: { config, users }, doubtful };
}
