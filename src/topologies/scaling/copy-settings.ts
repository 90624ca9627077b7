import type { Engine } from '../../core/docker/engine';
import { keepsOwnValue } from '../../core/model/config/server-settings';
import { serverFacts } from '../../core/model/parse/info';
import { fieldsOf, moduleNames } from '../../core/model/parse/sentinel';
import { type Text, text } from '../../core/model/text';
import { ServerError } from '../../core/redis/reply';
import { indexesOf } from '../compare-data/beside-keys';
import { infoOf } from '../compare-data/keyspace';
import { monitorCommands } from '../create/configure-sentinels';
import type { NodeHandle } from '../nodes/node-handle';
import { applySettings, readSettings, savedMonitorOptions } from '../nodes/server-settings';
import { settleAll } from '../nodes/wait';

/**
 * Gives a new node the settings and ACL users that a running one has now, and saves them.
 * @param peers all running nodes of its kind
 * @returns remarks on what still differs
 * @throws NoRoute, NoReply, ServerError
 */
export async function copySettings(
  model: NodeHandle,
  added: NodeHandle,
  peers: readonly NodeHandle[],
): Promise<Text[]> {
  const kind = added.role === 'sentinel' ? 'sentinel' : 'data';
  const wanted = await readSettings(model.connection, kind);
  const all = await settleAll(peers.map(({ connection }) => readSettings(connection, kind)));
  const { changed, refused } = await applySettings(
    added.connection,
    wanted,
    (name) => keepsOwnValue(name, all),
    kind,
  );
  if (changed.length > 0) await save(added);
  const remarks = refused.map(({ name, why }) => differs(added, model, `${name} (${why})`));
  if (!wanted.config || !wanted.users)
    remarks.push(
      text('The settings and users of {0} were not checked, because it refuses CONFIG or ACL.', model.name),
    );
  const [needed, loaded] = await Promise.all([modulesOf(model), modulesOf(added)]);
  for (const name of needed)
    if (!loaded.includes(name)) remarks.push(differs(added, model, `loadmodule ${name}`));
  return remarks;
}

/** A new node gets the image of its peers, unless that was deleted by force. @throws NoRoute, NoReply, ServerError */
export async function otherVersion(model: NodeHandle, added: NodeHandle): Promise<Text[]> {
  const versionOf = async (node: NodeHandle): Promise<string> => {
    const { product, version } = serverFacts(await infoOf(node, 'server'));
    return `${product} ${version}`;
  };
  const wanted = await versionOf(model);
  const found = await versionOf(added);
  return wanted === found
    ? []
    : [text('{0} runs {1}, whereas {2} runs {3}.', added.name, found, model.name, wanted)];
}

/** A replica gets the search indexes with its master's data. A master gets them only with an atomic migration. */
export async function missingIndexes(model: NodeHandle, added: NodeHandle): Promise<Text[]> {
  const [needed, present] = await Promise.all([indexesOf(model), indexesOf(added)]);
  const missing = needed.filter((name) => !present.includes(name));
  if (missing.length === 0) return [];
  return [
    text(
      '{0} started without the search indexes of {1} ({2}). If FT._LIST on the new node does not show them, create them with FT.CREATE. Otherwise, searches will miss the keys on that node.',
      added.name,
      model.name,
      missing.join(', '),
    ),
  ];
}

async function save({ role, connection }: NodeHandle): Promise<void> {
  await connection.run(role === 'sentinel' ? ['SENTINEL', 'FLUSHCONFIG'] : ['CONFIG', 'REWRITE']);
  // With an ACL file, the users are not written to the configuration file.
  if (role !== 'sentinel' && fieldsOf(await connection.run(['CONFIG', 'GET', 'aclfile']))?.get('aclfile'))
    await connection.run(['ACL', 'SAVE']);
}

/** None for a sentinel, which lacks the command. */
async function modulesOf({ connection }: NodeHandle): Promise<string[]> {
  const [reply] = await connection.batch([['MODULE', 'LIST']]);
  return moduleNames(reply);
}

/**
 * Makes a new sentinel monitor its master with the timeouts, login and scripts that a running one has now.
 * @returns remarks on what it refused
 * @throws Failure, NoRoute, NoReply, ServerError
 */
export async function copyMonitorOptions(
  engine: Engine,
  model: NodeHandle,
  added: NodeHandle,
  masterName: string,
): Promise<Text[]> {
  const { settings } = await monitorCommands(model.connection, masterName, undefined);
  const commands = [...settings, ...(await savedMonitorOptions(engine, model, masterName))];
  const replies = await added.connection.batch(commands);
  return commands.flatMap(([, , , option], i) => {
    const reply = replies[i];
    return reply instanceof ServerError ? differs(added, model, `${option} (${reply.message})`) : [];
  });
}

const differs = (added: NodeHandle, model: NodeHandle, what: string): Text =>
  text('{0} differs from {1} in: {2}.', added.name, model.name, what);
