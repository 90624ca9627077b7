import type { Command } from 'commander';
import { plainReshard } from '../../api/core/plain-topology';
import { ownSlots } from '../../core/model/cluster-facts';
import { nodesNamed } from '../../core/model/node-names';
import { countSlots } from '../../core/model/slot-ranges';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { mastersOf } from '../../core/model/topology';
import { proposeReshard } from '../../topologies/slots/migration';
import type { NamedMigrationRequest } from '../../topologies/slots/plans/plan-migration';
import { inCommands } from '../core/advice';
import { lineOf } from '../core/arguments/typed-line';
import { theMasters, UsageError } from '../core/arguments/usage-error';
import { exitCodeAfter, OK } from '../core/exit-codes';
import { performOn } from '../core/find-topology';
import { ACCEPT_LOSS, changingCommand, repeated, whole } from '../core/options';
import { checked, showPlans } from '../core/plans';
import { reporting, withClientReport } from '../drills/client-report';
import { checkMasters } from './arguments/wrong-nodes';

interface ReshardOptions {
  readonly to?: string;
  readonly slots?: number;
  readonly from?: readonly string[];
  readonly drain?: string;
}

export function addCommands(program: Command): void {
  const moving = (sample: string, description: string): Command =>
    withClientReport(changingCommand(program, sample, description)).option(...ACCEPT_LOSS);

  moving('reshard shop --slots 1000 --to shop-7000', 'move slots of a cluster while clients keep working')
    .option('--to <master>', 'the master that receives slots')
    .option('--slots <n>', 'how many', whole)
    .option('--from <master>', 'take them from this master only; repeatable', repeated)
    .option('--drain <master>', 'move all slots away from this master')
    .action((name: string, { drain, to, slots, from }: ReshardOptions, command: Command) =>
      reshard(
        command,
        name,
        drain === undefined ? { how: 'move', to, slots, from } : { how: 'drain', from: [drain] },
      ),
    );

  moving('rebalance shop', 'give every master of a cluster its share of the slots').action(
    (name: string, _, command: Command) => reshard(command, name, { how: 'rebalance' }),
  );
}

function reshard(command: Command, name: string, request: NamedMigrationRequest): Promise<void> {
  return performOn(command, name, async (invocation, topology) => {
    assertUsable(command, request, topology);
    const proposal = await checked(invocation, proposeReshard(invocation.app, topology, request));
    if (invocation.options.dryRun)
      return showPlans(invocation, {
        ...proposal,
        remarks: [...proposal.remarks, ...(await proposal.estimate())],
      });
    const { operation, print } = reporting(invocation, topology, command.opts());
    const result = await proposal.run(operation);
    const { method, longestCallMs, remarks, summary } = result;
    print({ ...plainReshard(result, inCommands), method, longestCallMs }, [summary, ...remarks]);
    if (result.outcome === 'cancelled') return exitCodeAfter(operation.signal);
    return OK;
  });
}

const SAMPLE_SLOTS = 100;

/** @throws UsageError whose example keeps what was given */
function assertUsable(
  command: Command,
  { how, to, slots }: NamedMigrationRequest,
  topology: TopologySnapshot,
): void {
  const { parts, error } = checkMasters(command, topology, how === 'move' ? ['--to', '--from'] : ['--drain']);
  const masters = mastersOf(topology);
  const sources = parts.flatMap(({ flag, value = '' }) =>
    flag === '--from' ? nodesNamed(masters, value) : [],
  );
  const [poorest] = masters
    .filter((node) => !sources.includes(node))
    .sort((a, b) => countSlots(ownSlots(a)) - countSlots(ownSlots(b)));
  const missing = [
    to === undefined ? { flag: '--to', value: poorest?.name ?? 'MASTER' } : [],
    slots === undefined ? { flag: '--slots', value: `${SAMPLE_SLOTS}` } : [],
  ].flat();
  if (how === 'move' && missing.length > 0)
    throw new UsageError(text('“reshard” needs {0}', missing.map(({ flag }) => flag).join(' and ')), {
      choices: theMasters(masters),
      example: lineOf(command, [...parts, ...missing]),
    });
  if (error) throw error;
}
