import { Readable } from 'node:stream';
import type { Application } from '../../core/application';
import { errorMessage } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { Server } from '../../topologies/nodes/node-handle';
import { keepTopology, whileReading } from '../../topologies/temporary/keep-topology';
import { type ListedCommand, parseCommandList } from '../console/command-list';
import { mayWrite } from '../console/precautions';
import { argumentsMayWrite, readsCommands } from './container';
import { batchesOf } from './piped-redirections';

export interface CliCall extends Server {
  readonly args: readonly string[];
  /** Undefined on a terminal, where what the user types is not seen before the server gets it. */
  readonly input: Readable | undefined;
}

/**
 * Runs redis-cli. A topology that a run has left is made permanent before the first command that may write.
 * @param run gets the input for redis-cli
 * @throws Failure, Cancelled
 */
export async function keepingOnWrite<T>(
  app: Application,
  { topology, node, args, input }: CliCall,
  operation: OperationContext,
  run: (input: Readable | undefined) => Promise<T>,
): Promise<T> {
  if (!topology.temporary) return run(input);
  const keep = (): Promise<void> => keepTopology(app, topology, operation);
  const list = await commandsOf(app, node);
  const isSession = readsCommands(args);
  if (isSession ? !input : argumentsMayWrite(args, list)) {
    await keep();
    return run(input);
  }
  if (!isSession || !input) return whileReading(app, topology, () => run(input));

  let failed: { readonly error: unknown } | undefined;
  async function* guarded(from: Readable): AsyncGenerator<Buffer> {
    let isKept = false;
    try {
      for await (const lines of batchesOf(from)) {
        if (!isKept && lines.some((line) => line.trim() !== '' && mayWrite(line.trim().split(/\s+/), list))) {
          await keep();
          isKept = true;
        }
        yield Buffer.from(lines.map((line) => `${line}\n`).join(''), 'latin1');
      }
    } catch (error) {
      // The end of its input ends redis-cli; an error of the stream would not.
      failed = { error };
    }
  }
  const result = await whileReading(app, topology, () => run(Readable.from(guarded(input))));
  if (failed) throw failed.error;
  return result;
}

/** Empty if the server does not tell, as while a script blocks it. Most commands then count as writes. */
async function commandsOf({ monitor, log }: Application, node: NodeSnapshot): Promise<ListedCommand[]> {
  try {
    return parseCommandList(await (await monitor.connectionTo(node.id)).run(['COMMAND']), undefined);
  } catch (error) {
    log.info(`asking ${node.name} for its commands: ${errorMessage(error)}`);
    return [];
  }
}
