import type { Application } from '../../core/application';
import { followLogs, readLogTail } from '../../core/docker/containers/logs';
import { maskServerOutput } from '../../core/known-passwords';
import { Failure, isFailure, warnOnError } from '../../core/model/failure';
import type { ContainerNode, NodeSnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { hasContainer } from '../../core/model/topology';
import type { RedisServerAccess } from '../../core/monitor/monitor-interfaces';

/** How many lines of a log are read unless the user says otherwise. */
export const DEFAULT_LOG_LINES = 1000;

export interface NodeLog {
  readonly node: string;
  /** Whole lines. Secrets are masked: a server that rejects a line of its configuration prints it in full. */
  readonly text: string;
}

/** Reads the end of the nodes' logs, also of stopped ones. @throws Failure, Cancelled */
export async function readNodeLogs(
  { monitor }: Application,
  nodes: readonly NodeSnapshot[],
  tail: number,
  signal: AbortSignal,
): Promise<NodeLog[]> {
  const lineCount = toLogLineCount(tail);
  const engine = await monitor.connect();
  await loadPasswordsForMasking(monitor, nodes);
  const logs: NodeLog[] = [];
  for (const { name, container } of onePerContainer(nodes))
    logs.push({
      node: name,
      text: maskServerOutput(await readLogTail(engine, container.id, lineCount, signal)),
    });
  return logs;
}

/** Follows the nodes' logs until all have exited or the signal is aborted. @throws Failure, Cancelled */
export async function followNodeLogs(
  { monitor }: Application,
  nodes: readonly NodeSnapshot[],
  tail: number,
  signal: AbortSignal,
  onLog: (log: NodeLog) => void,
): Promise<void> {
  const lineCount = toLogLineCount(tail);
  const engine = await monitor.connect();
  await loadPasswordsForMasking(monitor, nodes);
  await Promise.all(
    onePerContainer(nodes).map(({ name, container }) => {
      const onData = (lines: string): void => onLog({ node: name, text: maskServerOutput(lines) });
      return followLogs(engine, container.id, { tail: lineCount, signal, onData, onEnd() {} });
    }),
  );
}

/**
 * Reads the nodes' logins, which may not have been needed yet if the nodes are stopped. A failure is only logged, so
 * that the log is still shown.
 */
export async function loadPasswordsForMasking(
  monitor: RedisServerAccess,
  nodes: readonly NodeSnapshot[],
): Promise<void> {
  for (const { id, name } of nodes)
    await monitor
      .targetTo(id)
      ?.readLogin?.()
      .catch(warnOnError(monitor.log, `the password of ${name} cannot be masked`, isFailure));
}

/** More lines than any log has, and few enough for every engine. */
const UNLIMITED_LINE_COUNT = 2 ** 31 - 1;

/** As for Docker, a negative number means all lines. @throws Failure if an untyped caller has passed no number of lines */
export function toLogLineCount(tail: number): number {
  const lines = Number(tail);
  if (Math.trunc(lines) !== lines)
    throw new Failure(text('“{0}” must be {1}.', 'tail', text('a whole number')));
  return lines < 0 ? UNLIMITED_LINE_COUNT : Math.min(lines, UNLIMITED_LINE_COUNT);
}

/** Servers in one container share their log. */
const onePerContainer = (nodes: readonly NodeSnapshot[]): ContainerNode[] =>
  nodes
    .filter(hasContainer)
    .filter((node) => nodes.find((n) => n.container?.id === node.container.id) === node);

/** @param withNodeName whether each line begins with the name of its node */
export const splitNodeLogLines = (log: NodeLog, withNodeName: boolean): string[] =>
  (log.text.match(/[^\r\n]+/g) ?? []).map((line) => (withNodeName ? `${log.node} | ${line}` : line));
