import { networkInterfaces } from 'node:os';
import type { Engine } from '../../core/docker/engine';
import { listBridgeGateways } from '../../core/docker/networks/networks';
import { distinctBy } from '../../core/model/util/collections';
import type { HostInterface } from '../checks/check-context';

export const localNetworkInterfaces = (): HostInterface[] =>
  Object.values(networkInterfaces()).flatMap(
    (addresses) =>
      addresses?.map(({ address, cidr }) => ({ address, subnet: cidr ?? `${address}/32` })) ?? [],
  );

/**
 * The addresses at which containers reach this machine. Node leaves out a bridge that has no containers, such as
 * 172.17.0.1, and sees none of those in Docker Desktop's virtual machine.
 * @throws Failure
 */
export async function hostInterfacesOf(engine: Engine): Promise<HostInterface[]> {
  const interfaces = [...localNetworkInterfaces(), ...(await listBridgeGateways(engine))];
  return distinctBy(interfaces, (one) => one.address);
}
