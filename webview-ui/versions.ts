import type { NodeSnapshot, TopologySnapshot } from '../src/core/model/snapshot';

/** "Valkey 9.1.2"; undefined if the node is not responding. */
export function serverVersionLabel({ pollResult }: NodeSnapshot): string | undefined {
  if (pollResult.kind !== 'data' && pollResult.kind !== 'sentinel') return undefined;
  return `${pollResult.server.product === 'valkey' ? 'Valkey' : 'Redis'} ${pollResult.server.version}`;
}

/** The versions of all responding nodes: usually one, but several during an upgrade. */
export function serverVersionsLabel(snapshot: TopologySnapshot): string {
  return [...new Set(snapshot.nodes.map(serverVersionLabel).filter((v) => v !== undefined))].join(', ');
}
