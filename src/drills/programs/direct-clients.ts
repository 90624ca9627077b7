import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage } from '../../core/model/failure';
import type { ListedClient } from '../../core/model/parse/client-list';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { dataNodes, observedRole } from '../../core/model/topology';
import type { ServerAccess } from '../../core/monitor/roles';
import type { TrafficLog } from './forwarded/traffic-log';
import { identityOf } from './program-identity';
import { programsIn } from './sampled/unnamed-nodes';

/** Longer than a server takes to notice that a connection was closed. ms */
const PAUSE_MS = 200;

/**
 * The names of the programs that have connections to the nodes themselves, past our forwarders. Behind a published port,
 * servers do not see where a connection comes from, so the connections that last are counted on both sides.
 */
export async function directClientNames(
  monitor: ServerAccess,
  topology: TopologySnapshot,
  traffic: TrafficLog,
): Promise<Set<string>> {
  const responding = dataNodes(topology).filter(observedRole);
  const names = await Promise.all(responding.map((node) => directOn(monitor, node, traffic)));
  return new Set(names.flat());
}

async function directOn(monitor: ServerAccess, node: NodeSnapshot, traffic: TrafficLog): Promise<string[]> {
  const earlier = new Set((await clientsOf(monitor, node)).map(({ id }) => id));
  const open = [...traffic.connections].filter((one) => one.node === node.name);
  await sleep(PAUSE_MS);
  const forwarded = open.filter((one) => traffic.connections.has(one) && !one.isCutOff);
  await sleep(PAUSE_MS);
  const lasting = (await clientsOf(monitor, node)).filter(({ id }) => earlier.has(id));
  const count = (all: readonly { readonly name: string }[], name: string): number =>
    all.filter((one) => one.name === name).length;
  return lasting
    .filter(({ name }) => count(lasting, name) > count(forwarded, name))
    .map((client) => identityOf(client).name);
}

async function clientsOf(monitor: ServerAccess, { id, name }: NodeSnapshot): Promise<ListedClient[]> {
  try {
    const reply = await (await monitor.connectionTo(id)).run(['CLIENT', 'LIST']);
    const nodes = monitor.store.findNode(id)?.topology.nodes ?? [];
    return programsIn(String(reply), nodes);
  } catch (error) {
    // Such a node cannot be sampled either.
    monitor.log.warn(`the clients of ${name} could not be listed: ${errorMessage(error)}`);
    return [];
  }
}
