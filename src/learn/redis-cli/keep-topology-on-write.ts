import { Readable } from 'node:stream';
import type { Application } from '../../core/application';
import { errorMessage } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot } from '../../core/model/snapshot';
import type { NodeInTopology } from '../../topologies/nodes/node-handle';
import { makeTopologyPermanent } from '../../topologies/temporary/keep-topology';
import { withUncountedReads } from '../../topologies/temporary/read-unused-topology';
import { parseCommandList, type ServerCommandInfo } from '../console/command-list';
import { commandMayWrite } from '../console/precautions';
import { cliArgsMayWrite, readsCommandsFromInput } from './container';
import { readLineBatches } from './piped-redirections';

export interface RedisCliRun extends NodeInTopology {
  readonly args: readonly string[];
  /** Undefined on a terminal, where what the user types is not seen before the server gets it. */
  readonly input: Readable | undefined;
}

/**
 * Runs redis-cli. A topology that a run has left is made permanent before the first command that may write.
 * @param run gets the input for redis-cli
 * @throws Failure, Cancelled
 */
export async function runKeepingTopologyOnWrite<T>(
  app: Application,
  { topology, node, args, input }: RedisCliRun,
  operation: OperationContext,
  run: (input: Readable | undefined) => Promise<T>,
): Promise<T> {
  if (!topology.temporaryState) return run(input);
  const makePermanent = (): Promise<void> => makeTopologyPermanent(app, topology, operation);
  const commandList = await readCommandList(app, node);
  const readsFromInput = readsCommandsFromInput(args);
  if (readsFromInput ? !input : cliArgsMayWrite(args, commandList)) {
    await makePermanent();
    return run(input);
  }
  if (!readsFromInput || !input) return withUncountedReads(app, topology, () => run(input));

  let inputFailure: { readonly error: unknown } | undefined;
  async function* guardedInput(source: Readable): AsyncGenerator<Buffer> {
    let isPermanent = false;
    try {
      for await (const lines of readLineBatches(source)) {
        if (
          !isPermanent &&
          lines.some((line) => line.trim() !== '' && commandMayWrite(line.trim().split(/\s+/), commandList))
        ) {
          await makePermanent();
          isPermanent = true;
        }
        yield Buffer.from(lines.map((line) => `${line}\n`).join(''), 'latin1');
      }
    } catch (error) {
      // The end of its input ends redis-cli; an error of the stream would not.
      inputFailure = { error };
    }
  }
  const result = await withUncountedReads(app, topology, () => run(Readable.from(guardedInput(input))));
  if (inputFailure) throw inputFailure.error;
  return result;
}

/** Empty if the server does not tell, as while a script blocks it. Most commands then count as writes. */
async function readCommandList(
  { monitor, log }: Application,
  node: NodeSnapshot,
): Promise<ServerCommandInfo[]> {
  try {
    return parseCommandList(await (await monitor.connectionTo(node.id)).run(['COMMAND']), undefined);
  } catch (error) {
    log.info(`asking ${node.name} for its commands: ${errorMessage(error)}`);
    return [];
  }
}
