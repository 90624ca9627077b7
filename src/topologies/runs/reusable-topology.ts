import { createHash } from 'node:crypto';
import type { Application } from '../../core/application';
import { inspectImage } from '../../core/docker/images/images';
import { isFreeOnIpv6Loopback } from '../../core/docker/networks/ports';
import {
  readIdleMarkers,
  type TopologyIdleMarker,
  writeIdleMarker,
} from '../../core/docker/records/idle-markers';
import { LeaseTakenError } from '../../core/locks/lease';
import { errorMessage, Failure, requireDefined, requireTopologyExists } from '../../core/model/failure';
import { serverSupports } from '../../core/model/images/server-capabilities';
import type { OperationContext } from '../../core/model/operation-context';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { withFreePorts } from '../create/create';
import { reassignedPortFields } from '../create/wanted-ports';
import { interruptedDrillRemarks } from '../find-topologies';
import { createNodeHandles } from '../nodes/node-handle';
import { isExpectedError, wrapServerError } from '../nodes/server-errors';
import { awaitAllThenThrow } from '../nodes/wait';
import { ensureImage, readServerVersion } from '../servers/inspect-image';
import {
  assertAllNodesRunning,
  assertNodeUnused,
  changedSinceCreationFailure,
  configStateWithoutSecrets,
  flushTopology,
  type NodeConfigState,
  type RunningTopology,
  readNodeConfigState,
  resetServerStatistics,
  restoreNodeConfig,
} from '../temporary/reset-topology';
import { UNCANCELABLE_OPERATION } from './run-cleanup';
import {
  adoptTemporaryTopology,
  createTemporaryTopology,
  type LeasedTopology,
  type TemporaryTopology,
  type TemporaryTopologyRequest,
} from './temporary-topology';

/** An unused topology is removed by the first run after this time. */
export const MAX_REUSABLE_IDLE_MINUTES = 60;

export interface ReuseRequest extends Omit<TemporaryTopologyRequest, 'avoidedFirstPorts'> {
  /** Whether a topology with another name will do. */
  readonly acceptsAnyName: boolean;
  /** Receives the reason why a topology is not reused. */
  readonly onNotReused: (note: Text) => void;
}

/** A topology as a run receives it. */
interface TopologyBaseline extends RunningTopology {
  readonly nodeSetupStates: readonly NodeConfigState[];
}

const digestOf = (value: unknown): string => createHash('sha256').update(JSON.stringify(value)).digest('hex');

const setupDigest = ({ spec, nodeSetupStates: setups }: TopologyBaseline): string =>
  digestOf([Object.entries(spec).sort(), setups.map(configStateWithoutSecrets)]);

/**
 * Like {@link createTemporaryTopology}, but takes the topology of an earlier run with the same request if that is proven to be as
 * new. Its `remove` empties it and leaves it to the next run, or removes it if it cannot be made as new.
 * @throws Failure, Cancelled
 */
export async function reuseOrCreateTopology(
  app: Application,
  reuseRequest: ReuseRequest,
  operation: OperationContext,
): Promise<TemporaryTopology> {
  const {
    spec,
    portRequirements: ports,
    acceptsAnyName,
    leavesFirstHostPortFree = false,
    password,
    seed,
    onNotReused,
  } = reuseRequest;
  const engine = await app.monitor.connect();
  await ensureImage(engine, spec.image, operation);
  const [{ id: image }, idleMarkers] = await Promise.all([
    inspectImage(engine, spec.image, operation.signal),
    readIdleMarkers(engine),
  ]);
  const specFields = Object.entries({ ...spec, name: acceptsAnyName || spec.name }).sort();
  const engineIdentity = [engine.id, engine.respondingMachineNames, app.monitor.containerSettings()];
  const creationInputsHash = digestOf([
    app.version,
    image,
    specFields,
    ports,
    leavesFirstHostPortFree,
    password === undefined,
    seed === undefined,
    engineIdentity,
  ]);

  const withReuseOnRemove = (topology: LeasedTopology, baseline: TopologyBaseline): TemporaryTopology => ({
    ...topology,
    async remove(removalOperation) {
      const { name } = baseline.spec;
      try {
        if (!(await topology.isStillOwned())) return topology.release();
        removalOperation.reportStep(text('Emptying {0} for the next run', name));
        await resetToBaseline(app, topology.id, baseline, removalOperation.signal);
        const expiresAt = Date.now() + MAX_REUSABLE_IDLE_MINUTES * 60_000;
        const setupHash = setupDigest(baseline);
        await writeIdleMarker(engine, {
          topology: topology.id,
          name,
          imageId: image,
          requestHash: creationInputsHash,
          initialConfigHash: setupHash,
          expiresAt,
        });
      } catch (error) {
        await topology.remove(removalOperation);
        return onNotReused(whyNotReused(name, error));
      }
      await topology.release();
    },
  });

  // A program that has used a topology between runs would go on with its replacement at the same address.
  const avoidedFirstPorts: number[] = [];
  const lacksPorts = (one: Spec | undefined): boolean =>
    reassignedPortFields(spec, ports, one ?? spec).length > 0;
  const lacksPreferredPorts = ({ topology }: TopologyIdleMarker): boolean =>
    lacksPorts(app.monitor.store.get(topology)?.spec);
  const matchingIdleMarkers = idleMarkers
    .filter((one) => one.requestHash === creationInputsHash && one.expiresAt > Date.now())
    .sort((a, b) => Number(lacksPreferredPorts(a)) - Number(lacksPreferredPorts(b)));
  for (const idleMarker of matchingIdleMarkers) {
    // That topology was created while the preferred ports were taken, and they are free now.
    if (lacksPreferredPorts(idleMarker) && !lacksPorts(await withFreePorts(app, spec))) break;
    try {
      const { preparationResult, ...topology } = await adoptTemporaryTopology(
        app,
        idleMarker,
        operation,
        () =>
          verifyUnchangedAndEmpty(app, idleMarker, password, operation).finally(() => {
            const firstPort = app.monitor.store.get(idleMarker.topology)?.spec?.firstPort;
            if (firstPort !== undefined) avoidedFirstPorts.push(firstPort);
          }),
      );
      return withReuseOnRemove(topology, preparationResult);
    } catch (error) {
      if (!(error instanceof LeaseTakenError)) onNotReused(whyNotReused(idleMarker.name, error));
    }
  }

  const topology = await createTemporaryTopology(app, { ...reuseRequest, avoidedFirstPorts }, operation);
  try {
    // Older servers do not count subcommands, by which changes are noticed.
    if (
      seed ||
      !serverSupports(await readServerVersion(engine, spec.image, operation.signal), 'subcommandStats')
    ) {
      onNotReused(
        text('Topologies with initial data (“seed”), or with a version older than Redis 7, are not reused.'),
      );
      return topology;
    }
    const baseline = await readBaseline(app, topology.id);
    await resetServerStatistics(baseline.nodes);
    return withReuseOnRemove(topology, baseline);
  } catch (error) {
    await topology.remove(UNCANCELABLE_OPERATION);
    throw wrapServerError(text('{0} cannot be reused', spec.name), error);
  }
}

/** @throws the error, if it is a cancellation or a defect */
function whyNotReused(name: string, error: unknown): Text {
  if (!isExpectedError(error)) throw error;
  return text('{0}: {1}', text('{0} cannot be reused', name), errorMessage(error));
}

async function readRunningTopology(app: Application, id: string): Promise<RunningTopology> {
  await app.monitor.relistTopologies();
  const topology = requireTopologyExists(app.monitor.store.get(id));
  assertAllNodesRunning(topology);
  if (topology.state !== 'complete' || interruptedDrillRemarks(app, id).length > 0)
    throw changedSinceCreationFailure(topology.name, 'a node is missing, or a drill was interrupted');
  if (topology.partition) throw changedSinceCreationFailure(topology.name, 'it is partitioned');
  return {
    spec: requireTopologyExists(topology.spec),
    nodes: await createNodeHandles(app.monitor, topology),
  };
}

async function readBaseline(app: Application, id: string): Promise<TopologyBaseline> {
  const runningTopology = await readRunningTopology(app, id);
  return {
    ...runningTopology,
    nodeSetupStates: await awaitAllThenThrow(runningTopology.nodes.map(readNodeConfigState)),
  };
}

async function resetToBaseline(
  app: Application,
  id: string,
  baseline: TopologyBaseline,
  signal: AbortSignal,
): Promise<void> {
  const { spec, nodes } = await readRunningTopology(app, id);
  if (nodes.length !== baseline.nodes.length)
    throw changedSinceCreationFailure(spec.name, 'nodes were added or removed');
  await awaitAllThenThrow(
    nodes.map((node, i) => restoreNodeConfig(node, requireDefined(baseline.nodeSetupStates[i]))),
  );
  await flushTopology({ spec, nodes }, signal);
}

/** Anything may have happened to the topology since the last run emptied it. */
async function verifyUnchangedAndEmpty(
  app: Application,
  idleMarker: TopologyIdleMarker,
  password: string | undefined,
  operation: OperationContext,
): Promise<TopologyBaseline> {
  const { topology: id, name } = idleMarker;
  operation.reportStep(text('Checking {0}', name));
  const baseline = await readBaseline(app, id);
  if (setupDigest(baseline) !== idleMarker.initialConfigHash)
    throw changedSinceCreationFailure(name, 'it was changed or restarted');
  if (password !== undefined && password !== (await app.monitor.credentials.loginOf(id, 'app'))?.password)
    throw new Failure(text('{0} has a different password', name));
  const isLocal = (await app.monitor.connect()).isLocal;
  for (const { container } of isLocal ? (app.monitor.store.get(id)?.nodes ?? []) : []) {
    const port = container?.publishedHostIp === '127.0.0.1' ? container.publishedPort : undefined;
    if (port !== undefined && !(await isFreeOnIpv6Loopback(port)))
      throw changedSinceCreationFailure(name, `another program listens on [::1]:${port}`);
  }
  await awaitAllThenThrow(baseline.nodes.map((node) => assertNodeUnused(node, operation.signal)));
  await flushTopology(baseline, operation.signal);
  return baseline;
}
