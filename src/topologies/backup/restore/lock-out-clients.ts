/** Keeps clients from reading and writing while a topology's data is replaced (topologies/lockout/lockout.ts). */

import type { RestoreRecord } from '../../../core/docker/records/restore-records';
import { RESTORE_LOCKOUT_USER_PREFIX } from '../../../core/model/config/acl-rules';
import { aclRolesIn, parseAclList } from '../../../core/model/config/server-settings';
import { errorMessage, warnOnError } from '../../../core/model/failure';
import { type LockoutChange, toChangedNode } from '../../../core/model/observed/change-note';
import { clientAddressOf, parseClientList } from '../../../core/model/parse/client-list';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import type { RedisServerAccess } from '../../../core/monitor/monitor-interfaces';
import { ServerError } from '../../../core/redis/reply';
import { timeLimits } from '../../../core/time-limits';
import { readAclUsers, runCommandBatches } from '../../lockout/admit-clients';
import {
  aclRulesDenyingData,
  aclRulesDenyingSave,
  beginLockoutCommands,
  createRestoreLoaderUser,
  endLockoutCommands,
  type RestoreLoaderUser,
  type ServerCommandInfo,
} from '../../lockout/lockout';
import {
  type ConnectedServer,
  queryInfo,
  replyItems,
  runInDatabase,
  tryInDatabase,
} from '../../nodes/keyspace';
import { openDedicatedConnection } from '../../nodes/node-handle';
import { awaitAllThenThrow } from '../../nodes/wait';
import { recordTemporaryChanges } from '../../temporary-changes/note-changes';
import { describeUndoProblems } from '../../temporary-changes/undo-changes';
import type { RestoreScope } from './restore-target';

/** The nodes that clients must be locked out of, or why that is impossible. */
export interface ClientLockoutPlan {
  readonly nodes: readonly NodeSnapshot[];
  readonly losses: readonly Text[];
}

/** Changes nothing. @throws NoRouteError, NoReplyError */
export async function planClientLockout(
  monitor: RedisServerAccess,
  topology: TopologySnapshot,
): Promise<ClientLockoutPlan> {
  // Its nodes have started with a lockout (create/seed-lockout.ts).
  if (topology.state === 'creating') return { nodes: [], losses: [] };
  const nodes = topology.nodes.filter(
    ({ pollResult }) =>
      pollResult.kind === 'data' || (pollResult.kind === 'unreachable' && pollResult.reason === 'loading'),
  );
  const [loss] = (await awaitAllThenThrow(nodes.map((node) => findLockoutObstacle(monitor, node)))).flat();
  return loss ? { nodes: [], losses: [loss] } : { nodes, losses: [] };
}

async function findLockoutObstacle(monitor: RedisServerAccess, { id, name }: NodeSnapshot): Promise<Text[]> {
  const replies = await (await monitor.connectionTo(id)).runAllSettled(
    [
      ['ACL', 'LIST'],
      ['ACL', 'WHOAMI'],
      ['ACL', 'DELUSER', RESTORE_LOCKOUT_USER_PREFIX],
      // An invalid rule shows whether the command is permitted, and creates no user.
      ['ACL', 'SETUSER', RESTORE_LOCKOUT_USER_PREFIX, '?'],
    ],
    timeLimits.stalledReply,
  );
  const refusal = replies.find((reply) => reply instanceof ServerError && !/modifier/.test(reply.message));
  const users = parseAclList(Array.isArray(replies[0]) ? replies[0].map(String) : []);
  const hasRoles = [...users.values()].some((rules) => aclRolesIn(rules).length > 0);
  if (!refusal && !hasRoles) return [];
  return [
    text(
      'Clients cannot be locked out of {0} with ACL rules ({1}). Writes during the restore can be lost, and reads can see incomplete data.',
      name,
      refusal ? errorMessage(refusal).replace(/, with args.*/, '') : text('its users have roles'),
    ),
  ];
}

type LockoutOptions = Pick<RestoreRecord, 'source' | 'creator'> & Pick<ClientLockoutPlan, 'nodes'>;

/**
 * Runs `action` while only the connections of the restore's target can read or write. If this process dies, a note lets
 * the next command end that.
 * @returns its result, and a sentence for each node that may still refuse clients
 * @throws what `action` throws; Failure, NoRouteError, NoReplyError
 */
export async function withClientsLockedOut<T>(
  { monitor, target, operation }: RestoreScope,
  { nodes, source, creator }: LockoutOptions,
  action: () => Promise<T>,
): Promise<{ result: T; problems: readonly Text[] }> {
  if (nodes.length === 0) return { result: await action(), problems: [] };
  const { topology } = target;
  const loaderUser = createRestoreLoaderUser();
  const servers = nodes.map((node) => ({ ...node, connection: openDedicatedConnection(monitor, node) }));
  try {
    const lockouts = nodes.map(
      (node): LockoutChange => ({ kind: 'lockout', ...toChangedNode(node), loader: loaderUser.user, source }),
    );
    await operation.assertLockHeld?.();
    const changeNote = await recordTemporaryChanges(monitor, lockouts, { creatorLease: creator });
    const endLockout = async (): Promise<Text[]> => describeUndoProblems(await changeNote.undo());
    const run = async (): Promise<T> => {
      await awaitAllThenThrow(servers.map((server) => lockOutClients(server, topology, loaderUser)));
      await target.logIn(loaderUser);
      return action();
    };
    const result = await run().catch(async (error: unknown) => {
      const problems = await endLockout().catch(
        warnOnError(monitor.log, `the lockout of ${topology.name} is still recorded`),
      );
      for (const problem of problems ?? []) (operation.onRemark ?? operation.reportStep)(problem);
      throw error;
    });
    return { result, problems: await endLockout() };
  } finally {
    for (const { connection } of servers) connection.close();
  }
}

async function lockOutClients(
  server: ConnectedServer,
  { shape }: TopologySnapshot,
  { user, passwordHash }: RestoreLoaderUser,
): Promise<void> {
  // The restricted rules of an earlier lockout, whose note was deleted, must not be saved as the users' own.
  await runCommandBatches(
    server,
    endLockoutCommands(await readAclUsers(server), RESTORE_LOCKOUT_USER_PREFIX),
  );
  const [[currentUser], users, commands, hasSentinels] = await Promise.all([
    runInDatabase(server, 0, [['ACL', 'WHOAMI']]),
    readAclUsers(server),
    readKnownCommands(server),
    shape === 'sentinel' || mayBeMonitoredBySentinels(server),
  ]);
  const loader = { name: user, passwordHash, permissionsFrom: String(currentUser) };
  const denyRules = [...aclRulesDenyingData(commands), ...aclRulesDenyingSave(commands ?? [], hasSentinels)];
  await runCommandBatches(server, beginLockoutCommands(users, loader, denyRules));
  await disconnectBlockedClients(server);
}

/** Sentinels that we do not know of subscribe to this channel too. */
async function mayBeMonitoredBySentinels(server: ConnectedServer): Promise<boolean> {
  const [reply] = await tryInDatabase(server, 0, [['PUBSUB', 'NUMSUB', '__sentinel__:hello']]);
  return reply instanceof ServerError || Number(replyItems(reply)[1]) > 0;
}

async function readKnownCommands(server: ConnectedServer): Promise<ServerCommandInfo[] | undefined> {
  const [reply] = await tryInDatabase(server, 0, [['COMMAND']]);
  if (reply instanceof ServerError) return undefined;
  return replyItems(reply)
    .map(replyItems)
    .map(([name, , flags, , , , categories, , , subcommands]) => ({
      name: String(name).toLowerCase(),
      flags: replyItems(flags).map(String),
      categories: replyItems(categories).map(String),
      subcommands: replyItems(subcommands).map((one) => String(replyItems(one)[0]).toLowerCase()),
    }));
}

/** Before Redis 7.2, a waiting BLPOP is served without another look at the ACL, and would take what is being loaded. */
async function disconnectBlockedClients(server: ConnectedServer): Promise<void> {
  if ((await queryInfo(server, 'clients')).get('blocked_clients') === '0') return;
  const [list] = await runInDatabase(server, 0, [['CLIENT', 'LIST', 'TYPE', 'normal']]);
  const blocked = parseClientList(String(list)).filter(
    ({ isBlocked: blocked, command }) => blocked && !command.startsWith('wait'),
  );
  await runCommandBatches(server, [
    blocked.map((client) => ['CLIENT', 'KILL', 'ADDR', clientAddressOf(client)]),
  ]);
}
