import type { Engine } from '../../core/docker/engine';
import { networkAddresses } from '../../core/docker/networks/networks';
import { hostAddresses } from '../../core/model/addresses/addresses';
import { Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { sharesNetwork } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { hostOf } from '../../core/model/topology';
import { allocateSparePorts, firstFreePort, highestPort } from '../create/choose-ports';
import {
  type AdditionRequest,
  type AddressAllocation,
  additionObstacle,
  requestedNodes,
} from './plan-addition';

/** First sentinel port for a topology without sentinels. */
const FIRST_SENTINEL_PORT = 26_379;

/** Finds free ports and addresses for an addition. @throws Failure when there are none; Cancelled */
export async function allocateAddresses(
  engine: Engine,
  topology: TopologySnapshot,
  request: AdditionRequest,
): Promise<AddressAllocation> {
  const count = requestedNodes(request);
  const sentinels = request.kind === 'sentinels';
  if (sharesNetwork(topology.spec))
    return allocateSparePorts(engine, topology, sentinels ? 'sentinels' : 'data', count);
  // A node whose container was removed still has its volume, which is named after its port.
  const kin = [...topology.nodes, ...(topology.missing?.nodes ?? [])]
    .filter((n) => (n.intended === 'sentinel') === sentinels && n.port > 0)
    .map((n) => n.port);
  // The numbering continues after the ports of the same kind of node.
  const from = kin.length > 0 ? Math.max(...kin) + 1 : FIRST_SENTINEL_PORT;
  const [first, addresses] = await Promise.all([
    firstFreePort(engine, from, count, highestPort(topology.shape)),
    freeAddresses(engine, topology, count),
  ]);
  const ports = Array.from({ length: count }, (_, i) => first + i);
  return { addresses, ports, machines: engine.machines };
}

async function freeAddresses(
  engine: Engine,
  { name, nodes, joining = [] }: TopologySnapshot,
  count: number,
): Promise<string[]> {
  const network = nodes.find((n) => n.container?.networkName)?.container?.networkName;
  if (network === undefined) throw new Failure(text('{0} has no network', name));
  const { subnet, gateway, held } = await networkAddresses(engine, network);
  const address = hostAddresses(subnet, gateway);
  const taken = new Set([...held, ...[...nodes, ...joining].map((n) => hostOf(n))]);
  const found: string[] = [];
  try {
    for (let i = 0; found.length < count; i++) if (!taken.has(address(i))) found.push(address(i));
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new Failure(text('The network {0} has no free address', network), { why: subnet, cause: error });
  }
  return found;
}

/**
 * Makes sure that several additions can be made one after the other. Changes nothing.
 * @throws Failure, Cancelled
 */
export async function assertAddressesFor(
  engine: Engine,
  topology: TopologySnapshot,
  requests: readonly AdditionRequest[],
): Promise<void> {
  const [first] = requests;
  if (!first) return;
  // What an interrupted change has left is cleaned up first.
  const cleaned = topology.unfinishedChange ? { ...topology, joining: [] } : topology;
  const obstacle = topology.unfinishedChange ? undefined : additionObstacle(topology, first);
  if (obstacle) throw new Failure(text('No nodes can be added to {0} now: {1}', topology.name, obstacle));
  const count = (some: readonly AdditionRequest[]): number =>
    some.reduce((sum, request) => sum + requestedNodes(request), 0);
  if (!sharesNetwork(topology.spec)) {
    await freeAddresses(engine, cleaned, count(requests));
    return;
  }
  const sentinels = count(requests.filter(({ kind }) => kind === 'sentinels'));
  await allocateSparePorts(engine, cleaned, 'sentinels', sentinels);
  await allocateSparePorts(engine, cleaned, 'data', count(requests) - sentinels);
}
