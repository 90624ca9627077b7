import { Readable, Writable } from 'node:stream';
import { MASK, maskSecrets } from '../../core/model/mask';
import { terminalText } from '../../core/model/quoting';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { runRedisCli } from '../redis-cli/redis-cli';
import { type ToolCall, toolWords } from './cluster-tool-command';
import type { Typed } from './command-line';

/** `reshard` prints a line for each slot. What it did is at the start, and how it ended is at the end. */
const KEPT_LINES = { first: 60, last: 40 };

const MAX_LINE = 500;

/** `fix` asks up to three times, whatever the options say. The user has agreed by then. */
const ANSWERS = 'yes\n'.repeat(3);

interface ToolRun extends Omit<Typed, 'words'> {
  readonly call: ToolCall;
  readonly passwords: ReadonlySet<string>;
  readonly signal: AbortSignal;
  /** Gets all that is shown of the output so far. */
  onOutput(lines: readonly string[], isCut: boolean): void;
}

/** Runs the image's own `redis-cli --cluster` in a node's container. @returns its exit code @throws Failure, Cancelled */
export async function runClusterTool(
  monitor: EngineMonitor,
  { call, node, topology, passwords, signal, onOutput }: ToolRun,
): Promise<number> {
  const lines: string[] = [];
  const decoder = new TextDecoder();
  let rest = '';
  let isCut = false;
  const shown = (line: string): string => {
    // biome-ignore lint/suspicious/noControlCharactersInRegex: redis-cli colors its output if TERM is set
    const plain = terminalText(line.replace(/\x1b\[[\d;]*m|\r/g, ''));
    const masked = [...passwords].reduce((all, one) => all.replaceAll(one, MASK), plain);
    return maskSecrets(masked).slice(0, MAX_LINE);
  };
  const output = new Writable({
    write(piece: Buffer, _, done) {
      const complete = (rest + decoder.decode(piece, { stream: true })).split('\n');
      rest = (complete.pop() ?? '').slice(0, 2 * MAX_LINE);
      lines.push(...complete.map(shown));
      const dropped = lines.splice(KEPT_LINES.first, lines.length - KEPT_LINES.first - KEPT_LINES.last);
      isCut ||= dropped.length > 0;
      if (complete.length > 0) onOutput([...lines], isCut);
      done();
    },
  });
  const args = [...toolWords(call).slice(1), '--cluster-yes'];
  const streams = { stdin: Readable.from([ANSWERS]), stdout: output, stderr: output, signal };
  const code = await runRedisCli(monitor, topology, node, args, streams, { staysInContainer: true });
  onOutput(rest === '' ? lines : [...lines, shown(rest)], isCut);
  return code;
}
