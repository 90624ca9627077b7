/**
 * Clients can connect as soon as a server starts, and a seed would replace what they write. So the data nodes of a seeded
 * topology start with the lockout of a restore (lockout/lockout.ts) in their configuration files.
 */

import { posix } from 'node:path';
import { directivesIn, passwordIn } from '../../core/model/config/directives';
import { DATA_CONF } from '../../core/model/config/node-paths';
import { existing } from '../../core/model/failure';
import { configString } from '../../core/model/quoting';
import type { Spec } from '../../core/model/spec';
import { dataNodes } from '../../core/model/topology';
import type { Provisioner } from '../../core/monitor/roles';
import { runBatches, usersOf } from '../backup/lockout/admit-clients';
import { admissionCommands, commandRules, denyingRules, type Loader } from '../backup/lockout/lockout';
import { ownConnection } from '../nodes/node-handle';
import { settleAll } from '../nodes/wait';
import type { Plan } from './plan-topology';

export const lockedPlan = (plan: Plan, loader: Loader): Plan => ({
  ...plan,
  nodes: plan.nodes.map((node) => ({
    ...node,
    files: node.files.map((file) =>
      node.role !== 'sentinel' && file.name === posix.basename(DATA_CONF)
        ? { ...file, content: withSeedLockout(file.content, plan.spec, loader) }
        : file,
    ),
  })),
});

/** Ends the lockout, also in the configuration files. @throws Failure, NoRoute, NoReply */
export async function admitAfterSeed(
  monitor: Provisioner,
  topologyId: string,
  loader: Loader,
): Promise<void> {
  monitor.credentials.logInAs(topologyId, undefined);
  await monitor.relist();
  await settleAll(
    dataNodes(existing(monitor.store.get(topologyId))).map(async (node) => {
      monitor.reopen(node);
      using connection = ownConnection(monitor, node);
      const server = { name: node.name, connection };
      const admission = admissionCommands(await usersOf(server), loader.user);
      await runBatches(server, [...admission, [['CONFIG', 'REWRITE']]]);
    }),
  );
  // A query may have been under way on a connection that was closed.
  await monitor.askAll(topologyId);
}

/** Ending a lockout takes both commands. */
export const canLockOut = ({ extraConfig }: Spec): boolean =>
  !directivesIn(extraConfig.join('\n')).some(
    ([name, command = '']) => name === 'rename-command' && /^(acl|config)$/i.test(command),
  );

const EVERYTHING = '~* &* +@all';

/** Sentinels need SCRIPT KILL. */
const DENIED = [...denyingRules(undefined), '+script|kill'].join(' ');

/** Makes a data node's configuration keep applications from the data, and give the loader all rights. */
function withSeedLockout(conf: string, { auth }: Spec, loader: Loader): string {
  const user = auth === 'users' ? 'app' : 'default';
  const lines = conf.trimEnd().split('\n');
  const password = passwordIn(conf);
  const own =
    lines.find((line) => line.startsWith(`user ${user} `)) ??
    `user ${user} on ${password === undefined ? 'nopass' : configString(`>${password}`)} ${EVERYTHING}`;
  const rules = (directivesIn(own)[0] ?? []).filter((word) => !word.startsWith('>'));
  return [
    ...lines.filter((line) => line !== own),
    `${own} ${DENIED}`,
    `user ${loader.user} on #${loader.passwordHash} ${EVERYTHING}`,
    `user ${loader.user}:${user} ${commandRules(rules).join(' ')}`,
    '',
  ].join('\n');
}
