import type { Engine } from '../../core/docker/engine';
import { debugOnError } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import type { OperationContext } from '../../core/model/operation-context';
import type { Login } from '../../core/model/secrets';
import type { Spec } from '../../core/model/spec';
import type { NodeHandle } from '../nodes/node-handle';
import { configureReplication, ServerExitedFailure, waitForServer } from './configure-replication';
import { configureSentinels } from './configure-sentinels';
import { finishClusterFormation, formWithClusterMeet } from './form-cluster';

/**
 * Connects the running servers as the spec requires. What is already configured stays as it is. Replicas and sentinels
 * are configured by command because that is faster than configuration files (measured: 0.9 s for replication and 1.7 s
 * for Sentinel, compared to 2.4 s and more).
 * @param sentinelLogin how sentinels log in to data nodes
 */
export async function configureServers(
  engine: Engine,
  nodes: readonly NodeHandle[],
  spec: Spec,
  sentinelLogin: Login | undefined,
  operation: OperationContext,
  log: Log,
): Promise<void> {
  switch (spec.shape) {
    case 'replication':
      return configureReplication(nodes, operation);
    case 'sentinel': {
      // Sentinels start in the meantime; a failure is only thrown when they are needed.
      const sentinelsUp = Promise.all(
        nodes.filter((node) => node.role === 'sentinel').map((node) => waitForServer(node, operation.signal)),
      );
      sentinelsUp.catch(debugOnError(log, 'sentinels'));
      await configureReplication(nodes, operation);
      await sentinelsUp;
      return configureSentinels(nodes, spec, sentinelLogin, operation);
    }
    case 'cluster':
      // From prepared nodes.conf files, or by commands where a server rejects them.
      try {
        await finishClusterFormation(nodes, spec, operation);
      } catch (error) {
        // A server rejects the file in various ways, up to crashing. If it exited for another reason, it will do so again.
        if (!(error instanceof ServerExitedFailure)) throw error;
        log.warn(`${error.message}: forming the cluster by commands`);
        await formWithClusterMeet(engine, nodes, spec, operation);
        await finishClusterFormation(nodes, spec, operation);
      }
  }
}
