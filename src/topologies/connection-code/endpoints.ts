import type { Application } from '../../core/application';
import type { ClientLocation } from '../../core/model/connection-info';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { announceEndpointCommands, setAnnouncedEndpoints } from '../nodes/announce-endpoints';
import { runOperation } from '../run-operation';

/**
 * The commands, as typed in redis-cli, that make a cluster node announce an address reachable from the clients'
 * location.
 */
export const announceEndpointCliCommands = (location: ClientLocation): string[] =>
  announceEndpointCommands(location).map((args) => args.map((word) => word || '""').join(' '));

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
  const successMessage =
    location === 'host'
      ? text('Nodes announce addresses for clients on this machine')
      : text('Nodes announce addresses for clients in containers');
  const operationOptions = {
    progressTitle: text('Updating the endpoints of {0}', topology.name),
    activityEntry: {
      nodes: [],
      actionsShownAsSteps: [],
      describeOutcome: () => ({ severity: 'info' as const, what: successMessage }),
    },
  };
  return runOperation(app, topology, operationOptions, operation, (context) =>
    setAnnouncedEndpoints({ monitor: app.monitor, operation: context }, topology.id, location),
  );
}
