/**
 * Collects the facts that distinguish a server that was reconfigured since its start from one whose files we have
 * misread.
 */

import { inspectContainer } from '../../docker/containers/containers';
import type { Engine } from '../../docker/engine';
import { exec } from '../../docker/exec/exec';
import type { RunFacts } from '../../domain/compose/checks/check-context';
import type { Log } from '../../domain/model/log';
import type { NodeSnapshot, TopologySnapshot } from '../../domain/model/snapshot';
import { hasContainer, runIdOf } from '../../domain/model/topology';
import { orLogged } from '../../domain/model/util/or-logged';
import { recordedLines } from '../repair/repair-record';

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
