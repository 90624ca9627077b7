import type { Command } from 'commander';
import { plainTopology } from '../../api/core/plain-topology';
import { Failure } from '../../core/model/failure';
import { refuseLoss } from '../../core/model/operation-context';
import { shellWord } from '../../core/model/quoting';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { ofName } from '../../core/monitor/known-topologies';
import { proposeApply } from '../../topologies/apply/apply';
import { CannotChangeInPlace } from '../../topologies/apply/apply-plan';
import {
  changeRequest,
  fileRequest,
  fromOtherFile,
  plainApplied,
  plainDifferences,
} from '../../topologies/apply/requested-changes';
import { AVOID_MEMORY_LOSS } from '../../topologies/apply/settings';
import { type ApplyRequest, changedFields, specOfClone } from '../../topologies/apply/wanted-spec';
import { proposeClone } from '../../topologies/backup/propose-clone';
import { assertFreePorts, type PortNeeds, portNeeds } from '../../topologies/create/wanted-ports';
import { specToRepeat } from '../../topologies/export/current-spec';
import { queryTopology } from '../../topologies/find-topologies';
import { loadTopologyFile } from '../../topologies/topology-file/load-topology-file';
import { normalizeFields } from '../../topologies/topology-file/topology-fields';
import { isTopologyFile } from '../../topologies/topology-file/topology-file-name';
import { inCommands } from '../core/advice';
import { topologyFor } from '../core/find-topology';
import { type Invocation, perform } from '../core/invocation';
import { ACCEPT_LOSS, DRY_RUN, sampleCommand, whole } from '../core/options';
import { say } from '../core/output';
import { plainPlan, planLines, showPlans, unchanged } from '../core/plans';
import { plainPrograms, programLines } from '../drills/client-report';
import { field, forShape, type SpecOptions, usualClients } from './arguments/spec-options';

interface ApplyOptions extends Pick<SpecOptions, 'image' | 'masters' | 'replicas' | 'sentinels' | 'set'> {
  readonly to?: string;
  readonly copyTo?: string;
}

/** A topology, and what it should become. */
interface Change {
  readonly topology: TopologySnapshot;
  readonly request: ApplyRequest;
  /** Identifies the topology file that asks for it. */
  readonly mark?: string;
}

export function addCommands(program: Command): void {
  sampleCommand(
    program,
    'apply shop.redis-topology.json --dry-run',
    'change the size, settings or version of a running topology',
  )
    .argument(
      '<topology>',
      'a *.redis-topology.json to match; or a name or id, to change only what options say',
    )
    .option('-i, --image <image>', 'Redis or Valkey image')
    .option('--masters <n>', 'masters of a cluster', whole)
    .option('--replicas <n>', 'replicas of each master', whole)
    .option('--sentinels <n>', 'sentinels', whole)
    .option(
      '--set <field=value>',
      'any other field of a topology file; null for its default; repeatable',
      field,
    )
    .option('--to <topology>', 'apply the file to this topology, whichever file it was created from')
    .option(
      '--copy-to <name>',
      'leave the topology as it is, and create a changed one with a copy of its data',
    )
    .option(...ACCEPT_LOSS)
    .option(...DRY_RUN)
    .action((wanted: string, options: ApplyOptions, command: Command) =>
      perform(command, options.to ?? wanted, async (invocation) => {
        if (invocation.login && options.copyTo === undefined)
          throw new Failure(text('A password can only be given with --copy-to'));
        const read = isTopologyFile(wanted) ? changeByFile : changeByName;
        const change = await read({ ...invocation, login: undefined }, wanted, options);
        return options.copyTo === undefined
          ? apply(invocation, change)
          : copy(invocation, change, options.copyTo, portNeeds(normalizeFields(options.set ?? {})));
      }),
    );
}

const optionsRequest = ({ image, masters, replicas, sentinels, set, copyTo }: ApplyOptions): ApplyRequest =>
  changeRequest(
    { ...normalizeFields({ image, masters, replicas, sentinels }), ...set },
    { forCopy: copyTo !== undefined },
  );

async function changeByName(invocation: Invocation, name: string, options: ApplyOptions): Promise<Change> {
  if (options.to !== undefined) throw new Failure(text('--to needs a topology file'));
  const { fields } = optionsRequest(options);
  const topology = await topologyFor(invocation, name);
  const { shape } = normalizeFields(fields);
  const clients = shape === topology.shape ? {} : usualClients(shape, invocation.options.engine);
  return {
    topology,
    request: changeRequest({ ...clients, ...fields }, { forCopy: options.copyTo !== undefined }),
  };
}

async function changeByFile(invocation: Invocation, path: string, options: ApplyOptions): Promise<Change> {
  const { monitor } = invocation.app;
  const { spec, fields, mark } = await loadTopologyFile(path);
  const given = optionsRequest(options).fields;
  await monitor.relist();
  const id = options.to ?? ofName(monitor, spec.name)?.id;
  if (id === undefined)
    throw new Failure(text('There is no topology {0} yet', spec.name), {
      next: text('To create it: {0}', `redis-topology-lab up ${shellWord(path)}`),
    });
  const topology = await topologyFor(invocation, id);
  const doubt = options.to === undefined && fromOtherFile(topology, mark);
  if (doubt)
    throw new Failure(doubt, {
      next: text('Nothing was changed. If you mean this topology, add --to {0}.', topology.name),
    });
  return {
    topology,
    mark,
    request: fileRequest(changedFields({ spec, fields }, forShape(given, given.shape ?? spec.shape))),
  };
}

async function apply(invocation: Invocation, { topology, request }: Change): Promise<void> {
  const { app, out, operation, options } = invocation;
  const proposal = await proposeApply(app, topology, request, operation).catch((error: unknown) => {
    if (!(error instanceof CannotChangeInPlace)) throw error;
    throw new Failure(error.what, {
      next: text('Nothing was changed. For a new topology with a copy of the data, add --copy-to NAME.'),
    });
  });
  if (options.dryRun) {
    refuseLoss(operation, proposal.losses, proposal.avoidLosses ?? AVOID_MEMORY_LOSS);
    const plans = proposal.changes ? [plainPlan(proposal)] : [];
    return out.result(
      { dryRun: true, plans, differences: plainDifferences(proposal.differences) },
      proposal.changes
        ? [...planLines(proposal), unchanged(invocation)]
        : [proposal.title, ...proposal.remarks].map(say),
    );
  }
  const applied = await proposal.run(operation);
  const { programs } = applied;
  const plain = plainApplied(applied, inCommands);
  out.result({ ...plain, programs: plainPrograms(programs, topology.shape) }, [
    plain.summary,
    ...plain.notes,
    ...(plain.backup === undefined ? [] : [`The backup from before the change is "${plain.backup}".`]),
    ...(programs.length > 0 ? programLines(programs, topology.shape) : []),
  ]);
}

async function copy(
  invocation: Invocation,
  { topology, request, mark }: Change,
  name: string,
  ports: PortNeeds,
): Promise<void> {
  const { app, out, operation, options, login } = invocation;
  const wanted = specOfClone(specToRepeat(topology), request);
  if (login && wanted.auth === 'none') throw new Failure(text('A password was given, but “auth” is “none”'));
  await assertFreePorts(app, wanted, ports);
  const proposal = await proposeClone(app, topology, { wanted, name, mark, password: login?.password });
  if (options.dryRun) return showPlans(invocation, proposal);
  const { id, keys, summary, remarks } = await proposal.run(operation);
  const created = await queryTopology(app, id);
  const notes = remarks.map(say);
  out.result({ copy: plainTopology(created, created.engine), keys, summary: say(summary), notes }, [
    say(summary),
    ...notes,
    `For its connection variables: redis-topology-lab env ${name}`,
  ]);
}
