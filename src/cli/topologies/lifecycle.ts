import { type Command, Option } from 'commander';
import { plainTopology } from '../../api/core/plain-topology';
import { BUILT_IN } from '../../core/docker/connection/endpoint';
import { environmentOf, NAT_MAP_VARIABLE, PASSWORD_VARIABLE } from '../../core/model/client-environment';
import { allMapped } from '../../core/model/connection-info';
import { Failure, failAfter } from '../../core/model/failure';
import { refuseLoss } from '../../core/model/operation-context';
import { shellWord } from '../../core/model/quoting';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../core/model/text';
import { ofName } from '../../core/monitor/known-topologies';
import { reachesContainers } from '../../core/monitor/reachability';
import { differsFromFile } from '../../topologies/apply/requested-changes';
import { accessForPrograms, NoWayIn } from '../../topologies/connection-code/program-access';
import { creationWarnings, proposeRemoval } from '../../topologies/create/propose-creation';
import { proposeUp } from '../../topologies/create/propose-up';
import { waitForPorts } from '../../topologies/create/published-ports';
import { searchWarning } from '../../topologies/create/search-warning';
import { readTopology } from '../../topologies/find-topologies';
import type { Proposal } from '../../topologies/proposal';
import { proposeNodeAction } from '../../topologies/start-stop/propose-node-action';
import { loadTopologyFile } from '../../topologies/topology-file/load-topology-file';
import { isTopologyFile } from '../../topologies/topology-file/topology-file-name';
import { failureLines } from '../core/advice';
import { certificateFolder, removeEngine } from '../core/application';
import { assertNoUrl, resolveTopology, topologyFor } from '../core/find-topology';
import { type Invocation, perform } from '../core/invocation';
import { DRY_RUN, example, forExample, sampleCommand } from '../core/options';
import { say } from '../core/output';
import { showPlans } from '../core/plans';
import { type CommandRequest, requestOf, type SpecOptions, withSpecOptions } from './arguments/spec-options';

export function addCommands(program: Command): void {
  withSpecOptions(program.command('up'))
    .description('create a topology, or start its stopped nodes, and wait until it is ready')
    .argument(
      '[topology]',
      'its name, or a *.redis-topology.json, which options change; by default named like its shape',
    )
    .option(...DRY_RUN)
    .addHelpText('after', example('up shop --shape cluster --image valkey/valkey:9'))
    .action((wanted: string | undefined, options: SpecOptions, command: Command) => {
      const source =
        wanted !== undefined && isTopologyFile(wanted)
          ? { file: wanted }
          : { name: wanted ?? options.shape ?? 'replication' };
      const work = async (invocation: Invocation): Promise<void> => {
        assertNoUrl(wanted);
        await up(invocation, await requestOf(command, invocation, source));
      };
      return perform(command, wanted, work, { discovery: false });
    });

  sampleCommand(program, 'down shop', 'remove topologies with their data')
    .argument('<topology...>', 'names, ids, or files')
    .option('--keep-data', 'only stop them')
    .option('--accept-loss', 'with --keep-data: stop them even if data is lost that is only in memory')
    .addOption(new Option('--yes', 'the same as --accept-loss').implies({ acceptLoss: true }))
    .option(...DRY_RUN)
    .action((names: string[], { keepData }: { keepData?: true }, command: Command) =>
      perform(command, names[0], (invocation) => down(invocation, names, keepData === true)),
    );

  program
    .command('remove-engine')
    .description('stop the built-in engine, and delete all its topologies, their data, backups and images')
    .addHelpText('after', example('remove-engine --yes'))
    .showHelpAfterError(forExample('remove-engine --yes'))
    .requiredOption('--yes', 'really do it')
    .action((_, command: Command) =>
      perform(command, undefined, async ({ out }) => {
        await removeEngine();
        out.result({ removed: BUILT_IN }, 'The built-in engine was removed.');
      }),
    );
}

async function up(invocation: Invocation, request: CommandRequest): Promise<void> {
  const { app, out, operation, options } = invocation;
  const seed = request.seed && { ...request.seed, onLoaded: (summary: Text) => out.note(say(summary)) };
  const proposal = await proposeUp(app, { ...request, seed }, (note) => out.warn(note));
  const present = ofName(app.monitor, request.spec.name);
  if (options.dryRun) {
    if (present?.state === 'complete') await warnOfDifferences(invocation, present.id, request);
    return showPlans(invocation, proposal);
  }
  const topology = await readTopology(app, await proposal.run(operation));
  if (present) await warnOfDifferences(invocation, topology.id, request);
  const warning = present ? undefined : await searchWarning(app.monitor, topology, operation.signal);
  if (warning) out.warn(warning);
  for (const one of creationWarnings(topology, request.spec, present ? {} : request.ports)) out.warn(one);
  const plain = plainTopology(topology, topology.engine);
  try {
    const { info, variables } = await accessForPrograms(app.monitor, topology.id, certificateFolder());
    await waitForPorts(app.monitor, topology.id, operation);
    if (allMapped(info).length > 0 && !(await reachesContainers(app.monitor, topology.id)))
      out.warn(
        text(
          'The servers announce addresses that cannot be reached from here. Give your client the address map in the variable {0}, or create the topology with --clients host.',
          NAT_MAP_VARIABLE,
        ),
      );
    // Jobs log what this prints. Whoever needs the password asks for it with “env”.
    const { [PASSWORD_VARIABLE]: _, ...environment } = { ...variables, ...environmentOf(info) };
    out.result({ ...plain, environment }, [
      `${topology.name} is ready: ${variables.REDIS_URL?.replace(/:[^:@/]*@/, ':…@')}`,
      `For its connection variables: redis-topology-lab env ${shellWord(topology.name)}`,
    ]);
  } catch (error) {
    if (!(error instanceof NoWayIn)) throw error;
    // Other commands reach it through its engine.
    out.result(plain, [`${topology.name} is ready.`, ...failureLines(error, topology.name)]);
  }
}

/** `up` never changes an existing topology, but must not let an edit of its file go unnoticed. */
async function warnOfDifferences(
  { app, out }: Invocation,
  id: string,
  { file }: CommandRequest,
): Promise<void> {
  if (!file) return;
  const difference = await differsFromFile(app, id, file.fields);
  if (!difference) return;
  out.warn(difference);
  out.note(`To apply the file: redis-topology-lab apply ${shellWord(file.path)}`);
}

/** Removes topologies with their data, or stops them. All are checked before the first is changed. */
async function down(invocation: Invocation, names: readonly string[], keepData: boolean): Promise<void> {
  const { app, out, operation, options } = invocation;
  const proposals: Proposal<unknown>[] = [];
  const done: string[] = [];
  for (const name of new Set(names)) {
    const topology = await (keepData ? topologyFor(invocation, name) : resolveTopology(app, name));
    await assertSameFile(topology, name);
    proposals.push(
      keepData ? await proposeNodeAction(app, topology, 'stop', []) : proposeRemoval(app, topology),
    );
    done.push(topology.name);
  }
  if (options.dryRun) return showPlans(invocation, ...proposals);
  const loss = joinTexts(
    proposals.flatMap(({ remarks }) => remarks),
    '. ',
  );
  // Whoever removes a topology has agreed to lose what belongs to it.
  if (loss && keepData) refuseLoss(operation, [loss], text('Nothing was stopped.'));
  const said = done.map((name) =>
    keepData ? text('{0} was stopped.', name) : text('{0} was removed.', name),
  );
  for (const [i, proposal] of proposals.entries())
    await proposal.run(operation).catch(failAfter(() => said.slice(0, i)));
  out.result(keepData ? { stopped: done } : { removed: done }, said.map(say));
}

/** If a file was given, only the topology created from it will do: another one can have the same name. @throws Failure */
async function assertSameFile(topology: TopologySnapshot, wanted: string): Promise<void> {
  if (!isTopologyFile(wanted) || topology.file === (await loadTopologyFile(wanted)).mark) return;
  throw new Failure(text('There is no record that {0} was created from {1}', topology.name, wanted), {
    next: text('Nothing was changed. If you mean this topology, use its name instead of the file.'),
  });
}
