import { networkInterfaces } from 'node:os';
import type { ContainerRow } from '../../core/docker/containers/container-row';
import type { Engine } from '../../core/docker/engine';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { containerOf } from '../../core/model/topology';
import { idsIn, kindOfAnswer, type ServerRecord } from './grouping/sighting';

/** The addresses of the engine's host, if known. */
export const hostAddressesOf = ({ local }: Engine): string[] =>
  local ? Object.values(networkInterfaces()).flatMap((list) => (list ?? []).map((one) => one.address)) : [];

/** The nodes of the topologies created here: a discovered server may replicate or monitor one of them. */
export function ourServers(rows: readonly ContainerRow[], ours: readonly TopologySnapshot[]): ServerRecord[] {
  const nodes = new Map(ours.flatMap((t) => t.nodes).map((n) => [containerOf(n).id, n]));
  return rows.flatMap((row): ServerRecord[] => {
    const node = nodes.get(row.facts.id);
    if (!node) return [];
    const { answer, port, name, intended } = node;
    const told = answer.kind === 'data' || answer.kind === 'sentinel' ? answer : undefined;
    const kind = told ? kindOfAnswer(told) : intended === 'sentinel' ? 'sentinel' : 'data';
    const ids = told ? idsIn(told) : [];
    const id = row.facts.name;
    return [{ row, port, id, name, kind, aliases: [name], ours: true, told, ids, before: undefined }];
  });
}

/** Gives a container that shares a network the addresses and ports that the engine lists only for the holder. */
export function inNetworkOf(row: ContainerRow, holder: ContainerRow | undefined): ContainerRow {
  if (!holder) return row;
  const { name, id, ip, networkName, networkId, gateways = [], publishedOn } = holder.facts;
  const { addresses, networks, hostNetwork } = holder;
  const isUp = row.facts.state === 'running' || row.facts.state === 'paused';
  const sharedNetwork = hostNetwork ? undefined : { holder: name, ip };
  return {
    ...row,
    facts: { ...row.facts, ip, networkName, networkId, gateways, publishedOn, sharedNetwork },
    addresses,
    networks,
    ports: isUp ? holder.ports : [],
    hostNetwork,
    joins: id,
  };
}
