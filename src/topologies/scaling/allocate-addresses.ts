import type { Engine } from '../../core/docker/engine';
import { readNetworkAddresses } from '../../core/docker/networks/networks';
import { createSubnetAddressLookup } from '../../core/model/addresses/subnets';
import { Failure } from '../../core/model/failure';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { sharesNetworkNamespace } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { hostOf } from '../../core/model/topology';
import type { AddressAllocation } from '../create/address-allocation';
import { allocateSparePorts, findFreePortRangeStart } from '../create/choose-ports';
import { type NodeAdditionRequest, requestedNodeCount, whyCannotAddNodes } from './plan-addition';

/** First sentinel port for a topology without sentinels. */
const FIRST_SENTINEL_PORT = 26_379;

/** Finds free ports and addresses for an addition. @throws Failure when there are none; Cancelled */
export async function allocateNewNodeAddresses(
  engine: Engine,
  topology: TopologySnapshot,
  request: NodeAdditionRequest,
): Promise<AddressAllocation> {
  const count = requestedNodeCount(request);
  const isSentinels = request.kind === 'sentinels';
  if (sharesNetworkNamespace(topology.spec))
    return allocateSparePorts(engine, topology, isSentinels ? 'sentinels' : 'data', count);
  // A node whose container was removed still has its volume, which is named after its port.
  const sameKindPorts = [...topology.nodes, ...(topology.missingParts?.nodes ?? [])]
    .filter((n) => (n.intendedRole === 'sentinel') === isSentinels && n.port > 0)
    .map((n) => n.port);
  // The numbering continues after the ports of the same kind of node.
  const firstCandidatePort = sameKindPorts.length > 0 ? Math.max(...sameKindPorts) + 1 : FIRST_SENTINEL_PORT;
  const [firstPort, addresses] = await Promise.all([
    findFreePortRangeStart(engine, firstCandidatePort, count, {
      isClusterNode: topology.shape === 'cluster',
    }),
    findFreeAddresses(engine, topology, count),
  ]);
  const ports = Array.from({ length: count }, (_, i) => firstPort + i);
  return { addresses, ports, machines: engine.respondingMachineNames };
}

async function findFreeAddresses(
  engine: Engine,
  { name, nodes, joiningNodes: joining = [] }: TopologySnapshot,
  count: number,
): Promise<string[]> {
  const network = nodes.find((n) => n.container?.networkName)?.container?.networkName;
  if (network === undefined) throw new Failure(text('{0} has no network', name));
  const { subnet, gateway, addressesInUse } = await readNetworkAddresses(engine, network);
  const addressAt = createSubnetAddressLookup(subnet, gateway);
  const usedAddresses = new Set([...addressesInUse, ...[...nodes, ...joining].map((n) => hostOf(n))]);
  const addresses: string[] = [];
  try {
    for (let i = 0; addresses.length < count; i++)
      if (!usedAddresses.has(addressAt(i))) addresses.push(addressAt(i));
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new Failure(text('The network {0} has no free address', network), { why: subnet, cause: error });
  }
  return addresses;
}

/**
 * Makes sure that several additions can be made one after the other. Changes nothing.
 * @throws Failure, Cancelled
 */
export async function assertFreeAddressesForAdditions(
  engine: Engine,
  topology: TopologySnapshot,
  requests: readonly NodeAdditionRequest[],
): Promise<void> {
  const [firstRequest] = requests;
  if (!firstRequest) return;
  // What an interrupted change has left is cleaned up first.
  const cleanedTopology = topology.unfinishedChange ? { ...topology, joiningNodes: [] } : topology;
  const obstacle = topology.unfinishedChange ? undefined : whyCannotAddNodes(topology, firstRequest);
  if (obstacle) throw new Failure(text('No nodes can be added to {0} now: {1}', topology.name, obstacle));
  const countNodes = (subset: readonly NodeAdditionRequest[]): number =>
    subset.reduce((sum, request) => sum + requestedNodeCount(request), 0);
  if (!sharesNetworkNamespace(topology.spec)) {
    await findFreeAddresses(engine, cleanedTopology, countNodes(requests));
    return;
  }
  const sentinelCount = countNodes(requests.filter(({ kind }) => kind === 'sentinels'));
  await allocateSparePorts(engine, cleanedTopology, 'sentinels', sentinelCount);
  await allocateSparePorts(engine, cleanedTopology, 'data', countNodes(requests) - sentinelCount);
}
