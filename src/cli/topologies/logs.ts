import type { Command } from 'commander';
import type { NodeSnapshot } from '../../core/model/snapshot';
import { selectContainerNodes } from '../../core/select-node';
import {
  followNodeLogs,
  LOG_LINES,
  logLines,
  type NodeLog,
  readNodeLogs,
} from '../../topologies/nodes/node-logs';
import { type Invocation, READS } from '../core/invocation';
import { orNode, readingCommand, whole } from '../core/options';
import { performOnNodes } from './arguments/node-arguments';

interface LogsOptions {
  readonly tail: number;
  readonly follow?: true;
}

export function addCommands(program: Command): void {
  orNode(readingCommand(program, 'logs shop master --follow', 'print the logs of nodes, without secrets'))
    .argument(
      '[node...]',
      'names of nodes, containers or Compose services, or master, replica or sentinel; all if omitted',
    )
    .option('-n, --tail <n>', 'how many of the last lines of each', whole, LOG_LINES)
    .option('-f, --follow', 'keep printing until the nodes stop')
    .action((name: string | undefined, nodes: string[], options: LogsOptions, command: Command) =>
      performOnNodes(
        command,
        { name, nodes },
        (invocation, topology, wanted) => logs(invocation, selectContainerNodes(topology, wanted), options),
        READS,
      ),
    );
}

async function logs(
  { app, out, operation: { signal } }: Invocation,
  nodes: readonly NodeSnapshot[],
  { tail, follow }: LogsOptions,
): Promise<void> {
  const lines = (log: NodeLog): string[] => logLines(log, nodes.length > 1);
  if (follow) {
    out.allowSilence();
    return followNodeLogs(app, nodes, tail, AbortSignal.any([signal, out.closed]), (log) =>
      out.partialResult(log, lines(log)),
    );
  }
  const all = await readNodeLogs(app, nodes, tail, signal);
  out.result(all, all.flatMap(lines));
}
