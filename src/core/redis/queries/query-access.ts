import { createHash, createHmac, randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseServerAuthRules } from '../../model/config/acl';
import { aclPermitsCommand } from '../../model/config/acl-rules';
import { serverLacks, serverSupports } from '../../model/images/server-capabilities';
import type { DeniedCommands } from '../../model/observed/evidence/access';
import type { ServerAuthRules } from '../../model/observed/evidence/auth-rules';
import {
  REPLICA_TO_MASTER_COMMANDS,
  SAMPLE_WRITE_COMMANDS,
  SENTINEL_TO_DATA_NODE_COMMANDS,
} from '../../model/observed/evidence/required-commands';
import { NodeConnection } from '../connection';
import type { ServerTarget } from '../dial';
import { ServerError } from '../reply';

// These queries find out what a server would let clients and other nodes do, without changing anything.

/** Never leaves this process, so a fingerprint is of no use for guessing a password. */
const FINGERPRINT_KEY = randomBytes(32);

const fingerprintOfHash = (sha256: string): string =>
  createHmac('sha256', FINGERPRINT_KEY).update(sha256).digest('base64url');

/** Lets rules compare passwords without seeing them. Undefined if decoding has replaced bytes that are not UTF-8. */
export const passwordFingerprint = (password: string): string | undefined =>
  password.includes('\uFFFD')
    ? undefined
    : fingerprintOfHash(createHash('sha256').update(password).digest('hex'));

/** @param aclLines the lines of ACL LIST */
export function parseAuthRulesWithFingerprints(aclLines: readonly string[]): ServerAuthRules {
  const passwords = aclLines.flatMap((line) => {
    const [, user = '', ...rules] = line.split(' ');
    return rules
      .filter((rule) => rule.startsWith('#'))
      .map((rule) => ({ user, fingerprint: fingerprintOfHash(rule.slice(1)) }));
  });
  return { ...parseServerAuthRules(aclLines), passwordFingerprints: passwords };
}

const DATA_COMMANDS = [
  ...SENTINEL_TO_DATA_NODE_COMMANDS,
  ...REPLICA_TO_MASTER_COMMANDS,
  ...SAMPLE_WRITE_COMMANDS,
  'failover',
];

/** ACL DRYRUN checks the number of arguments and the channels, but runs nothing. */
const DRYRUN_ARGUMENTS: Readonly<Record<string, readonly string[]>> = {
  subscribe: ['__sentinel__:hello'],
  publish: ['__sentinel__:hello', ''],
  slaveof: ['no', 'one'],
  'client|kill': ['type', 'normal'],
  'sentinel|is-master-down-by-addr': ['', '0', '0', '*'],
  psync: ['?', '-1'],
  set: ['key', ''],
  hset: ['key', '', ''],
  lpush: ['key', ''],
  xadd: ['key', '*', '', ''],
};

const MAX_USERS_CHECKED = 50;

const commandInfoCommand = (commands: readonly string[]): string[] => [
  'COMMAND',
  'INFO',
  ...commands.map((command) => command.split('|')[0] ?? ''),
];

/** Where a reply to COMMAND INFO has the ACL categories. */
const ACL_CATEGORIES_INDEX = 6;

/**
 * The commands that restricted users may not run. Undefined if the server does not say.
 * @param version the server's `redis_version`, which is 7.2.4 for Valkey
 * @throws NoRouteError, NoReplyError
 */
export async function queryDeniedCommands(
  connection: NodeConnection,
  acl: readonly string[],
  commands: readonly string[] = DATA_COMMANDS,
  version = '',
): Promise<DeniedCommands[] | undefined> {
  const restrictedAclLines = acl.filter((line) => !/ &\* (alldbs )?\+@all$/.test(line));
  const users = (parseServerAuthRules(restrictedAclLines).users ?? []).slice(0, MAX_USERS_CHECKED);
  const server = { product: 'redis', version } as const;
  if (serverSupports(server, 'acl') && serverLacks(server, 'aclDryRun') && users.length > 0) {
    const [commandEntries] = await connection.runAllSettled([commandInfoCommand(commands)]);
    if (!Array.isArray(commandEntries)) return undefined;
    return users.map((user) => {
      const rules = acl.map((line) => line.split(' ')).find(([, name]) => name === user) ?? [];
      const isDenied = (command: string, i: number): boolean => {
        const entry = commandEntries[i];
        const categories = Array.isArray(entry) ? entry[ACL_CATEGORIES_INDEX] : undefined;
        return (
          Array.isArray(categories) &&
          !aclPermitsCommand(
            rules.slice(2),
            command,
            categories.map(String),
            serverSupports(server, 'aclChannels'),
          )
        );
      };
      return { user, commands: commands.filter(isDenied) };
    });
  }
  const deniedByUser = await Promise.all(
    users.map(async (user) => {
      const replies = await connection.runAllSettled(
        commands.map((command) => [
          'ACL',
          'DRYRUN',
          user,
          ...command.split('|'),
          ...(DRYRUN_ARGUMENTS[command] ?? []),
        ]),
      );
      if (replies.every((reply) => reply instanceof ServerError)) return undefined;
      // A user who is denied our sample key may have others.
      const isDenied = (reply: unknown): boolean =>
        typeof reply === 'string' && / (command|channel)$/.test(reply);
      return { user, commands: commands.filter((_, i) => isDenied(replies[i])) };
    }),
  );
  return deniedByUser.every((one) => one !== undefined) ? deniedByUser : undefined;
}

/** The commands for failovers that rename-command has removed; undefined if it does not say. @throws NoRouteError, NoReplyError */
export async function queryDisabledFailoverCommands(
  connection: NodeConnection,
): Promise<string[] | undefined> {
  const commands = [...SENTINEL_TO_DATA_NODE_COMMANDS, ...REPLICA_TO_MASTER_COMMANDS];
  const [commandEntries] = await connection.runAllSettled([commandInfoCommand(commands)]);
  return Array.isArray(commandEntries) ? commands.filter((_, i) => commandEntries[i] === null) : undefined;
}

const PAUSE_PROBE_TIMEOUT_MS = 300;

/**
 * Whether a master holds back writes, which Redis reports nowhere. PFCOUNT of a missing key changes nothing, but is held
 * back like a write, so it gets a connection of its own.
 * @param key a key that does not exist, in one of the master's slots
 * @throws NoRouteError, NoReplyError, ServerError
 */
export async function areWritesPaused(
  sharedConnection: NodeConnection,
  target: ServerTarget,
  key: string,
): Promise<boolean | 'unknown'> {
  using probeConnection = new NodeConnection(target);
  await probeConnection.runAllSettled([['PING']]);
  const reply = probeConnection.runAllSettled([['PFCOUNT', key]], 10_000);
  const isReplyHeldBack = (): Promise<boolean> =>
    Promise.race([reply.then(() => false), sleep(PAUSE_PROBE_TIMEOUT_MS, true, { ref: false })]);
  if (!(await isReplyHeldBack())) {
    const [result] = await reply;
    return result instanceof ServerError && /^NOPERM|unknown command/.test(result.message)
      ? 'unknown'
      : false;
  }
  // A server that is merely slow answers in order.
  await sharedConnection.runAllSettled([['PING']]);
  return await isReplyHeldBack();
}
