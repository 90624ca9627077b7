/** Keeps clients out of a new topology until it has its seed (domain/topologies/create/seed-lockout.ts). */

import { posix } from 'node:path';
import { DATA_CONF } from '../../domain/model/config/node-paths';
import { existing } from '../../domain/model/failure';
import { dataNodes } from '../../domain/model/topology';
import type { Plan } from '../../domain/topologies/create/plan-topology';
import { withSeedLockout } from '../../domain/topologies/create/seed-lockout';
import { admissionCommands } from '../../domain/topologies/lockout/lockout';
import type { Provisioner } from '../../monitor/roles';
import { runBatches, usersOf } from '../lockout/admit-clients';
import type { Loader } from '../lockout/loader';
import { ownConnection } from '../nodes/node-handle';
import { settleAll } from '../nodes/wait';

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
