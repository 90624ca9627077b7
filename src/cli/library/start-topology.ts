import { toPublicReshardResult, toPublicTopology } from '../../api/core/public-topology';
import type { ClosableApplication } from '../../core/application';
import { listBackups } from '../../core/docker/volumes/volumes';
import { renderMarkdown } from '../../core/document';
import type { Backup } from '../../core/model/backup';
import type { GuardedTopologyAction } from '../../core/model/conditions';
import { natMapOf } from '../../core/model/connection-info';
import { Failure, NOTHING_CHANGED, requireTopologyExists } from '../../core/model/failure';
import { isPaused } from '../../core/model/node-presence';
import { NEVER_ABORTED, type OperationContext } from '../../core/model/operation-context';
import { assertLossAccepted } from '../../core/model/refuse-loss';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { isRecord } from '../../core/model/util/json';
import { selectContainerNodes, selectNode } from '../../core/select-node';
import { setTimeoutScaleFromEnvironment } from '../../core/time-limits';
import { startClusterCheck } from '../../drills/cluster-check/cluster-check';
import { clusterCheckReport, formatClusterRunCommand } from '../../drills/cluster-check/cluster-check-report';
import { proposeDrill } from '../../drills/drill/drill';
import { holdLimitMsIncludingWatch, validateHoldLimitMs } from '../../drills/faults/fault-options';
import { type ForwardedConnectionSettings, openNodeForwarders } from '../../drills/programs/forward-nodes';
import {
  assertValidEndpointOptions,
  type ListeningEndpoint,
  type MasterEndpointOptions,
  openMasterEndpoint,
} from '../../drills/programs/master-endpoint';
import { parseOldConnectionsMode } from '../../drills/programs/old-connections';
import { proposeApply } from '../../topologies/apply/apply';
import { applyRequestForFields, toApplyResultJson } from '../../topologies/apply/requested-changes';
import { deleteBackups } from '../../topologies/backup/backup';
import { seedDataFromFields } from '../../topologies/backup/seed';
import { assertNewTopologiesReachable } from '../../topologies/connection-code/program-access';
import { portRequirementsOf } from '../../topologies/create/wanted-ports';
import { proposeFailover } from '../../topologies/failover/failover';
import { undoInterruptedChangesAndReadTopology } from '../../topologies/find-topologies';
import { waitForLoadedTopology } from '../../topologies/loaded-topology';
import type { NodeActionName } from '../../topologies/node-actions/node-actions';
import { proposeNodeAction } from '../../topologies/node-actions/propose-node-action';
import { DEFAULT_LOG_LINES, readNodeLogs, splitNodeLogLines } from '../../topologies/nodes/node-logs';
import { proposeHeal, proposePartition } from '../../topologies/partition/partition';
import { reuseOrCreateTopology } from '../../topologies/runs/reusable-topology';
import { createTemporaryTopology, type TemporaryTopology } from '../../topologies/runs/temporary-topology';
import { proposeReshard } from '../../topologies/slots/migration';
import { normalizeTopologyFields } from '../../topologies/topology-file/topology-fields';
import { waitUntilTopologyReady } from '../../topologies/up/bring-up';
import { creationWarnings, swarmWarnings, withAuthForPassword } from '../../topologies/up/propose-creation';
import { failureMessageForApiCallers, translateForCli } from '../core/advice';
import { createApplication } from '../core/application';
import { createDebugLog } from '../core/debug-log';
import { toPublicDrillResult } from '../core/drill-json';
import { renderForCli } from '../core/output';
import { loadAcceptedFindings } from '../diagnosis/accepted-findings';
import { CLUSTER_CHECK_TITLE, toPublicClusterCheck } from '../drills/cluster-check-json';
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
import { randomTopologyName, specWithDefaults } from '../topologies/arguments/spec-options';

/** Runs a topology in this process. The package's `startTopology` has the worker call it. */
export const startTopologyInProcess: typeof StartTopology = async (options = {}) => {
  const {
    engine,
    publishOn,
    encryptNetwork,
    signal = NEVER_ABORTED,
    onStep,
    password,
    reuse = false,
    endpoint = false,
    forward = false,
    ...topologyFields
  } = options;
  const fields = normalizeTopologyFields(topologyFields);
  const app = createApplication({ engine, publishOn, encryptNetwork }, createDebugLog(process.env.DEBUG));
  const reportStep: OperationContext['reportStep'] = (message) => onStep?.(renderForCli(message));
  try {
    return await withFullErrorMessage(async () => {
      setTimeoutScaleFromEnvironment();
      if (password !== undefined && typeof password !== 'string')
        throw new Failure(text('“password” must be a string'), {
          next: text('To have a password generated, set “auth” to “password”.'),
        });
      for (const [option, value] of Object.entries({ engine, publishOn }))
        if (typeof (value ?? '') !== 'string') throw new Failure(text('“{0}” must be a string', option));
      if (typeof reuse !== 'boolean') throw new Failure(text('“reuse” must be true or false'));
      if (typeof forward !== 'boolean') throw new Failure(text('“forward” must be true or false'));
      const endpointOptions = parseEndpointOption(endpoint);
      // An endpoint imitates a managed service, whose provider replaces a failed master. Here, sentinels do that job.
      const shape = fields.shape ?? (endpointOptions && fields.replicas !== 0 ? 'sentinel' : undefined);
      const requestedFields = withAuthForPassword({ ...fields, ...(shape && { shape }) }, password);
      const spec = specWithDefaults(requestedFields, randomTopologyName(reuse ? 'reuse' : 'test'), engine);
      if (endpointOptions) assertValidEndpointOptions(spec.shape, endpointOptions);
      await assertNewTopologiesReachable(app.monitor);
      for (const warning of await swarmWarnings(app, spec)) reportStep(warning);
      const ports = portRequirementsOf(fields);
      const acceptsAnyName = fields.name === undefined;
      const request = { spec, portRequirements: ports, password, seed: seedDataFromFields(fields) };
      const temporaryTopology = reuse
        ? await reuseOrCreateTopology(
            app,
            { ...request, acceptsAnyName, onNotReused: reportStep },
            { signal, reportStep },
          )
        : await createTemporaryTopology(app, request, { signal, reportStep });
      try {
        if (temporaryTopology.warning) reportStep(temporaryTopology.warning);
        // Few tests have an `onStep`, and a server that anyone can reach must not go unnoticed.
        for (const warning of creationWarnings(
          requireTopologyExists(app.monitor.store.get(temporaryTopology.id)),
          spec,
          ports,
        ))
          process.emitWarning(renderForCli(warning), 'TopologyLabWarning');
        const activeEndpoint =
          endpointOptions &&
          (await openMasterEndpoint(app, temporaryTopology, endpointOptions, { signal, reportStep }));
        if (activeEndpoint?.warning) reportStep(activeEndpoint.warning);
        // An endpoint is a forwarder already.
        const forwardedAccess =
          forward && !activeEndpoint
            ? await openNodeForwarders(app, temporaryTopology, undefined, { signal, reportStep })
            : undefined;
        return createTestTopology(app, temporaryTopology, reportStep, activeEndpoint, forwardedAccess);
      } catch (error) {
        await temporaryTopology.remove({ signal: NEVER_ABORTED, reportStep });
        throw error;
      }
    });
  } catch (error) {
    await app.close();
    throw error;
  }
};

/** @throws Failure */
function parseEndpointOption(value: unknown): MasterEndpointOptions | undefined {
  if (typeof value === 'boolean') return value ? {} : undefined;
  if (!isRecord(value) || Object.keys(value).some((key) => key !== 'host' && key !== 'port'))
    throw new Failure(text('“endpoint” must be true, false, or an object with “host” and “port”'));
  return value as MasterEndpointOptions;
}

function createTestTopology(
  app: ClosableApplication,
  temporaryTopology: TemporaryTopology,
  reportStep: OperationContext['reportStep'],
  activeEndpoint: ListeningEndpoint | undefined,
  forwardedAccess: ForwardedConnectionSettings | undefined,
): TestTopology {
  const { name } = temporaryTopology;
  const { info, password } = forwardedAccess ?? temporaryTopology.connectionSettings;
  const variables =
    activeEndpoint?.envVariables ?? (forwardedAccess ?? temporaryTopology.connectionSettings).variables;
  const removalController = new AbortController();
  const operation: OperationContext = { signal: removalController.signal, reportStep };
  const runningCalls = new Set<Promise<unknown>>();
  const runOnTopology = <T>(callback: (topology: TopologySnapshot) => Promise<T>): Promise<T> => {
    const call = withFullErrorMessage(async () => {
      if (removalController.signal.aborted) throw new Failure(text('{0} has been removed', name));
      return callback(await undoInterruptedChangesAndReadTopology(app, temporaryTopology.id, operation));
    });
    runningCalls.add(call);
    return call.finally(() => runningCalls.delete(call));
  };
  const runOnLoadedTopology = <T>(
    topologyAction: GuardedTopologyAction,
    callback: (topology: TopologySnapshot) => Promise<T>,
  ): Promise<T> =>
    runOnTopology(async (topology) =>
      callback(await waitForLoadedTopology(app, topology, topologyAction, operation)),
    );
  // A paused node cannot tell its role, and another one may have taken it over.
  const roleWhenPaused = new Map<string, string | undefined>();
  const resolveNodeForAction = (
    topology: TopologySnapshot,
    action: NodeActionName,
    nameOrRole: string,
  ): string => {
    if (action === 'pause') {
      const node = selectNode(topology, nameOrRole);
      if (!isPaused(node)) roleWhenPaused.set(node.name, observedRole(node));
    }
    const pausedNodes = action === 'unpause' ? topology.nodes.filter(isPaused) : [];
    if (pausedNodes.length === 0 || !pausedNodes.every(({ name: one }) => roleWhenPaused.get(one)))
      return nameOrRole;
    return (
      pausedNodes.find((one) => roleWhenPaused.get(one.name) === nameOrRole) ??
      selectNode(topology, nameOrRole)
    ).name;
  };
  const createNodeActionMethod =
    (action: NodeActionName) =>
    (node: string, { acceptLoss }: ChangeOptions = {}) =>
      runOnTopology(async (topology) => {
        const nodeNames = [resolveNodeForAction(topology, action, String(node))];
        // A test that stops a server which saves nothing means to lose its memory.
        const proposal = await proposeNodeAction(app, topology, action, nodeNames, operation.signal, true);
        const { remarks } = await proposal.run({ ...operation, acceptLoss });
        for (const remark of remarks) reportStep(remark);
      });
  let pendingRemoval: Promise<void> | undefined;
  const remove = (): Promise<void> => {
    pendingRemoval ??= withFullErrorMessage(async () => {
      // A test that ran out of time may still be waiting for something.
      removalController.abort();
      await Promise.allSettled(runningCalls);
      await activeEndpoint?.endpoint.close();
      await forwardedAccess?.forwarders.close();
      await temporaryTopology.remove({ signal: NEVER_ABORTED, reportStep }).finally(() => app.close());
    });
    return pendingRemoval;
  };
  return {
    name,
    nodes: [...info.nodes],
    sentinels: [...info.sentinels],
    masterName: info.masterName,
    natMap: natMapOf(info),
    url: variables.REDIS_URL ?? '',
    endpoint: activeEndpoint?.address,
    password,
    env: { ...variables },
    status: () =>
      runOnTopology(async (topology) =>
        toPublicTopology(topology, topology.engineId).nodes.map(
          ({ name: node, role, container, publishedPort, slots }) => ({
            name: node,
            role,
            state: container.state,
            port: publishedPort,
            slots,
          }),
        ),
      ),
    failover: (nameOrRole, { acceptLoss } = {}) =>
      runOnLoadedTopology('failOver', async (topology) => {
        // Without a master, the plan says why there can be no failover.
        const hasMaster = topology.nodes.some((one) => observedRole(one) === 'master');
        const node = nameOrRole ?? (hasMaster ? 'master' : undefined);
        const { from, to } = await proposeFailover(app, topology, { node }).run({ ...operation, acceptLoss });
        return { from, to };
      }),
    kill: createNodeActionMethod('kill'),
    pause: createNodeActionMethod('pause'),
    unpause: createNodeActionMethod('unpause'),
    start: createNodeActionMethod('start'),
    stop: createNodeActionMethod('stop'),
    restart: createNodeActionMethod('restart'),
    partition: (...nodes) =>
      runOnTopology(
        async (topology) => void (await proposePartition(app, topology, nodes.map(String)).run(operation)),
      ),
    heal: ({ acceptLoss } = {}) =>
      runOnTopology((topology) =>
        runAndDeleteNewBackups(app, topology, operation, async () => {
          const proposal = await proposeHeal(app, topology);
          const losses = proposal.nodeNamesAtRisk.map((name) =>
            text('{0} may discard writes, and the test library keeps no backup.', name),
          );
          assertLossAccepted({ acceptLoss }, losses, NOTHING_CHANGED);
          await proposal.run({ ...operation, acceptLoss });
        }),
      ),
    reshard: (request, { acceptLoss } = {}) =>
      runOnLoadedTopology('moveSlots', async (topology) =>
        toPublicReshardResult(
          await proposeReshard(app, topology, request).run({ ...operation, acceptLoss }),
          translateForCli,
        ),
      ),
    apply: (changes, { acceptLoss } = {}) =>
      runOnTopology((topology) => {
        const applyOperation = { ...operation, acceptLoss };
        return runAndDeleteNewBackups(app, topology, applyOperation, async () => {
          const proposal = await proposeApply(app, topology, applyRequestForFields(changes), applyOperation);
          const { backup: _, ...result } = toApplyResultJson(
            await proposal.run(applyOperation),
            translateForCli,
          );
          return result;
        });
      }),
    drill: (request = {}) =>
      runOnLoadedTopology('drill', (topology) =>
        runDrill(app, topology, request, activeEndpoint ?? forwardedAccess, operation),
      ),
    checkCluster: (options = {}) =>
      runOnTopology((topology) => startClusterRecording(app, topology, options, operation)),
    logs: (node, { tail = DEFAULT_LOG_LINES } = {}) =>
      runOnTopology(async (topology) => {
        const nodes = selectContainerNodes(topology, node === undefined ? [] : [node]);
        const logs = await readNodeLogs(app, nodes, tail, operation.signal);
        return logs.flatMap((log) => splitNodeLogLines(log, node === undefined)).join('\n');
      }),
    ready: () => runOnTopology((topology) => waitUntilTopologyReady(app, topology, operation, 'running')),
    remove,
    [Symbol.asyncDispose]: remove,
  };
}

async function runDrill(
  app: ClosableApplication,
  topology: TopologySnapshot,
  request: DrillRequest,
  endpointOrForwarders: ListeningEndpoint | ForwardedConnectionSettings | undefined,
  operation: OperationContext,
): Promise<DrillResult> {
  if (request.oldConnections !== undefined && !(endpointOrForwarders && 'endpoint' in endpointOrForwarders))
    throw new Failure(text('“oldConnections” needs a topology that was started with “endpoint”'));
  const oldConnections = parseOldConnectionsMode(request.oldConnections);
  const route =
    endpointOrForwarders &&
    ('endpoint' in endpointOrForwarders
      ? { endpoint: endpointOrForwarders.endpoint, oldConnectionsMode: oldConnections }
      : { traffic: endpointOrForwarders.forwarders.traffic });
  const watchMs = validateHoldLimitMs(request.slowJobsMs ?? 0);
  const holdMs = holdLimitMsIncludingWatch(validateHoldLimitMs(request.holdMs), watchMs);
  const proposal = await proposeDrill(app, topology, { ...request, holdMs }, route);
  const drillContext = { ...operation, watchAfterFailoverMs: watchMs };
  return toPublicDrillResult(topology.name, await proposal.run(drillContext));
}

async function startClusterRecording(
  app: ClosableApplication,
  { id, name, spec }: TopologySnapshot,
  { accept }: ClusterCheckOptions,
  operation: OperationContext,
): Promise<ClusterRecording> {
  const recording = await startClusterCheck(app, id, await loadAcceptedFindings(accept), operation);
  operation.signal.addEventListener('abort', recording.close);
  let result: Promise<ClusterCheckResult> | undefined;
  const stop = async (): Promise<ClusterCheckResult> => {
    if (operation.signal.aborted) throw new Failure(text('{0} has been removed', name));
    const check = await recording.stop(operation);
    const document = clusterCheckReport(
      CLUSTER_CHECK_TITLE,
      check,
      formatClusterRunCommand(spec ? ['--image', spec.image] : []),
    );
    return { ...toPublicClusterCheck(check), report: renderMarkdown(document, renderForCli) };
  };
  return { stop: () => (result ??= withFullErrorMessage(stop)) };
}

/** Deletes the backups that `action` takes: nothing of a test's topology may outlive it. */
async function runAndDeleteNewBackups<T>(
  app: ClosableApplication,
  topology: TopologySnapshot,
  operation: OperationContext,
  action: () => Promise<T>,
): Promise<T> {
  const engine = await app.monitor.connect();
  const listTopologyBackups = async (): Promise<Backup[]> =>
    (await listBackups(engine)).completed.filter((backup) => backup.topology.id === topology.id);
  const existingIds = new Set((await listTopologyBackups()).map(({ id }) => id));
  try {
    return await action();
  } finally {
    const newBackups = (await listTopologyBackups()).filter(({ id }) => !existingIds.has(id));
    await deleteBackups({ monitor: app.monitor, operation }, newBackups);
  }
}

/** Rethrows a `Failure` with its what, why and next in the message, because a test runner shows only the message. */
async function withFullErrorMessage<T>(action: () => Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    throw new Error(failureMessageForApiCallers(error), { cause: error });
  }
}
