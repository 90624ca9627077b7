import type { Application } from '../../core/application';
import type { ClientLocation } from '../../core/model/connection-info';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { announceCommands, announceFor } from '../nodes/announce-endpoints';
import { runOperation } from '../run-operation';

/**
 * The commands, as typed in redis-cli, that make a cluster node announce an address reachable from the clients'
 * location.
 */
export const endpointCommands = (location: ClientLocation): string[] =>
  announceCommands(location).map((words) => words.map((word) => word || '""').join(' '));

/**
 * Makes the nodes of a cluster announce addresses reachable from where the clients run. Nothing is restarted.
 * @returns the names of nodes without a configuration file, which lose the setting when they restart
 * @throws Failure, Cancelled
 */
export function announceEndpoints(
  app: Application,
  topology: TopologySnapshot,
  location: ClientLocation,
  operation: OperationContext,
): Promise<readonly string[]> {
  const announced =
    location === 'host'
      ? text('Nodes announce addresses for clients on this machine')
      : text('Nodes announce addresses for clients in containers');
  const shown = {
    doing: text('Updating the endpoints of {0}', topology.name),
    entry: { nodes: [], gathers: [], ended: () => ({ severity: 'info' as const, what: announced }) },
  };
  return runOperation(app, topology, shown, operation, (own) =>
    announceFor(app.monitor, topology.id, location, own),
  );
}
