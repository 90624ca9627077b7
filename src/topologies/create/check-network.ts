import type { Engine } from '../../core/docker/engine';
import { probePortFromContainer } from '../../core/docker/exec/exec';
import { Failure } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import { text } from '../../core/model/text';
import { poll } from '../../core/wait';
import type { NodeHandle } from '../nodes/node-handle';
import { awaitAllThenThrow } from '../nodes/wait';
import { firstOnEachMachine } from './placement';

type ProbedNode = Pick<NodeHandle, 'containerId' | 'address' | 'port' | 'machine' | 'readExitReason'>;

/** Machines learn of each other's containers by gossip, which can take a few seconds. */
const REACHABILITY_TIMEOUT_MS = 15_000;

/**
 * Checks that new nodes can be reached from other machines of a Swarm. If a firewall blocks the overlay network, Docker
 * starts them without any error. Each machine with new nodes is probed from up to two other machines.
 * @param runningNodes nodes of the topology that are running already
 * @throws Failure that names two machines and the ports to open; Cancelled
 */
export async function checkSwarmNetwork(
  engine: Engine,
  newNodes: readonly ProbedNode[],
  runningNodes: readonly ProbedNode[],
  operation: OperationContext,
): Promise<void> {
  const onePerMachine = firstOnEachMachine([...newNodes, ...runningNodes]);
  if (onePerMachine.length < 2) return;
  operation.reportStep(text('Checking the network between {0} machines', onePerMachine.length));
  await awaitAllThenThrow(
    onePerMachine.flatMap((to, i) => {
      const others = [...onePerMachine.slice(i + 1), ...onePerMachine.slice(0, i)].slice(0, 2);
      return newNodes.includes(to)
        ? others.map((from) => assertNodeReachesNode(engine, from, to, operation.signal))
        : [];
    }),
  );
}

async function assertNodeReachesNode(
  engine: Engine,
  from: ProbedNode,
  to: ProbedNode,
  signal: AbortSignal,
): Promise<void> {
  // If a node has exited, the network is not to blame. The next step reports the server's own error.
  const hasExited = async () => ((await from.readExitReason()) ?? (await to.readExitReason())) !== undefined;
  const whyUnreachable = async (): Promise<string | undefined> => {
    const why = await probePortFromContainer(engine, from.containerId, to.address, to.port, signal).catch(
      async (error: unknown) => {
        if (!(await hasExited())) throw error;
      },
    );
    return why === undefined || (await hasExited()) ? undefined : why;
  };
  const pollOptions = { timeoutMs: REACHABILITY_TIMEOUT_MS, intervalMs: 250, signal };
  const why = await poll(whyUnreachable, (reason) => reason === undefined, pollOptions);
  if (why === undefined) return;
  throw new Failure(
    text('Containers on {0} cannot reach those on {1}', from.machine ?? '', to.machine ?? ''),
    {
      why,
      next: text(
        'Open UDP port 4789, and TCP and UDP port 7946, between the machines of the Swarm. An encrypted network also needs IP protocol 50 (ESP), and kernels that support IPsec.',
      ),
      remedies: ['retry'],
    },
  );
}
