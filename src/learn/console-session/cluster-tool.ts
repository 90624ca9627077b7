import { Readable, Writable } from 'node:stream';
import { MASK, maskSecrets } from '../../core/model/mask';
import { stripControlChars } from '../../core/model/quoting';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { type ClusterToolCall, clusterToolArgs } from '../console/cluster-tool-command';
import type { TypedCommand } from '../console/command-line';
import { runRedisCli } from '../redis-cli/redis-cli';

/** `reshard` prints a line for each slot. Its plan is at the start of the output, and its result at the end. */
const KEPT_LINES = { first: 60, last: 40 };

const MAX_LINE_LENGTH = 500;

/** `fix` asks up to three times, whatever the options say. The user has agreed by then. */
const CONFIRMATION_INPUT = 'yes\n'.repeat(3);

interface ClusterToolRun extends Omit<TypedCommand, 'args'> {
  readonly call: ClusterToolCall;
  readonly passwords: ReadonlySet<string>;
  readonly signal: AbortSignal;
  /** Gets all lines of the output that are kept so far. */
  onOutput(lines: readonly string[], isCut: boolean): void;
}

/** Runs the image's own `redis-cli --cluster` in a node's container. @returns its exit code @throws Failure, Cancelled */
export async function runClusterTool(
  monitor: EngineMonitor,
  { call, node, topology, passwords, signal, onOutput }: ClusterToolRun,
): Promise<number> {
  const lines: string[] = [];
  const decoder = new TextDecoder();
  let partialLine = '';
  let isCut = false;
  const sanitizeLine = (line: string): string => {
    // biome-ignore lint/suspicious/noControlCharactersInRegex: redis-cli colors its output if TERM is set
    const plain = stripControlChars(line.replace(/\x1b\[[\d;]*m|\r/g, ''));
    const masked = [...passwords].reduce((all, one) => all.replaceAll(one, MASK), plain);
    return maskSecrets(masked).slice(0, MAX_LINE_LENGTH);
  };
  const output = new Writable({
    write(chunk: Buffer, _, done) {
      const completeLines = (partialLine + decoder.decode(chunk, { stream: true })).split('\n');
      partialLine = (completeLines.pop() ?? '').slice(0, 2 * MAX_LINE_LENGTH);
      lines.push(...completeLines.map(sanitizeLine));
      const dropped = lines.splice(KEPT_LINES.first, lines.length - KEPT_LINES.first - KEPT_LINES.last);
      isCut ||= dropped.length > 0;
      if (completeLines.length > 0) onOutput([...lines], isCut);
      done();
    },
  });
  const args = [...clusterToolArgs(call).slice(1), '--cluster-yes'];
  const streams = { stdin: Readable.from([CONFIRMATION_INPUT]), stdout: output, stderr: output, signal };
  const exitCode = await runRedisCli(monitor, topology, node, args, streams, { staysInContainer: true });
  onOutput(partialLine === '' ? lines : [...lines, sanitizeLine(partialLine)], isCut);
  return exitCode;
}
