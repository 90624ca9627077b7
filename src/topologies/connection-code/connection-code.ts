import type { Application } from '../../core/application';
import {
  type Address,
  type ClientLocation,
  type ConnectionInfo,
  connectionInfo,
  throughEndpoint,
} from '../../core/model/connection-info';
import { Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import type { Client } from './clients';

export interface ConnectionCode {
  /** Reads the password from the environment instead of containing it. */
  readonly code: string;
  readonly info: ConnectionInfo;
}

/**
 * Writes the code that connects a client to a topology.
 * @param endpoint the address of an open endpoint that it is to use
 * @throws Failure if clients cannot reach it from there
 */
export async function connectionCode(
  { monitor }: Application,
  topology: TopologySnapshot,
  client: Client,
  location: ClientLocation,
  endpoint?: Address,
): Promise<ConnectionCode> {
  const password = (await monitor.credentials.loginOf(topology.id, 'app')) !== undefined;
  const direct = connectionInfo(topology, location, password);
  const info = endpoint ? throughEndpoint(direct, endpoint) : direct;
  if ((info.shape === 'sentinel' ? info.sentinels : info.nodes).length > 0)
    return { code: client.code(info), info };
  throw new Failure(text('{0} has no node that clients can reach', topology.name), {
    next:
      location === 'host'
        ? text('None of its ports is published, so only clients in a container on its network can connect.')
        : text('None of its containers has an IP address. Start the topology first.'),
  });
}
