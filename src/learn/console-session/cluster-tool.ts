import { Readable, Writable } from 'node:stream';
import { maskSecrets, SECRET_MASK } from '../../core/model/mask';
import { stripControlChars } from '../../core/model/quoting';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { type ClusterToolCall, toClusterToolArgs } from '../console/cluster-tool-command';
import type { EnteredCommand } from '../console/command-line';
import { runRedisCli } from '../redis-cli/redis-cli';

/** `reshard` prints a line for each slot. Its plan is at the start of the output, and its result at the end. */
const KEPT_OUTPUT_LINES = { first: 60, last: 40 };

const MAX_LINE_LENGTH = 500;

/** `fix` asks up to three times, whatever the options say. The user has agreed by then. */
const CONFIRMATION_INPUT = 'yes\n'.repeat(3);

interface ClusterToolRunOptions extends Omit<EnteredCommand, 'args'> {
  readonly call: ClusterToolCall;
  readonly passwords: ReadonlySet<string>;
  readonly signal: AbortSignal;
  /** Gets all lines of the output that are kept so far. */
  onOutput(lines: readonly string[], isTruncated: boolean): void;
}

/** Runs the image's own `redis-cli --cluster` in a node's container. @returns its exit code @throws Failure, Cancelled */
export async function runClusterTool(
  monitor: EngineMonitor,
  { call, node, topology, passwords, signal, onOutput }: ClusterToolRunOptions,
): Promise<number> {
  const lines: string[] = [];
  const decoder = new TextDecoder();
  let partialLine = '';
  let isTruncated = false;
  const sanitizeLine = (line: string): string => {
    // biome-ignore lint/suspicious/noControlCharactersInRegex: redis-cli colors its output if TERM is set
    const uncoloredLine = stripControlChars(line.replace(/\x1b\[[\d;]*m|\r/g, ''));
    const masked = [...passwords].reduce((all, one) => all.replaceAll(one, SECRET_MASK), uncoloredLine);
    return maskSecrets(masked).slice(0, MAX_LINE_LENGTH);
  };
  const output = new Writable({
    write(chunk: Buffer, _, done) {
      const completeLines = (partialLine + decoder.decode(chunk, { stream: true })).split('\n');
      partialLine = (completeLines.pop() ?? '').slice(0, 2 * MAX_LINE_LENGTH);
      lines.push(...completeLines.map(sanitizeLine));
      const droppedLines = lines.splice(
        KEPT_OUTPUT_LINES.first,
        lines.length - KEPT_OUTPUT_LINES.first - KEPT_OUTPUT_LINES.last,
      );
      isTruncated ||= droppedLines.length > 0;
      if (completeLines.length > 0) onOutput([...lines], isTruncated);
      done();
    },
  });
  const args = [...toClusterToolArgs(call).slice(1), '--cluster-yes'];
  const streams = { stdin: Readable.from([CONFIRMATION_INPUT]), stdout: output, stderr: output, signal };
  const exitCode = await runRedisCli(monitor, topology, node, args, streams, { staysInContainer: true });
  onOutput(partialLine === '' ? lines : [...lines, sanitizeLine(partialLine)], isTruncated);
  return exitCode;
}
