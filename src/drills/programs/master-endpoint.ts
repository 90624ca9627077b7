import { isIPv4 } from 'node:net';
import type { Application } from '../../core/application';
import { describePortOwner } from '../../core/docker/networks/port-holders';
import { isLoopback } from '../../core/model/addresses/addresses';
import { type Address, environmentOf } from '../../core/model/connection-info';
import { Failure } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { Shape } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import type { ProgramAccess } from '../../topologies/connection-code/program-access';
import { reachedAt } from '../../topologies/tls/authority';
import { issuerOf } from '../../topologies/tls/topology-certificates';
import { MasterEndpoint } from './endpoint-forwarder';

const LOOPBACK = '127.0.0.1';
const EVERY_ADDRESS = '0.0.0.0';

/** What containers call the machine that their engine runs on. */
const CONTAINER_HOST = 'host.docker.internal';

/** Variables that would lead a program past the endpoint. A provider shows no sentinels either. */
const BYPASSING = ['REDIS_SENTINELS', 'REDIS_SENTINEL_MASTER', 'REDIS_NAT_MAP'];

export interface EndpointRequest {
  /** The address to listen on; loopback if omitted. */
  readonly host?: string | undefined;
  /** Any free one if omitted. */
  readonly port?: number | undefined;
  /** What to call the program, if only one uses the endpoint. */
  readonly program?: string | undefined;
}

export interface OpenEndpoint {
  readonly endpoint: MasterEndpoint;
  readonly address: Address;
  /** Environment variables that lead programs to it. */
  readonly variables: Readonly<Record<string, string>>;
  readonly warning: Text | undefined;
}

/** To be called before a topology is created for an endpoint. @throws Failure */
export function assertEndpointPossible(shape: Shape, { host = LOOPBACK, port = 0 }: EndpointRequest): void {
  if (shape === 'cluster')
    throw new Failure(
      text('An endpoint routes connections to one master, but a cluster has several masters'),
      {
        next: text(
          'Choose the shape “sentinel” or “replication”, or use a cluster client without an endpoint.',
        ),
      },
    );
  if (!isIPv4(host))
    throw new Failure(text('The endpoint cannot listen on {0}', host), {
      next: text('Use an IPv4 address of this machine, or 0.0.0.0 for all of them.'),
    });
  if (!Number.isInteger(port) || port < 0 || port > 65_535)
    throw new Failure(text('The endpoint cannot listen on {0}', `${host}:${port}`), {
      next: text('Choose a free port, and an address of this machine.'),
    });
}

/** Puts an address in front of a topology that leads to its current master, until it is closed. @throws Failure, Cancelled */
export async function openEndpoint(
  { monitor }: Application,
  { id, access }: { readonly id: string; readonly access: ProgramAccess },
  { host = LOOPBACK, port = 0, program }: EndpointRequest,
  { signal }: OperationContext,
): Promise<OpenEndpoint> {
  const { info, password } = access;
  const names = [CONTAINER_HOST, ...reachedAt({ local: true, portHosts: [] }, { publishOn: host })];
  const issuer = info.tls ? await issuerOf(monitor, await monitor.query(id), signal, names) : undefined;
  const tls = issuer?.issue({ container: 'endpoint', name: 'endpoint', address: LOOPBACK, index: -1 });
  const endpoint = await MasterEndpoint.open(monitor, id, { host, port, tls, program }).catch(
    async (error: unknown) => {
      if (!(error instanceof Failure)) throw error;
      const engine = await monitor.connect();
      const holder = engine.local ? await describePortOwner(engine, [port]) : undefined;
      if (!holder) throw error;
      throw new Failure(error.what, {
        why: error.why,
        next: text('{0} {1}', holder, error.next ?? ''),
        cause: error,
      });
    },
  );
  const variablesAt = (at: string): Record<string, string> =>
    environmentOf({ ...info, nodes: [{ host: at, port: endpoint.port }] }, password);
  const address = { host: host === EVERY_ADDRESS ? LOOPBACK : host, port: endpoint.port };
  const all = {
    ...access.variables,
    ...variablesAt(address.host),
    ...(!isLoopback(host) && {
      REDIS_CONTAINER_URL: variablesAt(host === EVERY_ADDRESS ? CONTAINER_HOST : host).REDIS_URL ?? '',
    }),
  };
  return {
    endpoint,
    address,
    variables: Object.fromEntries(Object.entries(all).filter(([name]) => !BYPASSING.includes(name))),
    warning:
      isLoopback(host) || password !== undefined
        ? undefined
        : text(
            'The endpoint listens on {0} without a password. Everyone who can reach it can connect.',
            host,
          ),
  };
}
