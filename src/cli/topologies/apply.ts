import type { Command } from 'commander';
import { toPublicTopology } from '../../api/core/public-topology';
import { Failure } from '../../core/model/failure';
import { quoteShellArg } from '../../core/model/quoting';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { findCreatedTopology } from '../../core/monitor/known-topologies';
import { proposeApply } from '../../topologies/apply/apply';
import { CannotChangeInPlaceFailure } from '../../topologies/apply/apply-plan';
import {
  applyRequestForFields,
  applyRequestForFile,
  createdFromOtherFileWarning,
  toApplyResultJson,
  toDifferencesJson,
} from '../../topologies/apply/requested-changes';
import { MEMORY_LOSS_ADVICE } from '../../topologies/apply/settings';
import { type ApplyRequest, specOfClone, withChangedFields } from '../../topologies/apply/wanted-spec';
import { proposeClone } from '../../topologies/clone/propose-clone';
import {
  assertRequiredPortsFree,
  type PortRequirements,
  portRequirementsOf,
} from '../../topologies/create/wanted-ports';
import { currentSpecOf } from '../../topologies/export/current-spec';
import { queryTopology } from '../../topologies/find-topologies';
import { loadTopologyFile } from '../../topologies/topology-file/load-topology-file';
import { normalizeTopologyFields } from '../../topologies/topology-file/topology-fields';
import { isTopologyFile } from '../../topologies/topology-file/topology-file-name';
import { translateForCli } from '../core/advice';
import { programImpactLines } from '../core/client-report';
import { toPublicProgramResults } from '../core/drill-json';
import { openTopologyForCommand } from '../core/find-topology';
import { type CliInvocation, runCliCommand } from '../core/invocation';
import { ACCEPT_LOSS_OPTION, addCommandWithExample, DRY_RUN_OPTION, parseWholeNumber } from '../core/options';
import { renderForCli } from '../core/output';
import { confirmationLines, confirmationToJson, nothingChangedLine, printDryRunPlans } from '../core/plans';
import {
  adaptFieldsToShape,
  collectSetOption,
  defaultClientFields,
  type SpecOptions,
} from './arguments/spec-options';

interface ApplyOptions extends Pick<SpecOptions, 'image' | 'masters' | 'replicas' | 'sentinels' | 'set'> {
  readonly to?: string;
  readonly copyTo?: string;
}

/** A topology, and what it should become. */
interface TopologyChange {
  readonly topology: TopologySnapshot;
  readonly request: ApplyRequest;
  /** The hash of the URI of the topology file that requests the change. */
  readonly fileUriHash?: string;
}

export function addCommands(program: Command): void {
  addCommandWithExample(
    program,
    'apply shop.redis-topology.json --dry-run',
    'change the size, settings or version of a running topology',
  )
    .argument(
      '<topology>',
      'a *.redis-topology.json to match; or a name or id, to change only what options say',
    )
    .option('-i, --image <image>', 'Redis or Valkey image')
    .option('--masters <n>', 'masters of a cluster', parseWholeNumber)
    .option('--replicas <n>', 'replicas of each master', parseWholeNumber)
    .option('--sentinels <n>', 'sentinels', parseWholeNumber)
    .option(
      '--set <field=value>',
      'any other field of a topology file; null for its default; repeatable',
      collectSetOption,
    )
    .option('--to <topology>', 'apply the file to this topology, whichever file it was created from')
    .option(
      '--copy-to <name>',
      'leave the topology as it is, and create a changed one with a copy of its data',
    )
    .option(...ACCEPT_LOSS_OPTION)
    .option(...DRY_RUN_OPTION)
    .action((topologyArg: string, options: ApplyOptions, command: Command) =>
      runCliCommand(command, options.to ?? topologyArg, async (invocation) => {
        if (invocation.login && options.copyTo === undefined)
          throw new Failure(text('A password can only be given with --copy-to'));
        const readChange = isTopologyFile(topologyArg) ? readChangeFromFile : readChangeFromOptions;
        const change = await readChange({ ...invocation, login: undefined }, topologyArg, options);
        return options.copyTo === undefined
          ? applyInPlace(invocation, change)
          : applyToCopy(
              invocation,
              change,
              options.copyTo,
              portRequirementsOf(normalizeTopologyFields(options.set ?? {})),
            );
      }),
    );
}

const requestFromOptions = ({
  image,
  masters,
  replicas,
  sentinels,
  set,
  copyTo,
}: ApplyOptions): ApplyRequest =>
  applyRequestForFields(
    { ...normalizeTopologyFields({ image, masters, replicas, sentinels }), ...set },
    { forCopy: copyTo !== undefined },
  );

async function readChangeFromOptions(
  invocation: CliInvocation,
  name: string,
  options: ApplyOptions,
): Promise<TopologyChange> {
  if (options.to !== undefined) throw new Failure(text('--to needs a topology file'));
  const { fields } = requestFromOptions(options);
  const topology = await openTopologyForCommand(invocation, name);
  const { shape } = normalizeTopologyFields(fields);
  const clientFields = shape === topology.shape ? {} : defaultClientFields(shape, invocation.options.engine);
  return {
    topology,
    request: applyRequestForFields({ ...clientFields, ...fields }, { forCopy: options.copyTo !== undefined }),
  };
}

async function readChangeFromFile(
  invocation: CliInvocation,
  path: string,
  options: ApplyOptions,
): Promise<TopologyChange> {
  const { monitor } = invocation.app;
  const { spec, fields, uriHash } = await loadTopologyFile(path);
  const optionFields = requestFromOptions(options).fields;
  await monitor.relistTopologies();
  const id = options.to ?? findCreatedTopology(monitor, spec.name)?.id;
  if (id === undefined)
    throw new Failure(text('There is no topology {0} yet', spec.name), {
      next: text('To create it: {0}', `redis-topology-lab up ${quoteShellArg(path)}`),
    });
  const topology = await openTopologyForCommand(invocation, id);
  const otherFileMessage = options.to === undefined && createdFromOtherFileWarning(topology, uriHash);
  if (otherFileMessage)
    throw new Failure(otherFileMessage, {
      next: text('Nothing was changed. If you mean this topology, add --to {0}.', topology.name),
    });
  return {
    topology,
    fileUriHash: uriHash,
    request: applyRequestForFile(
      withChangedFields({ spec, fields }, adaptFieldsToShape(optionFields, optionFields.shape ?? spec.shape)),
    ),
  };
}

async function applyInPlace(invocation: CliInvocation, { topology, request }: TopologyChange): Promise<void> {
  const { app, out, operation, options } = invocation;
  const proposal = await proposeApply(app, topology, request, operation).catch((error: unknown) => {
    if (!(error instanceof CannotChangeInPlaceFailure)) throw error;
    throw new Failure(error.what, {
      next: text('Nothing was changed. For a new topology with a copy of the data, add --copy-to NAME.'),
    });
  });
  if (options.dryRun) {
    assertLossAccepted(operation, proposal.losses, proposal.lossAvoidanceAdvice ?? MEMORY_LOSS_ADVICE);
    const plans = proposal.hasChanges ? [confirmationToJson(proposal)] : [];
    return out.printResult(
      { dryRun: true, plans, differences: toDifferencesJson(proposal.differences) },
      proposal.hasChanges
        ? [...confirmationLines(proposal), nothingChangedLine(invocation)]
        : [proposal.title, ...proposal.remarks].map(renderForCli),
    );
  }
  const applyResult = await proposal.run(operation);
  const { programImpacts: programs } = applyResult;
  const result = toApplyResultJson(applyResult, translateForCli);
  out.printResult({ ...result, programs: toPublicProgramResults(programs, topology.shape) }, [
    result.summary,
    ...result.notes,
    ...(result.backup === undefined ? [] : [`The backup from before the change is "${result.backup}".`]),
    ...(programs.length > 0 ? programImpactLines(programs, topology.shape) : []),
  ]);
}

async function applyToCopy(
  invocation: CliInvocation,
  { topology, request, fileUriHash: mark }: TopologyChange,
  name: string,
  ports: PortRequirements,
): Promise<void> {
  const { app, out, operation, options, login } = invocation;
  const cloneSpec = specOfClone(currentSpecOf(topology), request);
  if (login && cloneSpec.auth === 'none')
    throw new Failure(text('A password was given, but “auth” is “none”'));
  await assertRequiredPortsFree(app, cloneSpec, ports);
  const proposal = await proposeClone(app, topology, {
    wantedSpec: cloneSpec,
    name,
    topologyFileId: mark,
    password: login?.password,
  });
  if (options.dryRun) return printDryRunPlans(invocation, proposal);
  const { id, keyCount: keys, summary, remarks } = await proposal.run(operation);
  const copiedTopology = await queryTopology(app, id);
  const notes = remarks.map(renderForCli);
  out.printResult(
    {
      copy: toPublicTopology(copiedTopology, copiedTopology.engineId),
      keys,
      summary: renderForCli(summary),
      notes,
    },
    [renderForCli(summary), ...notes, `For its connection variables: redis-topology-lab env ${name}`],
  );
}
