/**
 * Clients can connect as soon as a server starts, and a seed would replace what they write. So the data nodes of a seeded
 * topology start with the lockout of a restore (lockout/lockout.ts) in their configuration files.
 */

import { posix } from 'node:path';
import { parseDirectives, requirepassIn } from '../../core/model/config/directives';
import { DATA_CONF_PATH } from '../../core/model/config/node-paths';
import { requireTopologyExists } from '../../core/model/failure';
import { quoteConfigString } from '../../core/model/quoting';
import type { Spec } from '../../core/model/spec';
import { dataNodes } from '../../core/model/topology';
import type { NodeProvisioner } from '../../core/monitor/monitor-interfaces';
import { readAclUsers, runCommandBatches } from '../lockout/admit-clients';
import {
  aclCommandRules,
  aclRulesDenyingData,
  endLockoutCommands,
  type RestoreLoaderUser,
} from '../lockout/lockout';
import { openDedicatedConnection } from '../nodes/node-handle';
import { awaitAllThenThrow } from '../nodes/wait';
import type { TopologyPlan } from './plan-topology';

export const withSeedLockoutInPlan = (plan: TopologyPlan, loader: RestoreLoaderUser): TopologyPlan => ({
  ...plan,
  nodes: plan.nodes.map((node) => ({
    ...node,
    files: node.files.map((file) =>
      node.role !== 'sentinel' && file.name === posix.basename(DATA_CONF_PATH)
        ? { ...file, content: withSeedLockout(file.content, plan.spec, loader) }
        : file,
    ),
  })),
});

/** Ends the lockout, also in the configuration files. @throws Failure, NoRouteError, NoReplyError */
export async function endSeedLockout(
  monitor: NodeProvisioner,
  topologyId: string,
  loader: RestoreLoaderUser,
): Promise<void> {
  monitor.credentials.overrideLogin(topologyId, undefined);
  await monitor.relistTopologies();
  await awaitAllThenThrow(
    dataNodes(requireTopologyExists(monitor.store.get(topologyId))).map(async (node) => {
      monitor.resetConnection(node);
      using connection = openDedicatedConnection(monitor, node);
      const server = { name: node.name, connection };
      const admission = endLockoutCommands(await readAclUsers(server), loader.user);
      await runCommandBatches(server, [...admission, [['CONFIG', 'REWRITE']]]);
    }),
  );
  // A query may have been under way on a connection that was closed.
  await monitor.queryNodes(topologyId);
}

/** Ending a lockout needs both ACL and CONFIG, so neither may be renamed. */
export const canLockOutClients = ({ extraConfig }: Spec): boolean =>
  !parseDirectives(extraConfig.join('\n')).some(
    ([name, command = '']) => name === 'rename-command' && /^(acl|config)$/i.test(command),
  );

const ALLOW_ALL_RULES = '~* &* +@all';

/** Sentinels need SCRIPT KILL. */
const DENY_RULES = [...aclRulesDenyingData(undefined), '+script|kill'].join(' ');

/** Makes a data node's configuration keep applications from the data, and give the loader all rights. */
function withSeedLockout(conf: string, { auth }: Spec, loader: RestoreLoaderUser): string {
  const user = auth === 'users' ? 'app' : 'default';
  const lines = conf.trimEnd().split('\n');
  const password = requirepassIn(conf);
  const userLine =
    lines.find((line) => line.startsWith(`user ${user} `)) ??
    `user ${user} on ${password === undefined ? 'nopass' : quoteConfigString(`>${password}`)} ${ALLOW_ALL_RULES}`;
  const rules = (parseDirectives(userLine)[0] ?? []).filter((word) => !word.startsWith('>'));
  return [
    ...lines.filter((line) => line !== userLine),
    `${userLine} ${DENY_RULES}`,
    `user ${loader.user} on #${loader.passwordHash} ${ALLOW_ALL_RULES}`,
    `user ${loader.user}:${user} ${aclCommandRules(rules).join(' ')}`,
    '',
  ].join('\n');
}
