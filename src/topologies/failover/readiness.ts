import { isLocalhost, isLoopback } from '../../core/model/addresses/addresses';
import {
  aclEntryName,
  aclRolesIn,
  differingAclUsers,
  differingSettingNames,
  type ServerSettings,
} from '../../core/model/config/server-settings';
import { formatBytes } from '../../core/model/format';
import { serverLacks } from '../../core/model/images/server-capabilities';
import { withoutPatchNumber } from '../../core/model/images/server-version';
import type { NodeRef } from '../../core/model/node-ref';
import { parseServerFacts } from '../../core/model/parse/info';
import { type Text, text } from '../../core/model/text';
import {
  describeMaxmemoryBehavior,
  fitsMaxmemoryWithReplicaOverhead,
  hasCompatibleMaxmemory,
  parseServerMemory,
} from '../nodes/memory-limits';

/** The settings and INFO fields that a data node reports right before a failover. */
export interface FailoverNodeSettings extends ServerSettings {
  readonly name: string;
  readonly info: ReadonlyMap<string, string>;
  /** SHA-256 of `masterauth` in hex, as ACL LIST shows passwords; undefined if it is not set. */
  readonly masterauthHash: string | undefined;
}

/** The user as which a node logs in to its master. Without a password, it does not log in. */
export const replicationUser = ({ config, masterauthHash }: FailoverNodeSettings): string =>
  (masterauthHash && config?.get('masteruser')) || 'default';

/** Why a node could not replicate the new master at this address, and what to change; undefined if nothing shows that. */
export function findReplicationProblem(
  follower: FailoverNodeSettings,
  successor: FailoverNodeSettings,
  address: Pick<NodeRef, 'ip' | 'port'>,
): Text | undefined {
  return (
    findBindProblem(successor, address.ip) ??
    findTlsProblem(follower, successor, address.port) ??
    findReplicaLoginProblem(follower, successor)
  );
}

function findBindProblem(
  { name, config, users, info }: FailoverNodeSettings,
  host: string,
): Text | undefined {
  if (!config || isLocalhost(host)) return undefined;
  const bindAddresses = (config.get('bind') ?? '').split(' ').filter(Boolean);
  if (bindAddresses.length > 0 && bindAddresses.every((address) => isLoopback(address.replace(/^-/, ''))))
    return text(
      '{0} listens only on {1}, where no replica can reach it. Change its bind setting.',
      name,
      bindAddresses.join(' '),
    );
  // Before Redis 7.0, any bind setting turns protected mode off.
  const bindDisablesProtectedMode =
    bindAddresses.length > 0 && serverLacks(parseServerFacts(info), 'protectedModeDespiteBind');
  if (
    config.get('protected-mode') === 'yes' &&
    users?.get('default')?.includes('nopass') &&
    !bindDisablesProtectedMode
  )
    return text(
      '{0} is in protected mode, so it would refuse its replicas. Set a password on it, or turn off protected-mode.',
      name,
    );
  return undefined;
}

function findTlsProblem(
  follower: FailoverNodeSettings,
  successor: FailoverNodeSettings,
  port: number,
): Text | undefined {
  if (!follower.config || !successor.config) return undefined;
  const usesTls = follower.config.get('tls-replication') === 'yes';
  const [matchingPort, otherPort] = (usesTls ? ['tls-port', 'port'] : ['port', 'tls-port']).map((name) =>
    Number(successor.config?.get(name) ?? 0),
  );
  // Cluster nodes choose the port themselves.
  if (matchingPort !== 0 && (otherPort !== port || successor.info.get('cluster_enabled') === '1'))
    return undefined;
  return text(
    '{0} would be unable to replicate {1}, because only one of them uses TLS on port {2}. Set tls-replication to {3} on {0}.',
    follower.name,
    successor.name,
    port,
    usesTls ? 'no' : 'yes',
  );
}

/** Follows the handshake in replication.c, syncWithMaster. */
function findReplicaLoginProblem(
  follower: FailoverNodeSettings,
  successor: FailoverNodeSettings,
): Text | undefined {
  if (!follower.config || !successor.users) return undefined;
  const user = replicationUser(follower);
  const rules = successor.users.get(user) ?? [];
  const isEnabled = rules.includes('on');
  const isPasswordless = rules.includes('nopass');
  const nodeNames = [follower.name, successor.name];
  if (follower.masterauthHash === undefined)
    return isEnabled && isPasswordless
      ? undefined
      : text(
          '{0} would be unable to replicate {1}, which requires a password. Set masterauth on {0}.',
          ...nodeNames,
        );
  if (!isEnabled)
    return text(
      '{0} would be unable to replicate {1}, where the user {2} is missing or disabled. Enable that user, or change masteruser on {0}.',
      ...nodeNames,
      user,
    );
  if (isPasswordless)
    return follower.config.get('masteruser')
      ? undefined
      : text(
          '{0} would be unable to replicate {1}, because {0} sends a password (masterauth), but {1} has none. Set requirepass on {1}.',
          ...nodeNames,
        );
  return rules.includes(`#${follower.masterauthHash}`)
    ? undefined
    : text(
        '{0} would be unable to replicate {1}, which would reject its password. Correct masterauth on {0}.',
        ...nodeNames,
      );
}

/**
 * Describes what a replica would evict or reject as master, because its limit is tighter than its master's. The replica
 * of a full master is always a little beyond their common limit, and that is no loss that the failover causes.
 * @param master undefined if it is lost; its limit then shows only in how much the replica holds
 */
export function describeFailoverMemoryLoss(
  { name, info }: FailoverNodeSettings,
  master: FailoverNodeSettings | undefined,
): Text | undefined {
  const memory = parseServerMemory(info);
  if (memory.maxmemoryBytes === 0 || memory.usedBytes <= memory.maxmemoryBytes) return undefined;
  if (
    master
      ? hasCompatibleMaxmemory(memory, parseServerMemory(master.info))
      : fitsMaxmemoryWithReplicaOverhead(memory)
  )
    return undefined;
  return text(
    '{0} uses {1} of memory, but as master it has to stay within its maxmemory of {2}. {3}',
    name,
    formatBytes(memory.usedBytes),
    formatBytes(memory.maxmemoryBytes),
    describeMaxmemoryBehavior(memory),
  );
}

/** Whether a replica is beyond its limit, and may find nothing to evict as master. */
export function mayStayOverMaxmemory({ info }: FailoverNodeSettings): boolean {
  const { usedBytes: used, maxmemoryBytes: limit, evictionPolicy } = parseServerMemory(info);
  return limit > 0 && used > limit && !evictionPolicy.startsWith('allkeys-');
}

/** Why a replica would reject writes as master. These settings have no effect until it is one. */
export function describeWriteRejections(
  { name, info, config }: FailoverNodeSettings,
  replicaCount: number,
): Text[] {
  const losses: Text[] = [];
  const minReplicas = Number(config?.get('min-replicas-to-write') ?? 0);
  if (minReplicas > replicaCount && config?.get('min-replicas-max-lag') !== '0')
    losses.push(
      text(
        '{0} would reject writes: its min-replicas-to-write is {1}, but its number of replicas would be only {2}.',
        name,
        minReplicas,
        replicaCount,
      ),
    );
  const stopsWrites = config?.get('stop-writes-on-bgsave-error') === 'yes' && config.get('save') !== '';
  if (
    (stopsWrites && info.get('rdb_last_bgsave_status') === 'err') ||
    info.get('aof_last_write_status') === 'err'
  )
    losses.push(text('{0} would reject writes, because it cannot save its data.', name));
  return losses;
}

const isCredentialRule = (rule: string): boolean =>
  rule === 'on' || rule === 'nopass' || rule.startsWith('#');

/**
 * Whether the offered ACL rules allow at least as much as the needed ones. It compares words, so it does not know what
 * a category contains.
 */
function aclRulesCover(offeredRules: readonly string[], neededRules: readonly string[]): boolean {
  const wildcardByPrefix: Readonly<Record<string, string>> = {
    '+': '+@all',
    '~': '~*',
    '%': '~*',
    '&': '&*',
  };
  const isGranted = (rule: string): boolean => {
    const wildcard = wildcardByPrefix[rule.replace(/^\(/, '').charAt(0)];
    return wildcard === undefined || offeredRules.includes(rule) || offeredRules.includes(wildcard);
  };
  const denials = offeredRules.filter((rule) => rule.startsWith('-') && rule !== '-@all');
  return neededRules.every(isGranted) && denials.every((rule) => neededRules.includes(rule));
}

/** Describes the clients of the master that could no longer work after the failover. */
export function describeClientsLosingAccess(
  master: FailoverNodeSettings,
  successor: FailoverNodeSettings,
): Text[] {
  const differingAclEntries = differingAclUsers(master, successor);
  const isCovered = (key: string): boolean =>
    !differingAclEntries.includes(key) ||
    aclRulesCover(successor.users?.get(key) ?? [], master.users?.get(key) ?? []);
  return [...(successor.users ? (master.users ?? []) : [])].flatMap(([user, neededRules]) => {
    const offeredRules = successor.users?.get(user) ?? [];
    if (!neededRules.includes('on')) return [];
    const hasSameAclRoles = aclRolesIn(neededRules).every(
      (role) => aclRolesIn(offeredRules).includes(role) && isCovered(role),
    );
    if (!neededRules.filter(isCredentialRule).every((rule) => offeredRules.includes(rule)))
      return text(
        'Clients that log in as {0} would lose access: on {1}, that user is missing, is disabled, or has another password.',
        user,
        successor.name,
      );
    // Different versions spell the same permissions differently, so that only gets a remark.
    return productAndMinorVersionOf(master) !== productAndMinorVersionOf(successor) ||
      (isCovered(user) && hasSameAclRoles)
      ? []
      : text(
          'Clients that log in as {0} may lose access, because that user has different permissions on {1}.',
          user,
          successor.name,
        );
  });
}

/** Such as `redis 7.0`. */
function productAndMinorVersionOf({ info }: FailoverNodeSettings): string {
  const { product, version } = parseServerFacts(info);
  return `${product} ${withoutPatchNumber(version)}`;
}

/** Settings of a master that its clients notice, or on which their data depends. */
const CLIENT_VISIBLE_SETTINGS = [
  'maxmemory',
  'maxmemory-policy',
  'appendonly',
  'save',
  'databases',
  'notify-keyspace-events',
];

/** Differences that do not prevent a failover, but that the user should know of afterwards. */
export function settingDifferenceRemarks(
  master: FailoverNodeSettings,
  successor: FailoverNodeSettings,
): Text[] {
  const remarks: Text[] = [];
  const names = [
    ...differingSettingNames(master, successor).filter((name) => CLIENT_VISIBLE_SETTINGS.includes(name)),
    ...differingAclUsers(master, successor).map(aclEntryName),
  ];
  if (names.length > 0)
    remarks.push(text('{0} differs from {1} in: {2}.', successor.name, master.name, names.join(', ')));
  if (productAndMinorVersionOf(master) !== productAndMinorVersionOf(successor))
    remarks.push(
      text(
        '{0} runs {1}, and {2} runs {3}: a replica may be unable to load a full sync from a newer or different server.',
        successor.name,
        productAndMinorVersionOf(successor),
        master.name,
        productAndMinorVersionOf(master),
      ),
    );
  return remarks;
}
