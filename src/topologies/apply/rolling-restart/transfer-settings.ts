import { changedDirectives } from '../../../core/model/config/edit';
import {
  aclEntryName,
  differingAclUsers,
  differingSettingNames,
  isNodeSpecificSetting,
  type ServerSettings,
  shouldSkipCopyingSetting,
  turnsPersistenceOff,
} from '../../../core/model/config/server-settings';
import type { NodeSnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { requireContainer, topologyStructure } from '../../../core/model/topology';
import { timeLimits } from '../../../core/time-limits';
import type { FailoverNodeSettings } from '../../failover/readiness';
import { CONFIG_REWRITE_COMMAND } from '../../nodes/commands';
import { applyServerSettings, readServerSettings } from '../../nodes/server-settings';
import { manuallyChangedSettings, readSettingsOfFreshServer } from '../../servers/manual-changes';
import type { RollingRestartScope } from './rolling-restart-scope';

/** The settings and users that a master was given by hand, and that its replica lacks. Contains passwords. */
export interface SettingsTransfer {
  readonly master: NodeSnapshot;
  readonly replica: NodeSnapshot;
  readonly config: ReadonlyMap<string, string>;
  readonly aclRulesByUser: ReadonlyMap<string, readonly string[]>;
  /** The names of the settings in which the two will still differ. */
  readonly stillDifferingNames: readonly string[];
}

/**
 * Programs only know the master, so that is where CONFIG SET and ACL SETUSER go, and neither is replicated. After a
 * rolling restart, one of its replicas is master. Changes nothing.
 * @param pendingIds ids of the nodes that will restart
 * @throws Failure, Cancelled, and connection errors
 */
export async function planSettingsTransfers(
  rollout: RollingRestartScope,
  pendingIds: ReadonlySet<string>,
): Promise<SettingsTransfer[]> {
  const { monitor, topology, change, operation } = rollout;
  const { spec } = topology;
  if (!spec) return [];
  const changingDirectives = change.config ? changedDirectives(change.config) : [];
  const readNodeSettings = async ({ id }: NodeSnapshot): Promise<ServerSettings> =>
    readServerSettings(await monitor.connectionTo(id));
  const specSettingsByImage = new Map<string, ServerSettings>();
  const transfers: SettingsTransfer[] = [];
  for (const { master, replicas } of topologyStructure(topology).shards) {
    if (!master || !pendingIds.has(master.id)) continue;
    const { image } = requireContainer(master);
    const masterSettings = await readNodeSettings(master);
    for (const replica of replicas) {
      const replicaSettings = await readNodeSettings(replica);
      // Other versions have other defaults, and spell the same permissions differently.
      const hasSameImage = replica.container?.image === image;
      const differingNames = differingSettingNames(masterSettings, replicaSettings).filter(
        (name) =>
          !isNodeSpecificSetting(name) &&
          !shouldSkipCopyingSetting(name, [masterSettings, replicaSettings]) &&
          !changingDirectives.includes(name),
      );
      if (differingNames.length > 0 && !specSettingsByImage.has(image))
        specSettingsByImage.set(
          image,
          await readSettingsOfFreshServer(monitor, topology, spec, master, operation.signal),
        );
      const manualNames = manuallyChangedSettings(
        masterSettings,
        specSettingsByImage.get(image) ?? masterSettings,
      );
      const config = new Map(
        [...(masterSettings.config ?? [])].filter(
          ([name, value]) =>
            differingNames.includes(name) && manualNames.includes(name) && !turnsPersistenceOff(name, value),
        ),
      );
      const userNames = differingAclUsers(masterSettings, replicaSettings).filter(
        (name) => hasSameImage || !replicaSettings.users?.has(name),
      );
      const users = new Map([...(masterSettings.users ?? [])].filter(([name]) => userNames.includes(name)));
      const stillDiffering = differingNames.filter(
        (name) => !config.has(name) && (hasSameImage || manualNames.includes(name)),
      );
      transfers.push({ master, replica, config, aclRulesByUser: users, stillDifferingNames: stillDiffering });
    }
  }
  return transfers;
}

export function settingsTransferRemarks({
  master,
  replica,
  config,
  aclRulesByUser: users,
  stillDifferingNames,
}: SettingsTransfer): Text[] {
  const names = [...[...config.keys()].sort(), ...[...users.keys()].map(aclEntryName)].join(', ');
  const { name } = master;
  return [
    names &&
      text('Settings that were changed manually on {0} are also applied to its replicas: {1}.', name, names),
    stillDifferingNames.length > 0 &&
      text('{0} differs from {1} in: {2}.', replica.name, name, stillDifferingNames.join(', ')),
  ].flatMap((remark) => remark || []);
}

/**
 * A replica as it will be once it has the transferred settings and has restarted, after which it copies the writes that
 * it has rejected.
 */
export function withTransferredSettings(
  transfers: readonly SettingsTransfer[],
  replica: FailoverNodeSettings,
): FailoverNodeSettings {
  const transfer = transfers.find((one) => one.replica.name === replica.name);
  if (!transfer) return replica;
  const memoryInfoFields = ['maxmemory', 'maxmemory-policy'].flatMap((name): [string, string][] => {
    const value = transfer.config.get(name);
    return value === undefined ? [] : [[name.replace('-', '_'), value]];
  });
  return {
    ...replica,
    config: replica.config && new Map([...replica.config, ...transfer.config]),
    users: replica.users && new Map([...replica.users, ...transfer.aclRulesByUser]),
    info: new Map([...replica.info, ...memoryInfoFields, ['unexpected_error_replies', '0']]),
  };
}

/**
 * Sets and saves the settings that a replica lacks.
 * @returns remarks, also on the settings that it refused
 * @throws Failure, and connection errors
 */
export async function transferSettings(
  { monitor, operation }: RollingRestartScope,
  transfer: SettingsTransfer,
): Promise<Text[]> {
  const { replica, config, aclRulesByUser: users } = transfer;
  if (config.size + users.size === 0) return settingsTransferRemarks(transfer);
  const connection = await monitor.connectionTo(replica.id);
  const replicaSettings = await readServerSettings(connection);
  await operation.assertLockHeld?.();
  const { rejectedSettings: refused } = await applyServerSettings(connection, {
    config,
    users: replicaSettings.users && new Map([...replicaSettings.users, ...users]),
  });
  await connection.run(CONFIG_REWRITE_COMMAND, timeLimits.stalledReply);
  return settingsTransferRemarks({
    ...transfer,
    stillDifferingNames: [
      ...transfer.stillDifferingNames,
      ...refused.map(({ name, why }) => `${name} (${why})`),
    ],
  });
}
