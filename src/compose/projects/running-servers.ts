/**
 * Collects the facts that distinguish a server that was reconfigured since its start from one whose files we have
 * misread.
 */

import { inspectContainer } from '../../core/docker/containers/containers';
import type { Engine } from '../../core/docker/engine';
import { exec } from '../../core/docker/exec/exec';
import type { Log } from '../../core/model/log';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { hasContainer, runIdOf } from '../../core/model/topology';
import { orLogged } from '../../core/model/util/or-logged';
import { recordedLines } from '../../diagnosis/repair/repair-record';
import type { RunFacts } from '../checks/check-context';

/** By node id, for the servers that respond. */
export async function readRunFacts(
  engine: Engine,
  { nodes }: TopologySnapshot,
  log: Log,
): Promise<Map<string, RunFacts>> {
  const running = nodes.filter(hasContainer).filter((node) => runIdOf(node) !== undefined);
  const facts = running.map(async (node): Promise<[string, RunFacts]> => {
    const { id } = node.container;
    const [inspected, lines = [], parent] = await Promise.all([
      orLogged(log, node.name, () => inspectContainer(engine, id)),
      orLogged(log, node.name, () => recordedLines(engine, id)),
      orLogged(log, node.name, () => parentOf(engine, id, node)),
    ]);
    const namesFor = (reason: string): string[] => {
      const prefix = `${runIdOf(node)} ${reason} `;
      return lines.filter((line) => line.startsWith(prefix)).map((line) => line.slice(prefix.length));
    };
    const isFirstRun = inspected?.State.FinishedAt.startsWith('0001') === true;
    return [node.id, { repaired: namesFor('repair'), advised: namesFor('advice'), isFirstRun, parent }];
  });
  return new Map(await Promise.all(facts));
}

const PRINT_PARENT =
  'read -r _ _ _ parent _ < "/proc/$0/stat" && read -r name < "/proc/$parent/comm" && echo "$name"';

/**
 * The name of a server's parent process, such as `sh`. Only looked up for a server that relies on saving when it is
 * stopped.
 */
async function parentOf(
  engine: Engine,
  containerId: string,
  { answer }: NodeSnapshot,
): Promise<string | undefined> {
  if (answer.kind !== 'data' || answer.server.appendOnlyFile || !answer.server.keys) return undefined;
  const { processId = 1 } = answer.server;
  if (processId === 1) return undefined;
  const { stdout } = await exec(engine, containerId, ['sh', '-c', PRINT_PARENT, String(processId)]);
  return stdout.trim() || undefined;
}
