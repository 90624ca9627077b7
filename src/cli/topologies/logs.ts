import type { Command } from 'commander';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { selectContainerNodes } from '../../core/select-node';
import {
  DEFAULT_LOG_LINES,
  followNodeLogs,
  type NodeLog,
  readNodeLogs,
  splitNodeLogLines,
} from '../../topologies/nodes/node-logs';
import { type CliInvocation, READ_ONLY_RUN_OPTIONS } from '../core/invocation';
import { addReadOnlyTopologyCommand, allowNodeAsFirstArgument, parseWholeNumber } from '../core/options';
import { createNodeCommandAction } from './arguments/node-arguments';

interface LogsOptions {
  readonly tail: number;
  readonly follow?: true;
}

export function addCommands(program: Command): void {
  allowNodeAsFirstArgument(
    addReadOnlyTopologyCommand(
      program,
      'logs shop master --follow',
      'print the logs of nodes, without secrets',
    ),
  )
    .argument(
      '[node...]',
      'names of nodes, containers or Compose services, or master, replica or sentinel; all if omitted',
    )
    .option('-n, --tail <n>', 'how many of the last lines of each', parseWholeNumber, DEFAULT_LOG_LINES)
    .option('-f, --follow', 'keep printing until the nodes stop')
    .action(createNodeCommandAction(printLogs, READ_ONLY_RUN_OPTIONS));
}

async function printLogs(
  invocation: CliInvocation,
  topology: TopologySnapshot,
  nodeNames: readonly string[],
): Promise<void> {
  const { command, app, out, operation } = invocation;
  const { tail, follow } = command.opts<LogsOptions>();
  const nodes = selectContainerNodes(topology, nodeNames);
  const formatLog = (log: NodeLog): string[] => splitNodeLogLines(log, nodes.length > 1);
  if (follow) {
    out.stopHeartbeat();
    return followNodeLogs(
      app,
      nodes,
      tail,
      AbortSignal.any([operation.signal, out.stdoutClosedSignal]),
      (log) => out.printPartialResult(log, formatLog(log)),
    );
  }
  const nodeLogs = await readNodeLogs(app, nodes, tail, operation.signal);
  out.printResult(nodeLogs, nodeLogs.flatMap(formatLog));
}
