import { type Command, Option } from 'commander';
import { NAT_MAP_VARIABLE } from '../../core/model/client-environment';
import { Failure, requireTopologyExists, throwIfCancelled } from '../../core/model/failure';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { FAULT_NAMES, PREFERRED_FAULT_NAMES } from '../../drills/faults/fault-names';
import { programLabelOf } from '../../drills/programs/child-program';
import type { ForwardedConnectionSettings } from '../../drills/programs/forward-nodes';
import type { ListeningEndpoint } from '../../drills/programs/master-endpoint';
import { OLD_CONNECTIONS_MODES, type OldConnectionsMode } from '../../drills/programs/old-connections';
import { createSeedLoader } from '../../topologies/backup/seed';
import { assertNewTopologiesReachable } from '../../topologies/connection-code/program-access';
import type { PortRequirements } from '../../topologies/create/wanted-ports';
import { MAX_REUSABLE_IDLE_MINUTES, reuseOrCreateTopology } from '../../topologies/runs/reusable-topology';
import { createTemporaryTopology } from '../../topologies/runs/temporary-topology';
import {
  creationWarnings,
  proposeTopologyCreation,
  swarmWarnings,
} from '../../topologies/up/propose-creation';
import { failureMessageForApiCallers } from '../core/advice';
import { EXIT_FAILED, EXIT_OK } from '../core/exit-codes';
import { openForWriting } from '../core/files';
import { groupOptionsInHelp } from '../core/help';
import { type CliInvocation, runCliCommand } from '../core/invocation';
import { DRY_RUN_OPTION, exampleHelpText, withVisibleAndHiddenChoices } from '../core/options';
import { renderForCli } from '../core/output';
import { printDryRunPlans } from '../core/plans';
import { loadAcceptedFindings } from '../diagnosis/accepted-findings';
import type { RunDrillOptions } from '../drills/run-drill';
import { PLANNED_FAILOVER_DRILL, withDrillVerdictOptions } from '../drills/verdict-options';
import { withHttpRequestOptions } from '../topologies/arguments/request-options';
import {
  buildUpRequest,
  type CliUpRequest,
  randomTopologyName,
  type SpecOptions,
  topologyFieldsFromOptions,
  withSpecOptions,
} from '../topologies/arguments/spec-options';
import { runProgramInForeground } from '../user-program/run-program';
import { SPRING_OPTION, withSpringVariables } from '../user-program/spring-variables';

interface RunOptions extends SpecOptions, RunDrillOptions {
  /** The name of the fault to inject. */
  readonly drill?: string;
  readonly checkCluster?: true;
  readonly strict?: true;
  readonly endpoint?: true;
  readonly endpointHost?: string;
  readonly oldConnections?: OldConnectionsMode;
  /** The file with accepted findings. */
  readonly accept?: string;
  readonly file?: string;
  readonly reuse?: true;
  readonly programOutput?: string;
  readonly keepOnFailure?: true;
}

const importDrillObservers = (): Promise<typeof import('../drills/observers')> =>
  import('../drills/observers');

/** Each of these options has no effect unless one of the options in its list is also given. */
const OPTION_PREREQUISITES: Readonly<Record<string, readonly (keyof RunOptions)[]>> = {
  maxProgramOutage: ['drill'],
  hold: ['drill'],
  slowJobs: ['drill'],
  maxOutage: ['drill'],
  maxLost: ['drill'],
  junit: ['drill', 'checkCluster'],
  markdown: ['drill', 'checkCluster'],
  accept: ['checkCluster'],
  strict: ['checkCluster'],
  request: ['drill'],
  requestHeader: ['request'],
  requestRate: ['request'],
  requestStatus: ['request'],
  endpointHost: ['endpoint'],
  oldConnections: ['endpoint'],
};

function checkOptionCombination(command: Command, options: RunOptions): void {
  const findOption = (name: string): Option | undefined =>
    command.options.find((option) => option.attributeName() === name);
  for (const [name, prerequisites] of Object.entries(OPTION_PREREQUISITES)) {
    if (!(name in options) || prerequisites.some((other) => other in options)) continue;
    const prerequisiteFlags = prerequisites.map((other) => `'${findOption(other)?.flags}'`).join(' or ');
    command.error(`error: option '${findOption(name)?.long}' needs ${prerequisiteFlags}`);
  }
  if (options.drill !== PLANNED_FAILOVER_DRILL) return;
  if (!options.endpoint) command.error("error: '--drill failover' needs '--endpoint'");
  if (options.maxOutage !== undefined || options.maxLost !== undefined)
    command.error("error: '--drill failover' has no test clients; use '--max-program-outage'");
}

/** A single server is enough for a check, unless more was asked for. @throws Failure */
function specForClusterCheck({ spec, requestedFields: asked = {}, file }: CliUpRequest): Spec {
  if (spec.shape === 'cluster')
    throw new Failure(
      text(
        '--check-cluster records commands on a server that is not in a cluster, so it cannot be used with the shape “cluster”',
      ),
      {
        next: text(
          'To check your program, leave out the shape. To run your program on a cluster, leave out --check-cluster.',
        ),
      },
    );
  return spec.shape === 'replication' && !file && !('replicas' in asked) ? { ...spec, replicas: 0 } : spec;
}

/** Sentinels play the provider behind an endpoint, unless a single server or another shape was asked for. */
function defaultToSentinelShape(command: Command, options: RunOptions): void {
  const { shape, replicas } = topologyFieldsFromOptions(options);
  if (shape === undefined && options.file === undefined && replicas !== 0)
    command.setOptionValue('shape', 'sentinel');
}

/** With an endpoint, --port is the endpoint's port, and says nothing about the nodes. */
function portsOfNodes({ ports }: CliUpRequest, { endpoint, port, set }: RunOptions): PortRequirements {
  const { firstPort: _, ...otherPorts } = ports;
  return endpoint && port !== undefined && set?.firstPort === undefined ? otherPorts : ports;
}

/** A dry run shows the ports of the spec, and does not know which are free. */
function portRemarks({ firstPort, firstSentinelPort }: PortRequirements): Text[] {
  return [
    ...(firstPort ? [] : [text('In place of the ports that you did not name, each run gets free ones.')]),
    ...(firstPort === 'preferred' || firstSentinelPort === 'preferred'
      ? [text('If the ports in the file are taken, the run gets free ones.')]
      : []),
  ];
}

export function addCommands(program: Command): void {
  const runCommand = withSpecOptions(program.command('run'))
    .description('run a program with a topology of its own, which is removed afterwards')
    .argument('<program...>', 'the program and its arguments, after --')
    .option(
      '--file <file>',
      'create the topology from a *.redis-topology.json; other options change what it says',
    )
    .option(...SPRING_OPTION)
    .option('--program-output <file>', 'write the program’s output and errors to this file')
    .option(
      '--keep-on-failure',
      'keep the topology, with its data and logs, if the program fails or times out',
    )
    .option(
      '--reuse',
      `empty the topology and keep it for the next run with the same options; any run removes one that was unused for ${MAX_REUSABLE_IDLE_MINUTES} minutes`,
    )
    .addOption(
      withVisibleAndHiddenChoices(
        new Option(
          '--drill <fault>',
          'once the program works, break its master in this way; then stop it, and fail unless it has survived',
        ),
        [...PREFERRED_FAULT_NAMES, PLANNED_FAILOVER_DRILL],
        FAULT_NAMES,
      ),
    );
  withHttpRequestOptions(runCommand)
    .addOption(
      new Option(
        '--endpoint',
        'give the program one address that follows the master, as a managed service does; --port is then its port, and the default shape is sentinel',
      ).conflicts('checkCluster'),
    )
    .option(
      '--endpoint-host <address>',
      'where the endpoint listens; 0.0.0.0 for a program in a container (default: 127.0.0.1)',
    )
    .addOption(
      new Option(
        '--old-connections <mode>',
        'what the endpoint does with connections to a master that was replaced (default: keep; close with --drill failover)',
      ).choices(OLD_CONNECTIONS_MODES),
    )
    .addOption(
      new Option(
        '--check-cluster',
        'record what the program sends to a single server, and fail if a cluster would refuse it or answer differently',
      ).conflicts('drill'),
    )
    .option('--accept <file>', 'a JSON list of the findings of --check-cluster that do not count')
    .option(
      '--strict',
      'let --check-cluster also fail on what depends on your client, or if it is incomplete',
    );
  withDrillVerdictOptions(runCommand)
    .option(...DRY_RUN_OPTION)
    .addHelpText(
      'after',
      `
The program finds the topology through REDIS_URL, REDIS_HOST, REDIS_PORT, and REDIS_SENTINELS and
REDIS_SENTINEL_MASTER or REDIS_CLUSTER_NODES. Its exit code becomes that of this command; with --drill, the verdict does.
${exampleHelpText('run --shape sentinel --image redis:8.8 -- npm test')}
  $ redis-topology-lab run --check-cluster --port 6379 -- npm test
  $ redis-topology-lab run --shape sentinel --drill freeze --max-program-outage 15s -- node server.js
  $ redis-topology-lab run --endpoint --drill freeze --request http://localhost:3000/ -- node server.js`,
    )
    .action((commandLine: string[], options: RunOptions, command: Command) => {
      checkOptionCombination(command, options);
      if (options.endpoint) defaultToSentinelShape(command, options);
      const handleInvocation = async (invocation: CliInvocation): Promise<unknown> => {
        const { file } = options;
        const name = randomTopologyName(options.reuse ? 'reuse' : 'run');
        const request = await buildUpRequest(command, invocation, file === undefined ? { name } : { file });
        const baseSpec = options.checkCluster ? specForClusterCheck(request) : request.spec;
        // Parallel jobs share a file, and so cannot have its name.
        const spec = request.requestedFields?.name === undefined ? { ...baseSpec, name } : baseSpec;
        const ports = portsOfNodes(request, options);
        if (options.endpoint) {
          const { assertValidEndpointOptions } = await importDrillObservers();
          assertValidEndpointOptions(spec.shape, { host: options.endpointHost, port: options.port });
        }
        const acceptedFindings = await loadAcceptedFindings(options.accept);
        if (!invocation.options.dryRun) {
          const outputFile =
            options.programOutput === undefined ? undefined : await openForWriting(options.programOutput);
          return runWithTopology(
            invocation,
            { ...request, spec, ports },
            commandLine,
            { ...options, outputFd: outputFile?.fd },
            acceptedFindings,
          ).finally(() => outputFile?.close());
        }
        await createSeedLoader(invocation.app, request.seed);
        const plan = await proposeTopologyCreation(invocation.app, spec, request.password, request.seed);
        return printDryRunPlans(invocation, { ...plan, remarks: [...plan.remarks, ...portRemarks(ports)] });
      };
      return runCliCommand(command, undefined, handleInvocation, {
        discoversTopologies: false,
        onInterrupt: 'wait',
      });
    });
  groupOptionsInHelp(runCommand, {
    'The topology:':
      'shape image masters replicas sentinels master-name clients port auth password tls seed set file',
    'Running the program:': 'spring program-output reuse keep-on-failure dry-run',
    'A failure drill:': 'drill hold slow-jobs max-program-outage max-outage max-lost',
    'Requests to a web server during the drill:': 'request request-header request-rate request-status',
    'One address, as with a managed service:': 'endpoint endpoint-host old-connections',
    'Checking a program for Cluster:': 'check-cluster accept strict',
    'Reports of a drill or a check:': 'junit markdown',
  });
}

/** @returns the program's exit code, or that of the verdict @throws Failure, Cancelled */
async function runWithTopology(
  invocation: CliInvocation,
  { spec, ports, password, seed }: CliUpRequest,
  commandLine: readonly string[],
  options: RunOptions,
  acceptedFindings: readonly string[],
): Promise<number> {
  const { app, out, operation, timeoutSignal } = invocation;
  const { keepOnFailure, drill } = options;
  const requiredPort = ports.firstPort === 'required' ? spec.firstPort : undefined;
  const [program = '', ...args] = commandLine;
  await assertNewTopologiesReachable(app.monitor);
  for (const warning of await swarmWarnings(app, spec)) out.warn(warning);
  const onNote = (note: Text): void => out.printNote(renderForCli(note));
  // A server that is meant to be used after the run needs its port itself.
  const mayOutliveRun = keepOnFailure === true || (options.reuse === true && Boolean(options.set?.name));
  let freesFirstPort = false;
  if (options.checkCluster && !mayOutliveRun) {
    const { canForwarderTakeMasterPort } = await importDrillObservers();
    freesFirstPort = await canForwarderTakeMasterPort(app, spec);
  }
  const request = {
    spec,
    password,
    portRequirements: ports,
    leavesFirstHostPortFree: freesFirstPort,
    seed: seed && { ...seed, onLoaded: onNote },
  };
  if (drill !== undefined) out.beginPhase(text('Preparing the topology'));
  const topology = options.reuse
    ? await reuseOrCreateTopology(
        app,
        { ...request, acceptsAnyName: !options.set?.name, onNotReused: onNote },
        operation,
      )
    : await createTemporaryTopology(app, request, operation);
  let exitCode = 0;
  let openedEndpoint: ListeningEndpoint | undefined;
  let forwardedNodes: ForwardedConnectionSettings | undefined;
  try {
    throwIfCancelled(operation.signal);
    out.clearProgress();
    if (topology.warning) out.warn(topology.warning);
    for (const creationWarning of creationWarnings(
      requireTopologyExists(app.monitor.store.get(topology.id)),
      spec,
      ports,
    ))
      out.warn(creationWarning);
    if (options.endpoint) {
      const { openMasterEndpoint } = await importDrillObservers();
      const endpointOptions = {
        host: options.endpointHost,
        port: options.port,
        program: programLabelOf(commandLine),
      };
      openedEndpoint = await openMasterEndpoint(app, topology, endpointOptions, operation);
      openedEndpoint.endpoint.oldConnectionsMode =
        options.oldConnections ?? (drill === PLANNED_FAILOVER_DRILL ? 'close' : 'keep');
      if (openedEndpoint.warning) out.warn(openedEndpoint.warning);
    } else if (drill !== undefined && requiredPort === undefined) {
      // With --port, the variables have to name that port, and the nodes hold it.
      const { openNodeForwarders, isPublishedOnlyOnLoopback } = await importDrillObservers();
      if (isPublishedOnlyOnLoopback(app, topology.id))
        forwardedNodes = await openNodeForwarders(app, topology, programLabelOf(commandLine), operation);
    }
    if (topology.needsAddressMap && !openedEndpoint && !forwardedNodes)
      out.printNote(
        `The servers announce addresses that do not work here. ${NAT_MAP_VARIABLE} maps them: pass it to ioredis as natMap, or to node-redis as nodeAddressMap.`,
      );
    if (options.checkCluster) {
      const { runWithClusterCheck } = await importDrillObservers();
      exitCode = await runWithClusterCheck(invocation, topology, {
        ...options,
        port: requiredPort,
        spec,
        programArgs: commandLine,
        acceptedFindings,
      });
    } else if (drill === undefined)
      exitCode = await runProgramInForeground(
        program,
        args,
        withSpringVariables(openedEndpoint?.envVariables ?? topology.connectionSettings.variables, options),
        timeoutSignal,
        options.outputFd,
      );
    else {
      const { runWithDrill } = await importDrillObservers();
      // A program that ends before the drill has failed too.
      exitCode = EXIT_FAILED;
      if (
        await runWithDrill(
          invocation,
          topology,
          commandLine,
          drill,
          options,
          openedEndpoint ?? forwardedNodes,
        )
      )
        exitCode = EXIT_OK;
    }
    return exitCode;
  } finally {
    await openedEndpoint?.endpoint.close();
    await forwardedNodes?.forwarders.close();
    // A program that was interrupted has not failed.
    const hasFailed = timeoutSignal?.aborted || (exitCode !== 0 && !operation.signal.aborted);
    if (keepOnFailure && hasFailed) {
      await topology.makePermanent();
      out.printNote(`${topology.name} was kept.`);
      out.printNote(`For its logs: redis-topology-lab logs ${topology.name}`);
      out.printNote(`To remove it and delete its data: redis-topology-lab down ${topology.name}`);
    } else {
      // A failure to remove the topology says nothing about the program, so the program's exit code stands.
      await topology.remove({ ...operation, signal: NEVER_ABORTED }).catch((error: unknown) => {
        if (!(error instanceof Failure)) throw error;
        out.warn(text('{0}', failureMessageForApiCallers(error)));
        out.printNote(`The next run tries again to remove the rest of ${topology.name}.`);
      });
    }
  }
}
