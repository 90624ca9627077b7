/** Keeps clients out of a new topology until it has its seed (topologies/create/seed-lockout-rules.ts). */

import { posix } from 'node:path';
import { DATA_CONF } from '../../core/model/config/node-paths';
import { existing } from '../../core/model/failure';
import { dataNodes } from '../../core/model/topology';
import type { Provisioner } from '../../core/monitor/roles';
import { runBatches, usersOf } from '../backup/lockout/admit-clients';
import type { Loader } from '../backup/lockout/loader';
import { admissionCommands } from '../backup/lockout/lockout';
import { ownConnection } from '../nodes/node-handle';
import { settleAll } from '../nodes/wait';
import type { Plan } from './plan-topology';
import { withSeedLockout } from './seed-lockout-rules';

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
      const server = { name: node.name, connection: ownConnection(monitor, node) };
      try {
        const admission = admissionCommands(await usersOf(server), loader.user);
        await runBatches(server, [...admission, [['CONFIG', 'REWRITE']]]);
      } finally {
        server.connection.close();
      }
    }),
  );
  // A query may have been under way on a connection that was closed.
  await monitor.askAll(topologyId);
}
