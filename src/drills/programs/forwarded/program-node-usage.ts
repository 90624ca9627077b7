import type { ClientProgramIdentity } from '../../../core/model/observed/program-impact';
import type { ProgramRecord } from '../sampled/program-log';
import type { ProgramTraffic } from './program-traffic';

/** Where a program's work goes. It stays at a failed node until another one has served it instead. */
export interface ProgramNodeUsage extends ClientProgramIdentity {
  /** The names of the nodes. */
  readonly nodes: readonly string[];
  /** Set if the program has no connection, so that `nodes` are the ones that it used last. */
  readonly isDisconnected?: boolean;
}

const usesAnyNode = ({ nodes }: ProgramNodeUsage): boolean => nodes.length > 0;

/** Returns the nodes that each program uses, for the programs whose connections pass through our forwarders. */
export const nodeUsageFromForwardedTraffic = (
  programs: readonly ProgramTraffic[],
  now: number,
): ProgramNodeUsage[] =>
  programs
    .map(({ identity, workloads, connections }) => {
      const activeWorkloads = [...workloads.values()].filter(
        (workload) => workload.mustResumeAfterFault || workload.blocksOrSubscribes || workload.isRegular(now),
      );
      // Some programs connect for each request.
      const isDisconnected =
        connections.size === 0 && !activeWorkloads.some((workload) => workload.isRegular(now));
      return {
        ...identity,
        nodes: [...new Set(activeWorkloads.flatMap(({ node }) => node ?? []))].sort(),
        isDisconnected,
      };
    })
    .filter(usesAnyNode);

/** Returns the nodes that each sampled program uses. A program has left a node if it has since begun to use another. */
export const nodeUsageFromSamples = (records: readonly ProgramRecord[]): ProgramNodeUsage[] =>
  records
    .map(({ program, servedSpans, connectionCountByNode: connections }) => {
      const uses = [...Map.groupBy(servedSpans, ({ node }) => node)].map(([node, spans]) => ({
        node,
        firstAt: Math.min(...spans.map(({ firstSampledAt }) => firstSampledAt)),
        lastAt: Math.max(...spans.map(({ to }) => to)),
      }));
      const currentUses = uses.filter(({ lastAt }) => !uses.some(({ firstAt }) => firstAt > lastAt));
      return {
        ...program,
        nodes: currentUses.map(({ node }) => node).sort(),
        isDisconnected: ![...connections.values()].some((count) => count > 0),
      };
    })
    .filter(usesAnyNode);
