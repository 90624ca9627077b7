import type { Application } from '../../core/application';
import {
  type Address,
  type ConnectionInfo,
  environmentOf,
  NAT_MAP_VARIABLE,
  natMapOf,
} from '../../core/model/connection-info';
import { existing } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { ProgramAccess } from '../../topologies/connection-code/program-access';
import { issuerOf } from '../../topologies/tls/topology-certificates';
import { FORWARDER_HOST } from '../forwarder/translate-addresses';
import { type ForwardedNode, NodeForwarders } from './node-forwarders';

/** Has the addresses of the forwarders. */
export interface ForwardedNodes extends ProgramAccess {
  readonly forwarders: NodeForwarders;
}

/** Whether a topology's ports are for this machine alone. Otherwise, forwarders would shut out programs elsewhere. */
export const isOnlyPublishedHere = ({ monitor }: Application, id: string): boolean =>
  monitor.store.get(id)?.nodes.every(({ container }) => container?.publishedOn === FORWARDER_HOST) ?? false;

/**
 * Puts a forwarder in front of each node, until they are closed, so that drills see the commands and replies of programs.
 * @param command what to call a program that has no client name
 * @throws Failure, Cancelled
 */
export async function forwardNodes(
  { monitor }: Application,
  { id, access }: { readonly id: string; readonly access: ProgramAccess },
  command: string | undefined,
  { signal }: OperationContext,
): Promise<ForwardedNodes> {
  const { info, password, variables } = access;
  const topology = await monitor.query(id);
  const issuer = info.tls ? await issuerOf(monitor, topology, signal) : undefined;
  const certify = ({ name, container }: ForwardedNode) =>
    issuer?.issue({ container: container?.name ?? name, name, address: FORWARDER_HOST, index: -1 });
  const user = info.user ?? 'default';
  const forwarders = await NodeForwarders.open(monitor, topology, { command, user, certify });
  const moved = ({ port }: Address): Address => ({
    host: FORWARDER_HOST,
    port: existing(forwarders.portFor(port)),
  });
  // Replies need no map, but a program may still look up an address that it has from elsewhere.
  const mapped = (all: ConnectionInfo['natMap']): ConnectionInfo['natMap'] =>
    all.map(({ inside, outside }) => ({ inside, outside: moved(outside) }));
  const forwarded: ConnectionInfo = {
    ...info,
    nodes: info.nodes.map(moved),
    sentinels: info.sentinels.map(moved),
    natMap: mapped(info.natMap),
    sentinelMap: mapped(info.sentinelMap),
    containerMap: mapped(info.containerMap),
  };
  return {
    forwarders,
    info: forwarded,
    password,
    variables: {
      ...variables,
      ...environmentOf(forwarded, password),
      ...(NAT_MAP_VARIABLE in variables && { [NAT_MAP_VARIABLE]: JSON.stringify(natMapOf(forwarded)) }),
    },
  };
}
