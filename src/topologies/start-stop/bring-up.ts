import { readSentinelPauses, readTakeDownRecords } from '../../core/docker/records/take-down-records';
import { startableNodes } from '../../core/model/capabilities';
import { assertChecks, type Check } from '../../core/model/checks';
import { assertPossible } from '../../core/model/conditions';
import { holdsIn } from '../../core/model/copies/take-down-record';
import { existing, Failure, failAfter } from '../../core/model/failure';
import { outageOf } from '../../core/model/health/outage';
import type { OperationContext } from '../../core/model/operation-context';
import type { Secrets } from '../../core/model/secrets';
import type { TopologySnapshot, TopologyState } from '../../core/model/snapshot';
import { nodeCount, type Spec } from '../../core/model/spec';
import { render, text } from '../../core/model/text';
import { containerOf } from '../../core/model/topology';
import { ofName } from '../../core/monitor/known-topologies';
import type { Provisioner, ServerAccess } from '../../core/monitor/roles';
import { refuseWhileRestoring } from '../backup/lockout/admit-clients';
import { choosePorts } from '../create/choose-ports';
import { waitForServer } from '../create/configure-replication';
import { configureServers } from '../create/configure-servers';
import { createTopology, type LoadData, markComplete, PROOF_MS } from '../create/create-topology';
import { refreshTimeSeries } from '../nodes/modules';
import { nodeHandles, type Remark } from '../nodes/node-handle';
import { NotYet, settleAll, waitUntil } from '../nodes/wait';
import { beyondRepair } from '../rebuild/rebuild-topology';
import { removeUnusedNetwork } from '../rebuild/unused-remains';
import { undoLeftChanges } from '../temporary-changes/undo-left-changes';
import { confirmStarted } from '../verify/node-states';
import { checkRunning, checkTopology, verifyRunning } from '../verify/verify-topology';
import { rebuild, startNodes } from './lifecycle';
import { resumeSentinels } from './misled-sentinels';
import { releaseHolds } from './release-holds';

/** Restarted servers load their data, and replicas reconnect. In ms. */
const READY_MS = 60_000;

interface BringUpOptions {
  /** For a new topology; an existing one keeps its own. */
  readonly secrets: Secrets;
  /** Identifies the topology file that asks for it. */
  readonly file: string;
  readonly loadData: LoadData | undefined;
}

/**
 * Makes sure that a topology exists and is ready: creates it if there is none with its name, otherwise creates what was
 * removed from it, starts stopped nodes and waits until all checks pass. An existing topology is not changed to match the spec.
 * @throws Failure, Cancelled
 */
export async function createOrStart(
  monitor: Provisioner,
  spec: Spec,
  operation: OperationContext,
  { secrets, file, loadData }: BringUpOptions,
): Promise<{ id: string; made: boolean; remarks?: readonly Remark[] }> {
  const engine = await monitor.connect();
  await monitor.relist();
  const there = ofName(monitor, spec.name);
  if (!there) {
    await removeUnusedNetwork(monitor, spec.name, operation);
    const free = await choosePorts(engine, spec);
    const { id } = await createTopology(monitor, free, secrets, operation, { file, loadData });
    return { id, made: true };
  }
  if (there.state === 'incomplete' && there.spec?.seeded) throw withoutItsData(there);
  if (there.state !== 'complete' && !(there.state === 'partial' && there.missing))
    throw notToBringUp(there, there.state);
  const stopped = startableNodes(there);
  if (there.missing) await rebuild({ monitor, topology: there, operation }, spec.image);
  const remarks: Remark[] = [];
  if (stopped.length > 0) {
    const ids = stopped.map((node) => node.id);
    const done = there.missing ? [text('The missing parts of {0} were created again.', there.name)] : [];
    remarks.push(...(await startNodes(monitor, ids, operation).catch(failAfter(() => done))));
    await confirmStarted(monitor, ids, operation);
    // A node that starts with the lockout of a restore would never pass the checks below.
    for (const what of await undoLeftChanges(monitor, there.id, ids))
      remarks.push({ node: ids[0] ?? '', what });
  }
  const locked = <T>(act: (own: OperationContext) => Promise<T>): Promise<T> =>
    operation.withLock ? operation.withLock(act) : act(operation);
  if ((await readSentinelPauses(engine, there)).length > 0)
    remarks.push(...(await locked((own) => resumeSentinels(monitor, there.id, own))));
  if (there.exercise) assertPossible(await monitor.query(there.id), 'wait');
  await refuseWhileRestoring(monitor, there);
  operation.step(text('Waiting until {0} is ready', there.name));
  await waitUntilVerified(monitor, there.id, READY_MS, operation);
  // It is not ready for a failover while an interrupted restart still holds that off.
  if (holdsIn(await readTakeDownRecords(engine, there.id)).length > 0)
    await locked((own) => releaseHolds({ monitor, operation: own }, there.id));
  return { id: there.id, made: false, ...(remarks.length > 0 && { remarks }) };
}

/** Loading the data again could overwrite what programs have written since. */
const withoutItsData = ({ id, name }: TopologySnapshot): Failure =>
  beyondRepair(
    id,
    text('{0} cannot be finished: its creation was interrupted before all its data was loaded', name),
  );

function notToBringUp({ id, name }: TopologySnapshot, state: Exclude<TopologyState, 'complete'>): Failure {
  switch (state) {
    case 'creating':
      return new Failure(text('{0} is still being created', name), {
        next: text('Wait until it is ready.'),
        remedies: ['openDashboard'],
        about: id,
      });
    case 'incomplete':
      return new Failure(text('{0} exists, but its creation was not finished', name), {
        next: text('Finish creating the topology first, or remove it, which deletes its data.'),
        remedies: ['finishTopology', 'removeTopology'],
        about: id,
      });
    case 'partial':
      return beyondRepair(id, text('{0} exists, but some of its containers are missing', name));
  }
}

/**
 * Finishes an interrupted creation: starts stopped nodes, connects and checks them. Only possible if all containers
 * were created; otherwise the topology can only be removed. May be repeated.
 * @throws Failure, Cancelled
 */
export async function finishCreation(
  monitor: Provisioner,
  topologyId: string,
  operation: OperationContext,
): Promise<void> {
  const engine = await monitor.connect();
  const before = existing(monitor.store.get(topologyId));
  const spec = existing(before.spec);
  if (spec.seeded && before.state !== 'complete') throw withoutItsData(before);
  if (before.nodes.length < nodeCount(spec))
    throw beyondRepair(
      topologyId,
      text(
        '{0} cannot be finished: only {1} of its {2} containers were created',
        before.name,
        before.nodes.length,
        nodeCount(spec),
      ),
    );
  const stopped = before.nodes.filter((n) => n.container?.state !== 'running').map((n) => n.id);
  await startNodes(monitor, stopped, operation);
  const topology = existing(monitor.store.get(topologyId));
  const nodes = await nodeHandles(monitor, topology);
  if (topology.exercise) await settleAll(nodes.map((node) => waitForServer(node, operation.signal)));
  else {
    operation.step(text('Connecting {0} nodes', nodes.length));
    const login = await monitor.credentials.loginOf(topologyId, 'sentinel');
    await configureServers(engine, nodes, spec, login, operation, monitor.log);
    operation.step(text('Checking that the topology is ready'));
    assertChecks(await checkTopology(spec, nodes, PROOF_MS, operation.signal));
  }
  await markComplete(engine, topology.nodes.map(containerOf));
  await monitor.relist();
}

/**
 * Waits until a topology passes the checks of Verify.
 * @param withinMs restarting all nodes takes about ten seconds
 * @param nodes `running`: stopped nodes do not matter, as long as the others replace them
 * @throws Failure with the checks that failed; Cancelled
 */
export async function waitUntilVerified(
  monitor: ServerAccess,
  topologyId: string,
  withinMs: number,
  operation: OperationContext,
  nodes: 'all' | 'running' = 'all',
): Promise<void> {
  const name = monitor.store.get(topologyId)?.name ?? topologyId;
  await waitUntil(
    text('waiting for {0} to be ready', name),
    async () => {
      await monitor.relist();
      const topology = existing(await monitor.askAll(topologyId));
      // The others may not have noticed yet that a master is gone.
      const outage = outageOf(topology);
      if (outage) return new NotYet(render(outage.sentence));
      const running = checkRunning(topology);
      if (nodes === 'all' && running.outcome === 'failed') return notYet([running]);
      // Discovered topologies are only read.
      const writes = topology.origin !== 'discovered';
      const checks = await verifyRunning(monitor, topology, operation.signal, writes);
      if (checks.length === 0) return notYet([running]);
      const failed = checks.filter((check) => check.outcome === 'failed');
      return failed.length === 0 || notYet(failed);
    },
    {
      signal: operation.signal,
      step: operation.step,
      shown: text('Waiting until {0} is ready', name),
      timeoutMs: withinMs,
      everyMs: 500,
    },
  );
  // The cluster may have failed over meanwhile, or Docker may have restarted a node.
  await refreshTimeSeries(monitor, topologyId);
  // The checks wait for the nodes, whose earlier answers may still say that they are down.
  await monitor.askAll(topologyId);
}

const notYet = (failed: readonly Check[]): NotYet =>
  new NotYet(
    failed.map((c) => `${render(text('Check failed: {0}', c.what))} (${c.evidence.join('; ')})`).join('; '),
  );
