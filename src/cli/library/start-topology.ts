import { plainReshard, plainTopology } from '../../api/core/plain-topology';
import type { ClosableApplication } from '../../core/application';
import { listBackups } from '../../core/docker/volumes/volumes';
import { markdownText } from '../../core/document';
import type { Backup } from '../../core/model/backup';
import type { Activity } from '../../core/model/conditions';
import { natMapOf } from '../../core/model/connection-info';
import { existing, Failure, NOTHING_CHANGED } from '../../core/model/failure';
import { isPaused } from '../../core/model/node-presence';
import { NEVER, type OperationContext, refuseLoss } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { isRecord } from '../../core/model/util/json';
import { selectContainerNodes, selectNode } from '../../core/select-node';
import { setScaleFromEnvironment } from '../../core/time-limits';
import { startClusterCheck } from '../../drills/cluster-check/cluster-check';
import { clusterCheckReport, clusterCommand } from '../../drills/cluster-check/cluster-check-report';
import { proposeDrill } from '../../drills/drill/drill';
import { checkedFaultMs, faultMsAfterWatching } from '../../drills/faults/fault-options';
import { type ForwardedNodes, forwardNodes } from '../../drills/programs/forward-nodes';
import {
  assertEndpointPossible,
  type EndpointRequest,
  type OpenEndpoint,
  openEndpoint,
} from '../../drills/programs/master-endpoint';
import { checkedOldConnections } from '../../drills/programs/old-connections';
import { proposeApply } from '../../topologies/apply/apply';
import { changeRequest, plainApplied } from '../../topologies/apply/requested-changes';
import { deleteBackups } from '../../topologies/backup/backup';
import { seedOf } from '../../topologies/backup/seed';
import { assertReachable } from '../../topologies/connection-code/program-access';
import { waitReady } from '../../topologies/create/bring-up';
import {
  creationWarnings,
  swarmWarnings,
  withChosenPassword,
} from '../../topologies/create/propose-creation';
import { portNeeds } from '../../topologies/create/wanted-ports';
import { proposeFailover } from '../../topologies/failover/failover';
import { openTopology } from '../../topologies/find-topologies';
import { loadedTopology } from '../../topologies/loaded-topology';
import { LOG_LINES, logLines, readNodeLogs } from '../../topologies/nodes/node-logs';
import { proposeHeal, proposePartition } from '../../topologies/partition/partition';
import { proposeReshard } from '../../topologies/slots/migration';
import type { NodeActionName } from '../../topologies/start-stop/node-actions';
import { proposeNodeAction } from '../../topologies/start-stop/propose-node-action';
import { reuseOrCreate } from '../../topologies/temporary/reusable-topology';
import { createTemporary, type TemporaryTopology } from '../../topologies/temporary/temporary-topology';
import { normalizeFields } from '../../topologies/topology-file/topology-fields';
import { failureMessage, inCommands } from '../core/advice';
import { createApplication } from '../core/application';
import { debugLog } from '../core/debug-log';
import { say } from '../core/output';
import { acceptedFindings } from '../diagnosis/accepted-findings';
import { plainDrill } from '../drills/client-report';
import { CHECK_TITLE, plainClusterCheck } from '../drills/plain-cluster-check';
import type {
  ChangeOptions,
  ClusterCheckOptions,
  ClusterCheckResult,
  ClusterRecording,
  DrillRequest,
  DrillResult,
  startTopology as StartTopology,
  TestTopology,
} from '../library-types';
import { randomName, specOf } from '../topologies/arguments/spec-options';

/** Runs a topology in this process. The package's function of this name has the keeper call it. */
export const startTopology: typeof StartTopology = async (options = {}) => {
  const {
    engine,
    publishOn,
    encryptNetwork,
    signal = NEVER,
    onStep,
    password,
    reuse = false,
    endpoint = false,
    forward = false,
    ...given
  } = options;
  const fields = normalizeFields(given);
  const app = createApplication({ engine, publishOn, encryptNetwork }, debugLog(process.env.DEBUG));
  const step: OperationContext['step'] = (what) => onStep?.(say(what));
  try {
    return await inWords(async () => {
      setScaleFromEnvironment();
      if (password !== undefined && typeof password !== 'string')
        throw new Failure(text('“password” must be a string'), {
          next: text('To have a password generated, set “auth” to “password”.'),
        });
      for (const [option, value] of Object.entries({ engine, publishOn }))
        if (typeof (value ?? '') !== 'string') throw new Failure(text('“{0}” must be a string', option));
      if (typeof reuse !== 'boolean') throw new Failure(text('“reuse” must be true or false'));
      if (typeof forward !== 'boolean') throw new Failure(text('“forward” must be true or false'));
      const wanted = endpointRequest(endpoint);
      // An endpoint imitates a managed service, whose provider replaces a failed master. Here, sentinels do that job.
      const shape = fields.shape ?? (wanted && fields.replicas !== 0 ? 'sentinel' : undefined);
      const asked = withChosenPassword({ ...fields, ...(shape && { shape }) }, password);
      const spec = specOf(asked, randomName(reuse ? 'reuse' : 'test'), engine);
      if (wanted) assertEndpointPossible(spec.shape, wanted);
      await assertReachable(app.monitor);
      for (const warning of await swarmWarnings(app, spec)) step(warning);
      const ports = portNeeds(fields);
      const anyName = fields.name === undefined;
      const request = { spec, ports, password, seed: seedOf(fields) };
      const temporary = reuse
        ? await reuseOrCreate(app, { ...request, anyName, onNote: step }, { signal, step })
        : await createTemporary(app, request, { signal, step });
      try {
        if (temporary.warning) step(temporary.warning);
        // Few tests have an `onStep`, and an open door must not go unnoticed.
        for (const one of creationWarnings(existing(app.monitor.store.get(temporary.id)), spec, ports))
          process.emitWarning(say(one), 'TopologyLabWarning');
        const opened = wanted && (await openEndpoint(app, temporary, wanted, { signal, step }));
        if (opened?.warning) step(opened.warning);
        // An endpoint is a forwarder already.
        const forwarded =
          forward && !opened ? await forwardNodes(app, temporary, undefined, { signal, step }) : undefined;
        return testTopology(app, temporary, step, opened, forwarded);
      } catch (error) {
        await temporary.remove({ signal: NEVER, step });
        throw error;
      }
    });
  } catch (error) {
    await app.close();
    throw error;
  }
};

/** @throws Failure */
function endpointRequest(given: unknown): EndpointRequest | undefined {
  if (typeof given === 'boolean') return given ? {} : undefined;
  if (!isRecord(given) || Object.keys(given).some((key) => key !== 'host' && key !== 'port'))
    throw new Failure(text('“endpoint” must be true, false, or an object with “host” and “port”'));
  return given as EndpointRequest;
}

function testTopology(
  app: ClosableApplication,
  temporary: TemporaryTopology,
  step: OperationContext['step'],
  opened: OpenEndpoint | undefined,
  forwarded: ForwardedNodes | undefined,
): TestTopology {
  const { name } = temporary;
  const { info, password } = forwarded ?? temporary.access;
  const { variables } = opened ?? forwarded ?? temporary.access;
  const removing = new AbortController();
  const operation: OperationContext = { signal: removing.signal, step };
  const running = new Set<Promise<unknown>>();
  const run = <T>(work: (topology: TopologySnapshot) => Promise<T>): Promise<T> => {
    const ended = inWords(async () => {
      if (removing.signal.aborted) throw new Failure(text('{0} has been removed', name));
      return work(await openTopology(app, temporary.id, operation));
    });
    running.add(ended);
    return ended.finally(() => running.delete(ended));
  };
  const runLoaded = <T>(activity: Activity, work: (topology: TopologySnapshot) => Promise<T>): Promise<T> =>
    run(async (topology) => work(await loadedTopology(app, topology, activity, operation)));
  // A paused node cannot tell its role, and another one may have taken it over.
  const pausedAs = new Map<string, string | undefined>();
  const nodeFor = (topology: TopologySnapshot, action: NodeActionName, wanted: string): string => {
    if (action === 'pause') {
      const node = selectNode(topology, wanted);
      if (!isPaused(node)) pausedAs.set(node.name, observedRole(node));
    }
    const paused = action === 'unpause' ? topology.nodes.filter(isPaused) : [];
    if (paused.length === 0 || !paused.every(({ name: one }) => pausedAs.get(one))) return wanted;
    return (paused.find((one) => pausedAs.get(one.name) === wanted) ?? selectNode(topology, wanted)).name;
  };
  const act =
    (action: NodeActionName) =>
    (node: string, { acceptLoss }: ChangeOptions = {}) =>
      run(async (topology) => {
        const wanted = [nodeFor(topology, action, String(node))];
        // A test that stops a server which saves nothing means to lose its memory.
        const proposal = await proposeNodeAction(app, topology, action, wanted, operation.signal, true);
        const { remarks } = await proposal.run({ ...operation, acceptLoss });
        for (const remark of remarks) step(remark);
      });
  let removal: Promise<void> | undefined;
  const remove = (): Promise<void> => {
    removal ??= inWords(async () => {
      // A test that ran out of time may still be waiting for something.
      removing.abort();
      await Promise.allSettled(running);
      await opened?.endpoint.close();
      await forwarded?.forwarders.close();
      await temporary.remove({ signal: NEVER, step }).finally(() => app.close());
    });
    return removal;
  };
  return {
    name,
    nodes: [...info.nodes],
    sentinels: [...info.sentinels],
    masterName: info.masterName,
    natMap: natMapOf(info),
    url: variables.REDIS_URL ?? '',
    endpoint: opened?.address,
    password,
    env: { ...variables },
    status: () =>
      run(async (topology) =>
        plainTopology(topology, topology.engine).nodes.map(
          ({ name: node, role, container, publishedPort, slots }) => ({
            name: node,
            role,
            state: container.state,
            port: publishedPort,
            slots,
          }),
        ),
      ),
    failover: (wanted, { acceptLoss } = {}) =>
      runLoaded('failOver', async (topology) => {
        // Without a master, the plan says why there can be no failover.
        const hasMaster = topology.nodes.some((one) => observedRole(one) === 'master');
        const node = wanted ?? (hasMaster ? 'master' : undefined);
        const { from, to } = await proposeFailover(app, topology, { node }).run({ ...operation, acceptLoss });
        return { from, to };
      }),
    kill: act('kill'),
    pause: act('pause'),
    unpause: act('unpause'),
    start: act('start'),
    stop: act('stop'),
    restart: act('restart'),
    partition: (...nodes) =>
      run(async (topology) => void (await proposePartition(app, topology, nodes.map(String)).run(operation))),
    heal: ({ acceptLoss } = {}) =>
      run((topology) =>
        withoutBackups(app, topology, operation, async () => {
          const proposal = await proposeHeal(app, topology);
          const losses = proposal.atStake.map((name) =>
            text('{0} may discard writes, and the test library keeps no backup.', name),
          );
          refuseLoss({ acceptLoss }, losses, NOTHING_CHANGED);
          await proposal.run({ ...operation, acceptLoss });
        }),
      ),
    reshard: (request, { acceptLoss } = {}) =>
      runLoaded('moveSlots', async (topology) =>
        plainReshard(
          await proposeReshard(app, topology, request).run({ ...operation, acceptLoss }),
          inCommands,
        ),
      ),
    apply: (changes, { acceptLoss } = {}) =>
      run((topology) => {
        const own = { ...operation, acceptLoss };
        return withoutBackups(app, topology, own, async () => {
          const proposal = await proposeApply(app, topology, changeRequest(changes), own);
          const { backup: _, ...result } = plainApplied(await proposal.run(own), inCommands);
          return result;
        });
      }),
    drill: (request = {}) =>
      runLoaded('drill', (topology) => drill(app, topology, request, opened ?? forwarded, operation)),
    checkCluster: (options = {}) => run((topology) => record(app, topology, options, operation)),
    logs: (node, { tail = LOG_LINES } = {}) =>
      run(async (topology) => {
        const nodes = selectContainerNodes(topology, node === undefined ? [] : [node]);
        const logs = await readNodeLogs(app, nodes, tail, operation.signal);
        return logs.flatMap((log) => logLines(log, node === undefined)).join('\n');
      }),
    ready: () => run((topology) => waitReady(app, topology, operation, 'running')),
    remove,
    [Symbol.asyncDispose]: remove,
  };
}

async function drill(
  app: ClosableApplication,
  topology: TopologySnapshot,
  request: DrillRequest,
  front: OpenEndpoint | ForwardedNodes | undefined,
  operation: OperationContext,
): Promise<DrillResult> {
  if (request.oldConnections !== undefined && !(front && 'endpoint' in front))
    throw new Failure(text('“oldConnections” needs a topology that was started with “endpoint”'));
  const oldConnections = checkedOldConnections(request.oldConnections);
  const through =
    front &&
    ('endpoint' in front
      ? { endpoint: front.endpoint, oldConnections }
      : { traffic: front.forwarders.traffic });
  const watchMs = checkedFaultMs(request.slowJobsMs ?? 0);
  const holdMs = faultMsAfterWatching(checkedFaultMs(request.holdMs), watchMs);
  const proposal = await proposeDrill(app, topology, { ...request, holdMs }, through);
  const work = { ...operation, watchMs };
  return plainDrill(topology.name, await proposal.run(work));
}

async function record(
  app: ClosableApplication,
  { id, name, spec }: TopologySnapshot,
  { accept }: ClusterCheckOptions,
  operation: OperationContext,
): Promise<ClusterRecording> {
  const recording = await startClusterCheck(app, id, await acceptedFindings(accept), operation);
  operation.signal.addEventListener('abort', recording.close);
  let result: Promise<ClusterCheckResult> | undefined;
  const stop = async (): Promise<ClusterCheckResult> => {
    if (operation.signal.aborted) throw new Failure(text('{0} has been removed', name));
    const check = await recording.stop(operation);
    const document = clusterCheckReport(
      CHECK_TITLE,
      check,
      clusterCommand(spec ? ['--image', spec.image] : []),
    );
    return { ...plainClusterCheck(check), report: markdownText(document, say) };
  };
  return { stop: () => (result ??= inWords(stop)) };
}

/** Deletes the backups that `act` takes: nothing of a test's topology may outlive it. */
async function withoutBackups<T>(
  app: ClosableApplication,
  topology: TopologySnapshot,
  operation: OperationContext,
  act: () => Promise<T>,
): Promise<T> {
  const engine = await app.monitor.connect();
  const backups = async (): Promise<Backup[]> =>
    (await listBackups(engine)).saved.filter((backup) => backup.topology.id === topology.id);
  const before = new Set((await backups()).map(({ id }) => id));
  try {
    return await act();
  } finally {
    const taken = (await backups()).filter(({ id }) => !before.has(id));
    await deleteBackups(app.monitor, taken, operation);
  }
}

/** Rethrows failures with all that they say in their message, which is what a test runner shows. */
async function inWords<T>(act: () => Promise<T>): Promise<T> {
  try {
    return await act();
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    throw new Error(failureMessage(error), { cause: error });
  }
}
