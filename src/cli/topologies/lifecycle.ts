import { type Command, Option } from 'commander';
import { toPublicTopology } from '../../api/core/public-topology';
import { BUILT_IN_ENGINE_SETTING } from '../../core/docker/endpoint';
import {
  clientEnvironmentOf,
  NAT_MAP_VARIABLE,
  PASSWORD_VARIABLE,
} from '../../core/model/client-environment';
import { allAddressMappings } from '../../core/model/connection-info';
import { Failure, rethrowWithChanges } from '../../core/model/failure';
import { quoteShellArg } from '../../core/model/quoting';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../core/model/text';
import { findCreatedTopology } from '../../core/monitor/known-topologies';
import { canReachContainerAddresses } from '../../core/monitor/reachability';
import { describeFileDifferences } from '../../topologies/apply/requested-changes';
import {
  NotConnectableFailure,
  prepareProgramConnectionSettings,
} from '../../topologies/connection-code/program-access';
import { waitForPublishedPorts } from '../../topologies/create/published-ports';
import { findSearchModuleWarning } from '../../topologies/create/search-warning';
import { readTopology } from '../../topologies/find-topologies';
import { proposeNodeAction } from '../../topologies/node-actions/propose-node-action';
import type { Proposal } from '../../topologies/proposal';
import { loadTopologyFile } from '../../topologies/topology-file/load-topology-file';
import { isTopologyFile } from '../../topologies/topology-file/topology-file-name';
import { creationWarnings, proposeTopologyRemoval } from '../../topologies/up/propose-creation';
import { proposeBringUp } from '../../topologies/up/propose-up';
import { failureLines } from '../core/advice';
import { caCertificateFolder, removeLocalBuiltInEngine } from '../core/application';
import { assertTopologyArgIsNotUrl, openTopologyForCommand, resolveTopology } from '../core/find-topology';
import { type CliInvocation, runCliCommand } from '../core/invocation';
import { addCommandWithExample, DRY_RUN_OPTION, exampleHelpText, exampleSentence } from '../core/options';
import { renderForCli } from '../core/output';
import { printDryRunPlans } from '../core/plans';
import {
  buildUpRequest,
  type CliUpRequest,
  type SpecOptions,
  withSpecOptions,
} from './arguments/spec-options';

export function addCommands(program: Command): void {
  withSpecOptions(program.command('up'))
    .description('create a topology, or start its stopped nodes, and wait until it is ready')
    .argument(
      '[topology]',
      'its name, or a *.redis-topology.json, which options change; by default named like its shape',
    )
    .option(...DRY_RUN_OPTION)
    .addHelpText('after', exampleHelpText('up shop --shape cluster --image valkey/valkey:9'))
    .action((nameOrFile: string | undefined, options: SpecOptions, command: Command) => {
      const source =
        nameOrFile !== undefined && isTopologyFile(nameOrFile)
          ? { file: nameOrFile }
          : { name: nameOrFile ?? options.shape ?? 'replication' };
      const handleInvocation = async (invocation: CliInvocation): Promise<void> => {
        assertTopologyArgIsNotUrl(nameOrFile);
        await runUpCommand(invocation, await buildUpRequest(command, invocation, source));
      };
      return runCliCommand(command, nameOrFile, handleInvocation, { discoversTopologies: false });
    });

  addCommandWithExample(program, 'down shop', 'remove topologies with their data')
    .argument('<topology...>', 'names, ids, or files')
    .option('--keep-data', 'only stop them')
    .option('--accept-loss', 'with --keep-data: stop them even if data is lost that is only in memory')
    .addOption(new Option('--yes', 'the same as --accept-loss').implies({ acceptLoss: true }))
    .option(...DRY_RUN_OPTION)
    .action((names: string[], { keepData }: { keepData?: true }, command: Command) =>
      runCliCommand(command, names[0], (invocation) => runDownCommand(invocation, names, keepData === true)),
    );

  program
    .command('remove-engine')
    .description('stop the built-in engine, and delete all its topologies, their data, backups and images')
    .addHelpText('after', exampleHelpText('remove-engine --yes'))
    .showHelpAfterError(exampleSentence('remove-engine --yes'))
    .requiredOption('--yes', 'really do it')
    .action((_, command: Command) =>
      runCliCommand(command, undefined, async ({ out }) => {
        await removeLocalBuiltInEngine();
        out.printResult({ removed: BUILT_IN_ENGINE_SETTING }, 'The built-in engine was removed.');
      }),
    );
}

async function runUpCommand(invocation: CliInvocation, request: CliUpRequest): Promise<void> {
  const { app, out, operation, options } = invocation;
  const seed = request.seed && {
    ...request.seed,
    onLoaded: (summary: Text) => out.printNote(renderForCli(summary)),
  };
  const proposal = await proposeBringUp(app, { ...request, seed }, (note) => out.warn(note));
  const existingTopology = findCreatedTopology(app.monitor, request.spec.name);
  if (options.dryRun) {
    if (existingTopology?.state === 'complete')
      await warnIfFileDiffers(invocation, existingTopology.id, request);
    return printDryRunPlans(invocation, proposal);
  }
  const topology = await readTopology(app, await proposal.run(operation));
  if (existingTopology) await warnIfFileDiffers(invocation, topology.id, request);
  const warning = existingTopology
    ? undefined
    : await findSearchModuleWarning(app.monitor, topology, operation.signal);
  if (warning) out.warn(warning);
  for (const creationWarning of creationWarnings(
    topology,
    request.spec,
    existingTopology ? {} : request.ports,
  ))
    out.warn(creationWarning);
  const topologyJson = toPublicTopology(topology, topology.engineId);
  try {
    const { info, variables } = await prepareProgramConnectionSettings(
      app.monitor,
      topology.id,
      caCertificateFolder(),
    );
    await waitForPublishedPorts({ monitor: app.monitor, operation }, topology.id);
    if (allAddressMappings(info).length > 0 && !(await canReachContainerAddresses(app.monitor, topology.id)))
      out.warn(
        text(
          'The servers announce addresses that cannot be reached from here. Give your client the address map in the variable {0}, or create the topology with --clients host.',
          NAT_MAP_VARIABLE,
        ),
      );
    // CI jobs log this output, so the password is left out. The “env” command prints it.
    const { [PASSWORD_VARIABLE]: _, ...environment } = { ...variables, ...clientEnvironmentOf(info) };
    out.printResult({ ...topologyJson, environment }, [
      `${topology.name} is ready: ${variables.REDIS_URL?.replace(/:[^:@/]*@/, ':…@')}`,
      `For its connection variables: redis-topology-lab env ${quoteShellArg(topology.name)}`,
    ]);
  } catch (error) {
    if (!(error instanceof NotConnectableFailure)) throw error;
    // Other commands can still reach the topology through its engine.
    out.printResult(topologyJson, [`${topology.name} is ready.`, ...failureLines(error, topology.name)]);
  }
}

/** `up` never changes an existing topology, but must not let an edit of its file go unnoticed. */
async function warnIfFileDiffers(
  { app, out }: CliInvocation,
  id: string,
  { file }: CliUpRequest,
): Promise<void> {
  if (!file) return;
  const difference = await describeFileDifferences(app, id, file.fields);
  if (!difference) return;
  out.warn(difference);
  out.printNote(`To apply the file: redis-topology-lab apply ${quoteShellArg(file.path)}`);
}

/** Removes topologies with their data, or stops them. All are checked before the first is changed. */
async function runDownCommand(
  invocation: CliInvocation,
  names: readonly string[],
  keepData: boolean,
): Promise<void> {
  const { app, out, operation, options } = invocation;
  const proposals: Proposal<unknown>[] = [];
  const topologyNames: string[] = [];
  for (const name of new Set(names)) {
    const topology = await (keepData ? openTopologyForCommand(invocation, name) : resolveTopology(app, name));
    await assertCreatedFromFile(topology, name);
    proposals.push(
      keepData ? await proposeNodeAction(app, topology, 'stop', []) : proposeTopologyRemoval(app, topology),
    );
    topologyNames.push(topology.name);
  }
  if (options.dryRun) return printDryRunPlans(invocation, ...proposals);
  const loss = joinTexts(
    proposals.flatMap(({ remarks }) => remarks),
    '. ',
  );
  // Whoever removes a topology has agreed to lose what belongs to it.
  if (loss && keepData) assertLossAccepted(operation, [loss], text('Nothing was stopped.'));
  const messages = topologyNames.map((name) =>
    keepData ? text('{0} was stopped.', name) : text('{0} was removed.', name),
  );
  for (const [i, proposal] of proposals.entries())
    await proposal.run(operation).catch(rethrowWithChanges(() => messages.slice(0, i)));
  out.printResult(
    keepData ? { stopped: topologyNames } : { removed: topologyNames },
    messages.map(renderForCli),
  );
}

/** If a file was given, only the topology created from it will do: another one can have the same name. @throws Failure */
async function assertCreatedFromFile(topology: TopologySnapshot, nameOrFile: string): Promise<void> {
  if (!isTopologyFile(nameOrFile) || topology.topologyFileId === (await loadTopologyFile(nameOrFile)).uriHash)
    return;
  throw new Failure(text('There is no record that {0} was created from {1}', topology.name, nameOrFile), {
    next: text('Nothing was changed. If you mean this topology, use its name instead of the file.'),
  });
}
