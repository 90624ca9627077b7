import type { ProgramIdentity } from '../../../core/model/observed/program-impact';
import type { ProgramRecord } from '../sampled/program-log';
import type { ProgramTraffic } from './program-traffic';

/** Where a program's work goes. It stays at a failed node until another one has served it instead. */
export interface ProgramPosition extends ProgramIdentity {
  /** By name. */
  readonly nodes: readonly string[];
  /** It has no connection now, so those are the nodes that it used last. */
  readonly isDisconnected?: boolean;
}

const isPlaced = ({ nodes }: ProgramPosition): boolean => nodes.length > 0;

/** Where the programs are whose connections pass through us. */
export const forwardedPositions = (programs: readonly ProgramTraffic[], now: number): ProgramPosition[] =>
  programs
    .map(({ identity, workloads, connections }) => {
      const used = [...workloads.values()].filter(
        (workload) => workload.isExpected || workload.waits || workload.isRegular(now),
      );
      // Some programs connect for each request.
      const isDisconnected = connections.size === 0 && !used.some((workload) => workload.isRegular(now));
      return {
        ...identity,
        nodes: [...new Set(used.flatMap(({ node }) => node ?? []))].sort(),
        isDisconnected,
      };
    })
    .filter(isPlaced);

/** Where sampled programs are. One has left a node if it has since begun to use another. */
export const sampledPositions = (records: readonly ProgramRecord[]): ProgramPosition[] =>
  records
    .map(({ program, served, connections }) => {
      const uses = [...Map.groupBy(served, ({ node }) => node)].map(([node, spans]) => ({
        node,
        first: Math.min(...spans.map(({ seenAt }) => seenAt)),
        last: Math.max(...spans.map(({ to }) => to)),
      }));
      const current = uses.filter(({ last }) => !uses.some(({ first }) => first > last));
      return {
        ...program,
        nodes: current.map(({ node }) => node).sort(),
        isDisconnected: ![...connections.values()].some((count) => count > 0),
      };
    })
    .filter(isPlaced);
