import type { Command } from 'commander';
import { toPublicReshardResult } from '../../api/core/public-topology';
import { claimedSlotsOf } from '../../core/model/cluster-facts';
import { findNodesByName } from '../../core/model/node-names';
import { countSlots } from '../../core/model/slot-ranges';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { mastersOf } from '../../core/model/topology';
import { proposeReshard } from '../../topologies/slots/migration';
import type { MigrationRequestByName } from '../../topologies/slots/plans/plan-migration';
import { translateForCli } from '../core/advice';
import { exampleArgsOf } from '../core/arguments/typed-line';
import { mastersListSentence, UsageError } from '../core/arguments/usage-error';
import { createClientReporter, withClientReportOptions } from '../core/client-report';
import { EXIT_OK, exitCodeForAbortSignal } from '../core/exit-codes';
import { runCliCommandOnTopology } from '../core/find-topology';
import {
  ACCEPT_LOSS_OPTION,
  addTopologyCommandWithDryRun,
  collectRepeatedOption,
  parseWholeNumber,
} from '../core/options';
import { printDryRunPlans, withPredictedLossRemark } from '../core/plans';
import { checkMasterOptions } from './arguments/wrong-nodes';

interface ReshardOptions {
  readonly to?: string;
  readonly slots?: number;
  readonly from?: readonly string[];
  readonly drain?: string;
}

export function addCommands(program: Command): void {
  const addSlotCommand = (exampleCommandLine: string, description: string): Command =>
    withClientReportOptions(addTopologyCommandWithDryRun(program, exampleCommandLine, description)).option(
      ...ACCEPT_LOSS_OPTION,
    );

  addSlotCommand(
    'reshard shop --slots 1000 --to shop-7000',
    'move slots of a cluster while clients keep working',
  )
    .option('--to <master>', 'the master that receives slots')
    .option('--slots <n>', 'how many', parseWholeNumber)
    .option('--from <master>', 'take them from this master only; repeatable', collectRepeatedOption)
    .option('--drain <master>', 'move all slots away from this master')
    .action((name: string, { drain, to, slots, from }: ReshardOptions, command: Command) =>
      runReshardCommand(
        command,
        name,
        drain === undefined ? { how: 'move', to, slots, from } : { how: 'drain', from: [drain] },
      ),
    );

  addSlotCommand('rebalance shop', 'give every master of a cluster its share of the slots').action(
    (name: string, _, command: Command) => runReshardCommand(command, name, { how: 'rebalance' }),
  );
}

function runReshardCommand(command: Command, name: string, request: MigrationRequestByName): Promise<void> {
  return runCliCommandOnTopology(command, name, async (invocation, topology) => {
    assertValidReshardOptions(command, request, topology);
    const proposal = await withPredictedLossRemark(
      invocation,
      proposeReshard(invocation.app, topology, request),
    );
    if (invocation.options.dryRun)
      return printDryRunPlans(invocation, {
        ...proposal,
        remarks: [...proposal.remarks, ...(await proposal.describeEstimate())],
      });
    const { operation, print } = createClientReporter(invocation, topology, command.opts());
    const result = await proposal.run(operation);
    const { method, longestCallMs, remarks, summary } = result;
    print({ ...toPublicReshardResult(result, translateForCli), method, longestCallMs }, [
      summary,
      ...remarks,
    ]);
    if (result.outcome === 'cancelled') return exitCodeForAbortSignal(operation.signal);
    return EXIT_OK;
  });
}

const EXAMPLE_SLOT_COUNT = 100;

/** @throws UsageError whose example keeps the options that the user typed */
function assertValidReshardOptions(
  command: Command,
  { how, to, slots }: MigrationRequestByName,
  topology: TopologySnapshot,
): void {
  const { parts, error } = checkMasterOptions(
    command,
    topology,
    how === 'move' ? ['--to', '--from'] : ['--drain'],
  );
  const masters = mastersOf(topology);
  const sourceMasters = parts.flatMap(({ flag, value = '' }) =>
    flag === '--from' ? findNodesByName(masters, value) : [],
  );
  const [masterWithFewestSlots] = masters
    .filter((node) => !sourceMasters.includes(node))
    .sort((a, b) => countSlots(claimedSlotsOf(a)) - countSlots(claimedSlotsOf(b)));
  const missingOptions = [
    to === undefined ? { flag: '--to', value: masterWithFewestSlots?.name ?? 'MASTER' } : [],
    slots === undefined ? { flag: '--slots', value: `${EXAMPLE_SLOT_COUNT}` } : [],
  ].flat();
  if (how === 'move' && missingOptions.length > 0)
    throw new UsageError(text('“reshard” needs {0}', missingOptions.map(({ flag }) => flag).join(' and ')), {
      choices: mastersListSentence(masters),
      exampleArgs: exampleArgsOf(command, [...parts, ...missingOptions]),
    });
  if (error) throw error;
}
