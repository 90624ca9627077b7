import type { Engine } from '../../core/docker/engine';
import { shouldSkipCopyingSetting } from '../../core/model/config/server-settings';
import { parseServerFacts } from '../../core/model/parse/info';
import { flatReplyToMap, parseModuleNames } from '../../core/model/parse/sentinel';
import { type Text, text } from '../../core/model/text';
import { ServerError } from '../../core/redis/reply';
import { listSearchIndexes } from '../compare-data/non-key-data';
import { readRemonitorCommands } from '../create/configure-sentinels';
import { queryInfo } from '../nodes/keyspace';
import type { NodeHandle } from '../nodes/node-handle';
import {
  applyServerSettings,
  readSentinelSetCommandsFromFile,
  readServerSettings,
} from '../nodes/server-settings';
import { awaitAllThenThrow } from '../nodes/wait';

/**
 * Gives a new node the settings and ACL users that a running one has now, and saves them.
 * @param peers all running nodes of its kind
 * @returns remarks on what still differs
 * @throws NoRouteError, NoReplyError, ServerError
 */
export async function copySettingsToNewNode(
  source: NodeHandle,
  newNode: NodeHandle,
  peers: readonly NodeHandle[],
): Promise<Text[]> {
  const kind = newNode.role === 'sentinel' ? 'sentinel' : 'data';
  const sourceSettings = await readServerSettings(source.connection, kind);
  const peerSettings = await awaitAllThenThrow(
    peers.map(({ connection }) => readServerSettings(connection, kind)),
  );
  const { changedNames: changed, rejectedSettings: refused } = await applyServerSettings(
    newNode.connection,
    sourceSettings,
    (name) => shouldSkipCopyingSetting(name, peerSettings),
    kind,
  );
  if (changed.length > 0) await saveConfig(newNode);
  const remarks = refused.map(({ name, why }) => describeDifference(newNode, source, `${name} (${why})`));
  if (!sourceSettings.config || !sourceSettings.users)
    remarks.push(
      text('The settings and users of {0} were not checked, because it refuses CONFIG or ACL.', source.name),
    );
  const [sourceModules, loadedModules] = await Promise.all([
    readModuleNames(source),
    readModuleNames(newNode),
  ]);
  for (const name of sourceModules)
    if (!loadedModules.includes(name))
      remarks.push(describeDifference(newNode, source, `loadmodule ${name}`));
  return remarks;
}

/** A new node gets the image of its peers, unless that was deleted by force. @throws NoRouteError, NoReplyError, ServerError */
export async function versionMismatchRemarks(source: NodeHandle, newNode: NodeHandle): Promise<Text[]> {
  const versionOf = async (node: NodeHandle): Promise<string> => {
    const { product, version } = parseServerFacts(await queryInfo(node, 'server'));
    return `${product} ${version}`;
  };
  const sourceVersion = await versionOf(source);
  const newVersion = await versionOf(newNode);
  return sourceVersion === newVersion
    ? []
    : [text('{0} runs {1}, whereas {2} runs {3}.', newNode.name, newVersion, source.name, sourceVersion)];
}

/** A replica gets the search indexes with its master's data. A master gets them only with an atomic migration. */
export async function missingIndexRemarks(source: NodeHandle, newNode: NodeHandle): Promise<Text[]> {
  const [sourceIndexes, existingIndexes] = await Promise.all([
    listSearchIndexes(source),
    listSearchIndexes(newNode),
  ]);
  const missingIndexes = sourceIndexes.filter((name) => !existingIndexes.includes(name));
  if (missingIndexes.length === 0) return [];
  return [
    text(
      '{0} started without the search indexes of {1} ({2}). If FT._LIST on the new node does not show them, create them with FT.CREATE. Otherwise, searches will miss the keys on that node.',
      newNode.name,
      source.name,
      missingIndexes.join(', '),
    ),
  ];
}

async function saveConfig({ role, connection }: NodeHandle): Promise<void> {
  await connection.run(role === 'sentinel' ? ['SENTINEL', 'FLUSHCONFIG'] : ['CONFIG', 'REWRITE']);
  // With an ACL file, the users are not written to the configuration file.
  if (
    role !== 'sentinel' &&
    flatReplyToMap(await connection.run(['CONFIG', 'GET', 'aclfile']))?.get('aclfile')
  )
    await connection.run(['ACL', 'SAVE']);
}

/** None for a sentinel, which lacks the command. */
async function readModuleNames({ connection }: NodeHandle): Promise<string[]> {
  const [reply] = await connection.runAllSettled([['MODULE', 'LIST']]);
  return parseModuleNames(reply);
}

/**
 * Makes a new sentinel monitor its master with the timeouts, login and scripts that a running one has now.
 * @returns remarks on what it refused
 * @throws Failure, NoRouteError, NoReplyError, ServerError
 */
export async function copySentinelMonitorOptions(
  engine: Engine,
  source: NodeHandle,
  newNode: NodeHandle,
  masterName: string,
): Promise<Text[]> {
  const { settingCommands: settings } = await readRemonitorCommands(source.connection, masterName, undefined);
  const commands = [...settings, ...(await readSentinelSetCommandsFromFile(engine, source, masterName))];
  const replies = await newNode.connection.runAllSettled(commands);
  return commands.flatMap(([, , , option], i) => {
    const reply = replies[i];
    return reply instanceof ServerError
      ? describeDifference(newNode, source, `${option} (${reply.message})`)
      : [];
  });
}

const describeDifference = (newNode: NodeHandle, source: NodeHandle, setting: string): Text =>
  text('{0} differs from {1} in: {2}.', newNode.name, source.name, setting);
