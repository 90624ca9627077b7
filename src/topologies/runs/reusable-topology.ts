import { createHash } from 'node:crypto';
import type { Application } from '../../core/application';
import { inspectImage } from '../../core/docker/images/images';
import { isFreeOnIpv6Loopback } from '../../core/docker/networks/ports';
import { type ReuseOffer, readReuseOffers, writeReuseOffer } from '../../core/docker/records/reuse-offers';
import { LeaseTaken } from '../../core/locks/lease';
import { errorMessage, Failure, requireExisting } from '../../core/model/failure';
import { supports } from '../../core/model/images/server-capabilities';
import type { OperationContext } from '../../core/model/operation-context';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { withFreePorts } from '../create/create';
import { movedPortFields } from '../create/wanted-ports';
import { interruptedDrillRemarks } from '../find-topologies';
import { nodeHandles } from '../nodes/node-handle';
import { isExpectedError, wrapServerError } from '../nodes/server-errors';
import { settleAll } from '../nodes/wait';
import { ensureImage, readServerVersion } from '../servers/inspect-image';
import {
  assertAllNodesRunning,
  assertUnused,
  changedSinceCreationFailure,
  emptyTopology,
  type NodeSetup,
  type RunningTopology,
  readNodeSetup,
  resetStatistics,
  restoreSetup,
  setupWithoutSecrets,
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
export const MAX_UNUSED_MINUTES = 60;

export interface ReuseRequest extends Omit<TemporaryTopologyRequest, 'avoidedFirstPorts'> {
  /** Whether a topology with another name will do. */
  readonly anyName: boolean;
  /** Receives the reason why a topology is not reused. */
  readonly onNote: (note: Text) => void;
}

/** A topology as a run receives it. */
interface Baseline extends RunningTopology {
  readonly setups: readonly NodeSetup[];
}

const digestOf = (value: unknown): string => createHash('sha256').update(JSON.stringify(value)).digest('hex');

const setupDigest = ({ spec, setups }: Baseline): string =>
  digestOf([Object.entries(spec).sort(), setups.map(setupWithoutSecrets)]);

/**
 * Like {@link createTemporaryTopology}, but takes the topology of an earlier run with the same request if that is proven to be as
 * new. Its `remove` empties it and leaves it to the next run, or removes it if it cannot be made as new.
 * @throws Failure, Cancelled
 */
export async function reuseOrCreate(
  app: Application,
  reuseRequest: ReuseRequest,
  operation: OperationContext,
): Promise<TemporaryTopology> {
  const { spec, ports, anyName, freesFirstPort = false, password, seed, onNote } = reuseRequest;
  const engine = await app.monitor.connect();
  await ensureImage(engine, spec.image, operation);
  const [{ id: image }, offers] = await Promise.all([
    inspectImage(engine, spec.image, operation.signal),
    readReuseOffers(engine),
  ]);
  const fields = Object.entries({ ...spec, name: anyName || spec.name }).sort();
  const engineIdentity = [engine.id, engine.machines, app.monitor.containerSettings()];
  const requestDigest = digestOf([
    app.version,
    image,
    fields,
    ports,
    freesFirstPort,
    password === undefined,
    seed === undefined,
    engineIdentity,
  ]);

  const withReuseOnRemove = (topology: LeasedTopology, baseline: Baseline): TemporaryTopology => ({
    ...topology,
    async remove(removalOperation) {
      const { name } = baseline.spec;
      try {
        if (!(await topology.isStillOwned())) return topology.release();
        removalOperation.step(text('Emptying {0} for the next run', name));
        await resetToBaseline(app, topology.id, baseline, removalOperation.signal);
        const expiresAt = Date.now() + MAX_UNUSED_MINUTES * 60_000;
        const setup = setupDigest(baseline);
        await writeReuseOffer(engine, {
          topology: topology.id,
          name,
          image,
          request: requestDigest,
          setup,
          until: expiresAt,
        });
      } catch (error) {
        await topology.remove(removalOperation);
        return onNote(whyNotReused(name, error));
      }
      await topology.release();
    },
  });

  // A program that has used a topology between runs would go on with its replacement at the same address.
  const avoided: number[] = [];
  const lacksPorts = (one: Spec | undefined): boolean => movedPortFields(spec, ports, one ?? spec).length > 0;
  const lacksPreferredPorts = ({ topology }: ReuseOffer): boolean =>
    lacksPorts(app.monitor.store.get(topology)?.spec);
  const matchingOffers = offers
    .filter((one) => one.request === requestDigest && one.until > Date.now())
    .sort((a, b) => Number(lacksPreferredPorts(a)) - Number(lacksPreferredPorts(b)));
  for (const offer of matchingOffers) {
    // That topology was created while the preferred ports were taken, and they are free now.
    if (lacksPreferredPorts(offer) && !lacksPorts(await withFreePorts(app, spec))) break;
    try {
      const { prepared, ...topology } = await adoptTemporaryTopology(app, offer, operation, () =>
        verifyAsNew(app, offer, password, operation).finally(() => {
          const firstPort = app.monitor.store.get(offer.topology)?.spec?.firstPort;
          if (firstPort !== undefined) avoided.push(firstPort);
        }),
      );
      return withReuseOnRemove(topology, prepared);
    } catch (error) {
      if (!(error instanceof LeaseTaken)) onNote(whyNotReused(offer.name, error));
    }
  }

  const topology = await createTemporaryTopology(
    app,
    { ...reuseRequest, avoidedFirstPorts: avoided },
    operation,
  );
  try {
    // Older servers do not count subcommands, by which changes are noticed.
    if (seed || !supports(await readServerVersion(engine, spec.image, operation.signal), 'subcommandStats')) {
      onNote(
        text('Topologies with initial data (“seed”), or with a version older than Redis 7, are not reused.'),
      );
      return topology;
    }
    const baseline = await readBaseline(app, topology.id);
    await resetStatistics(baseline.nodes);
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
  await app.monitor.relist();
  const topology = requireExisting(app.monitor.store.get(id));
  assertAllNodesRunning(topology);
  if (topology.state !== 'complete' || interruptedDrillRemarks(app, id).length > 0)
    throw changedSinceCreationFailure(topology.name, 'a node is missing, or a drill was interrupted');
  if (topology.partition) throw changedSinceCreationFailure(topology.name, 'it is partitioned');
  return { spec: requireExisting(topology.spec), nodes: await nodeHandles(app.monitor, topology) };
}

async function readBaseline(app: Application, id: string): Promise<Baseline> {
  const running = await readRunningTopology(app, id);
  return { ...running, setups: await settleAll(running.nodes.map(readNodeSetup)) };
}

async function resetToBaseline(
  app: Application,
  id: string,
  baseline: Baseline,
  signal: AbortSignal,
): Promise<void> {
  const { spec, nodes } = await readRunningTopology(app, id);
  if (nodes.length !== baseline.nodes.length)
    throw changedSinceCreationFailure(spec.name, 'nodes were added or removed');
  await settleAll(nodes.map((node, i) => restoreSetup(node, requireExisting(baseline.setups[i]))));
  await emptyTopology({ spec, nodes }, signal);
}

/** Anything may have happened to the topology since the last run emptied it. */
async function verifyAsNew(
  app: Application,
  offer: ReuseOffer,
  password: string | undefined,
  operation: OperationContext,
): Promise<Baseline> {
  const { topology: id, name } = offer;
  operation.step(text('Checking {0}', name));
  const baseline = await readBaseline(app, id);
  if (setupDigest(baseline) !== offer.setup)
    throw changedSinceCreationFailure(name, 'it was changed or restarted');
  if (password !== undefined && password !== (await app.monitor.credentials.loginOf(id, 'app'))?.password)
    throw new Failure(text('{0} has a different password', name));
  const isLocal = (await app.monitor.connect()).local;
  for (const { container } of isLocal ? (app.monitor.store.get(id)?.nodes ?? []) : []) {
    const port = container?.publishedOn === '127.0.0.1' ? container.publishedPort : undefined;
    if (port !== undefined && !(await isFreeOnIpv6Loopback(port)))
      throw changedSinceCreationFailure(name, `another program listens on [::1]:${port}`);
  }
  await settleAll(baseline.nodes.map((node) => assertUnused(node, operation.signal)));
  await emptyTopology(baseline, operation.signal);
  return baseline;
}
