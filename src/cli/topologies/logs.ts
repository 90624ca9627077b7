import type { Command } from 'commander';
import type { TopologySnapshot } from '../../core/model/snapshot';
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
import { onNodes } from './arguments/node-arguments';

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
    .action(onNodes(logs, READS));
}

async function logs(
  invocation: Invocation,
  topology: TopologySnapshot,
  wanted: readonly string[],
): Promise<void> {
  const { command, app, out, operation } = invocation;
  const { tail, follow } = command.opts<LogsOptions>();
  const nodes = selectContainerNodes(topology, wanted);
  const lines = (log: NodeLog): string[] => logLines(log, nodes.length > 1);
  if (follow) {
    out.allowSilence();
    return followNodeLogs(app, nodes, tail, AbortSignal.any([operation.signal, out.closed]), (log) =>
      out.partialResult(log, lines(log)),
    );
  }
  const all = await readNodeLogs(app, nodes, tail, operation.signal);
  out.result(all, all.flatMap(lines));
}
