import { aclEntryName, differingAclUsers } from '../../core/model/config/server-settings';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import type { RedisServerAccess, ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import { timeLimits } from '../../core/time-limits';
import { findDataMasters } from '../backup/data-masters';
import { CONFIG_REWRITE_COMMAND } from '../nodes/commands';
import type { OperationScope } from '../nodes/operation-scope';
import { wrapServerError } from '../nodes/server-errors';
import { applyServerSettings, readServerSettings } from '../nodes/server-settings';
import { manuallyChangedSettings, readSettingsOfFreshServer } from '../servers/manual-changes';
import { isDataNode } from '../servers/node-change';
import { TRIAL_OVERRIDDEN_DIRECTIVES } from '../servers/trial-server';
import { changedExtraDirectives, FIELD_OF_DIRECTIVE } from './settings';

/** The settings and users that only the masters of a topology have, and its spec does not. Contains passwords. */
export interface ManualSettings {
  readonly config: ReadonlyMap<string, string>;
  readonly aclRulesByUser: ReadonlyMap<string, readonly string[]>;
  /** Names of the settings and users that a copy does not get. */
  readonly skippedNames: readonly string[];
  /** Our own users whose rules are not the standard ones: they were changed, or written for another version. */
  readonly usersWithOtherRules: readonly string[];
}

/** These depend on the shape, size or login of a topology, so they could cost a copy its data, or lock us out of it. */
const UNCOPYABLE_SETTINGS =
  /^(requirepass|min-(replicas|slaves)-|tls-|cluster-(announce|preferred)|(replica|slave)-announce)/;

/**
 * Reads what was set by hand on the masters, for a copy. Changes nothing.
 * @param wanted the spec of the copy, whose own changes take precedence
 * @throws Failure, Cancelled
 */
export async function readManualSettings(
  monitor: ServerAndContainerAccess,
  sourceId: string,
  wanted: Spec,
  signal: AbortSignal,
): Promise<ManualSettings> {
  const { topology, masters } = await findDataMasters(monitor, sourceId);
  const { spec } = topology;
  const config = new Map<string, string>();
  const users = new Map<string, readonly string[]>();
  const skipped = new Set<string>();
  const usersWithOtherRules = new Set<string>();
  if (!spec || !masters[0])
    return { config, aclRulesByUser: users, skippedNames: [], usersWithOtherRules: [] };
  const requestedDirectives = changedExtraDirectives(spec, wanted);
  try {
    const specSettings = await readSettingsOfFreshServer(monitor, topology, spec, masters[0], signal);
    for (const { id } of masters) {
      const runningSettings = await readServerSettings(await monitor.connectionTo(id));
      for (const name of manuallyChangedSettings(runningSettings, specSettings)) {
        const value = runningSettings.config?.get(name) ?? '';
        const isInSpec =
          TRIAL_OVERRIDDEN_DIRECTIVES.includes(name) &&
          spec.extraConfig.some((line) => line.startsWith(name));
        if (requestedDirectives.includes(name) || isInSpec) continue;
        if (
          FIELD_OF_DIRECTIVE.has(name) ||
          UNCOPYABLE_SETTINGS.test(name) ||
          (config.get(name) ?? value) !== value
        )
          skipped.add(name);
        else config.set(name, value);
      }
      for (const name of differingAclUsers(runningSettings, specSettings)) {
        const rules = runningSettings.users?.get(name);
        if (rules && !specSettings.users?.has(name)) users.set(name, rules);
        else if (rules && spec.auth === 'users') usersWithOtherRules.add(name);
        else skipped.add(aclEntryName(name));
      }
    }
  } catch (error) {
    throw wrapServerError(text('The settings of {0} could not be read', topology.name), error);
  }
  for (const name of skipped) config.delete(name);
  return {
    config,
    aclRulesByUser: users,
    skippedNames: [...skipped],
    usersWithOtherRules: [...usersWithOtherRules],
  };
}

/**
 * Gives all data nodes of a copy the settings that were set by hand on its source.
 * @returns remarks on which settings were copied, and which were not
 * @throws Failure
 */
export async function copyManualSettings(
  { monitor, operation }: OperationScope<RedisServerAccess>,
  source: TopologySnapshot,
  copy: TopologySnapshot,
  manualSettings: ManualSettings,
): Promise<Text[]> {
  const names = [
    ...manualSettings.config.keys(),
    ...[...manualSettings.aclRulesByUser.keys()].map(aclEntryName),
  ];
  const skipped = new Set(manualSettings.skippedNames);
  try {
    for (const node of names.length > 0 ? copy.nodes.filter(isDataNode) : []) {
      operation.reportStep(text('Changing the settings of {0}', node.name));
      const connection = await monitor.connectionTo(node.id);
      const currentSettings = await readServerSettings(connection);
      const existingUsers = currentSettings.users ?? new Map();
      // If both topologies have an ACL user of the same name, the copy keeps its own definition, on which it depends.
      const users = new Map([...manualSettings.aclRulesByUser, ...existingUsers]);
      const { changedNames: changed } = await applyServerSettings(connection, {
        config: manualSettings.config,
        users,
      });
      for (const name of names)
        if (
          !changed.includes(name) &&
          !(
            currentSettings.config?.has(name) &&
            currentSettings.config.get(name) === manualSettings.config.get(name)
          )
        )
          skipped.add(name);
      await connection.run(CONFIG_REWRITE_COMMAND, timeLimits.stalledReply);
    }
  } catch (error) {
    throw wrapServerError(text('The settings of {0} could not be copied', source.name), error);
  }
  const copiedNames = names.filter((name) => !skipped.has(name)).join(', ');
  const { name } = source;
  return [
    copiedNames &&
      text('Settings and users that were changed manually on {0} were copied too: {1}.', name, copiedNames),
    skipped.size > 0 &&
      text('These manual changes on {0} were not copied: {1}.', name, [...skipped].join(', ')),
    manualSettings.usersWithOtherRules.length > 0 &&
      copy.spec?.auth === 'users' &&
      text(
        'In the copy, these users have the standard ACL rules and not those that they have on {0}: {1}.',
        name,
        manualSettings.usersWithOtherRules.join(', '),
      ),
  ].flatMap((remark) => remark || []);
}
