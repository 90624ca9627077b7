import { createHash } from 'node:crypto';
import type { Application } from '../../core/application';
import { inspectImage } from '../../core/docker/images/images';
import { isFreeOnIpv6Loopback } from '../../core/docker/networks/ports';
import { type ReuseOffer, readOffers, writeOffer } from '../../core/docker/records/temporary-marks';
import { LeaseTaken } from '../../core/locks/lease';
import { errorMessage, existing, Failure } from '../../core/model/failure';
import { atLeast } from '../../core/model/images/server-version';
import type { OperationContext } from '../../core/model/operation-context';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { withFreePorts } from '../create/create';
import { movedPorts } from '../create/wanted-ports';
import { interruptedDrillNotes } from '../find-topologies';
import { explained, isForeseen, nodeHandles } from '../nodes/node-handle';
import { settleAll } from '../nodes/wait';
import { fetchImage, serverVersionOf } from '../servers/inspect-image';
import {
  assertRunning,
  assertUnused,
  emptyTopology,
  type NodeSetup,
  notAsNew,
  type Running,
  readSetup,
  resetStatistics,
  restoreSetup,
  withoutSecrets,
} from './reset-topology';
import { unstoppable } from './run-cleanup';
import {
  adoptTemporary,
  createTemporary,
  type LeasedTopology,
  type TemporaryRequest,
  type TemporaryTopology,
} from './temporary-topology';

/** An unused topology is removed by the first run after this time. */
export const UNUSED_MINUTES = 60;

export interface ReuseRequest extends Omit<TemporaryRequest, 'avoided'> {
  /** Whether a topology with another name will do. */
  readonly anyName: boolean;
  /** Is told why a topology is not reused. */
  readonly onNote: (note: Text) => void;
}

/** A topology as a run receives it. */
interface Baseline extends Running {
  readonly setups: readonly NodeSetup[];
}

const digestOf = (value: unknown): string => createHash('sha256').update(JSON.stringify(value)).digest('hex');

const setupDigest = ({ spec, setups }: Baseline): string =>
  digestOf([Object.entries(spec).sort(), setups.map(withoutSecrets)]);

/**
 * Like {@link createTemporary}, but takes the topology of an earlier run with the same request if that is proven to be as
 * new. Its `remove` empties it and leaves it to the next run, or removes it if it cannot be made as new.
 * @throws Failure, Cancelled
 */
export async function reuseOrCreate(
  app: Application,
  wanted: ReuseRequest,
  operation: OperationContext,
): Promise<TemporaryTopology> {
  const { spec, ports, anyName, freesFirstPort = false, password, seed, onNote } = wanted;
  const engine = await app.monitor.connect();
  await fetchImage(engine, spec.image, operation);
  const [{ id: image }, offers] = await Promise.all([
    inspectImage(engine, spec.image, operation.signal),
    readOffers(engine),
  ]);
  const fields = Object.entries({ ...spec, name: anyName || spec.name }).sort();
  const place = [engine.id, engine.machines, app.monitor.containerSettings()];
  const request = digestOf([
    app.version,
    image,
    fields,
    ports,
    freesFirstPort,
    password === undefined,
    seed === undefined,
    place,
  ]);

  const leftToNext = (topology: LeasedTopology, baseline: Baseline): TemporaryTopology => ({
    ...topology,
    async remove(own) {
      const { name } = baseline.spec;
      try {
        if (!(await topology.isOurs())) return topology.release();
        own.step(text('Emptying {0} for the next run', name));
        await reset(app, topology.id, baseline, own.signal);
        const until = Date.now() + UNUSED_MINUTES * 60_000;
        const setup = setupDigest(baseline);
        await writeOffer(engine, { topology: topology.id, name, image, request, setup, until });
      } catch (error) {
        await topology.remove(own);
        return onNote(whyNotReused(name, error));
      }
      await topology.release();
    },
  });

  // Whatever has used a topology between runs would go on with its replacement at the same address.
  const avoided: number[] = [];
  const lacksPorts = (one: Spec | undefined): boolean => movedPorts(spec, ports, one ?? spec).length > 0;
  const isSecondBest = ({ topology }: ReuseOffer): boolean =>
    lacksPorts(app.monitor.store.get(topology)?.spec);
  const fitting = offers
    .filter((one) => one.request === request && one.until > Date.now())
    .sort((a, b) => Number(isSecondBest(a)) - Number(isSecondBest(b)));
  for (const offer of fitting) {
    // It was created while the preferred ports were taken, and they are free now.
    if (isSecondBest(offer) && !lacksPorts(await withFreePorts(app, spec))) break;
    try {
      const { prepared, ...topology } = await adoptTemporary(app, offer, operation, () =>
        proveAsNew(app, offer, password, operation).finally(() => {
          const firstPort = app.monitor.store.get(offer.topology)?.spec?.firstPort;
          if (firstPort !== undefined) avoided.push(firstPort);
        }),
      );
      return leftToNext(topology, prepared);
    } catch (error) {
      if (!(error instanceof LeaseTaken)) onNote(whyNotReused(offer.name, error));
    }
  }

  const topology = await createTemporary(app, { ...wanted, avoided }, operation);
  try {
    // Older servers do not count subcommands, by which changes are noticed.
    if (seed || !atLeast(await serverVersionOf(engine, spec.image, operation.signal), 7, 0)) {
      onNote(
        text('Topologies with initial data (“seed”), or with a version older than Redis 7, are not reused.'),
      );
      return topology;
    }
    const baseline = await readBaseline(app, topology.id);
    await resetStatistics(baseline.nodes);
    return leftToNext(topology, baseline);
  } catch (error) {
    await topology.remove(unstoppable);
    throw explained(text('{0} cannot be reused', spec.name), error);
  }
}

/** @throws the error, if it is a cancellation or a defect */
function whyNotReused(name: string, error: unknown): Text {
  if (!isForeseen(error)) throw error;
  return text('{0}: {1}', text('{0} cannot be reused', name), errorMessage(error));
}

async function runningNodes(app: Application, id: string): Promise<Running> {
  await app.monitor.relist();
  const topology = existing(app.monitor.store.get(id));
  assertRunning(topology);
  if (topology.state !== 'complete' || interruptedDrillNotes(app, id).length > 0)
    throw notAsNew(topology.name, 'a node is missing, or a drill was interrupted');
  if (topology.partition) throw notAsNew(topology.name, 'it is partitioned');
  return { spec: existing(topology.spec), nodes: await nodeHandles(app.monitor, topology) };
}

async function readBaseline(app: Application, id: string): Promise<Baseline> {
  const running = await runningNodes(app, id);
  return { ...running, setups: await settleAll(running.nodes.map(readSetup)) };
}

async function reset(app: Application, id: string, baseline: Baseline, signal: AbortSignal): Promise<void> {
  const { spec, nodes } = await runningNodes(app, id);
  if (nodes.length !== baseline.nodes.length) throw notAsNew(spec.name, 'nodes were added or removed');
  await settleAll(nodes.map((node, i) => restoreSetup(node, existing(baseline.setups[i]))));
  await emptyTopology({ spec, nodes }, signal);
}

/** Anything may have happened to it since the last run emptied it. */
async function proveAsNew(
  app: Application,
  offer: ReuseOffer,
  password: string | undefined,
  operation: OperationContext,
): Promise<Baseline> {
  const { topology: id, name } = offer;
  operation.step(text('Checking {0}', name));
  const baseline = await readBaseline(app, id);
  if (setupDigest(baseline) !== offer.setup) throw notAsNew(name, 'it was changed or restarted');
  if (password !== undefined && password !== (await app.monitor.credentials.loginOf(id, 'app'))?.password)
    throw new Failure(text('{0} has a different password', name));
  const isLocal = (await app.monitor.connect()).local;
  for (const { container } of isLocal ? (app.monitor.store.get(id)?.nodes ?? []) : []) {
    const port = container?.publishedOn === '127.0.0.1' ? container.publishedPort : undefined;
    if (port !== undefined && !(await isFreeOnIpv6Loopback(port)))
      throw notAsNew(name, `another program listens on [::1]:${port}`);
  }
  await settleAll(baseline.nodes.map((node) => assertUnused(node, operation.signal)));
  await emptyTopology(baseline, operation.signal);
  return baseline;
}
