import type { Application } from '../../core/application';
import { startableNodes } from '../../core/model/capabilities';
import { Failure } from '../../core/model/failure';
import { startEffects } from '../../core/model/health/effects';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { findCreatedTopology } from '../../core/monitor/known-topologies';
import { prepareSeed, withImageForSeed } from '../backup/seed';
import { createSecrets } from '../create/new-secrets';
import { waitForPorts, waitForPortsOrNotify } from '../create/published-ports';
import { assertFreePorts, portNeeds } from '../create/wanted-ports';
import { refuseWhileRestoring } from '../lockout/admit-clients';
import { restartCreation } from '../rebuild/create-again';
import { runOperation } from '../run-operation';
import { createOrStart, finishCreation, waitUntilVerified } from '../start-stop/bring-up';
import { describeTiltedSentinels } from '../verify/tilted-sentinels';
import type { UpRequest } from './propose-creation';

/** How long restarted servers may take to load their data and connect to each other. */
const READY_TIMEOUT_MS = 60_000;

/**
 * Waits until a topology passes verification, and its published ports answer.
 * @param requiredNodes `running`: stopped nodes do not matter, as long as the others replace them
 * @throws Failure listing the failed checks; Cancelled
 */
export async function waitUntilReady(
  { monitor }: Application,
  topology: TopologySnapshot,
  operation: OperationContext,
  requiredNodes: 'all' | 'running' = 'all',
): Promise<void> {
  await refuseWhileRestoring(monitor, topology);
  await waitUntilVerified(monitor, topology.id, READY_TIMEOUT_MS, operation, requiredNodes);
  await waitForPorts(monitor, topology.id, operation);
}

const withRemarkHandler = ({ notify }: Application, operation: OperationContext): OperationContext => ({
  ...operation,
  onRemark: operation.onRemark ?? notify,
});

/**
 * Makes sure that the topology described by a spec is running and ready: creates it, or starts its
 * stopped nodes if it exists. The files of a seed are not even read for an existing topology.
 * @throws Failure, Cancelled
 */
export async function bringUp(
  app: Application,
  requestedSpec: Spec,
  operation: OperationContext,
  { asked: requestedFields, mark: file = '', password, seed }: Omit<UpRequest, 'spec'> = {},
): Promise<{ readonly id: string; readonly made: boolean }> {
  const { monitor } = app;
  await monitor.relist();
  const existingTopology = findCreatedTopology(monitor, requestedSpec.name);
  const spec =
    existingTopology && existingTopology.state !== 'partial'
      ? requestedSpec
      : await withImageForSeed(requestedSpec, seed);
  const loadData = existingTopology ? undefined : await prepareSeed(app, seed);
  const createOrStartTopology = async (innerOperation: OperationContext) => {
    // If the user gave only a name, an interrupted creation begins again with its own spec.
    const hasExplicitSpec =
      file !== '' || requestedFields === undefined || Object.keys(requestedFields).length > 0;
    const attempt = {
      spec: hasExplicitSpec || !existingTopology?.spec ? spec : undefined,
      file,
      password,
      prepareSeed: () => prepareSeed(app, seed),
      assertPorts: () => assertFreePorts(app, spec, portNeeds(requestedFields ?? {})),
    };
    if (
      existingTopology &&
      (await restartCreation(
        { monitor, topology: existingTopology, operation: withRemarkHandler(app, innerOperation) },
        attempt,
      ))
    )
      return { id: existingTopology.id, made: true };
    const secrets = createSecrets(spec, password);
    const { remarks = [], ...outcome } = await createOrStart(monitor, spec, innerOperation, {
      secrets,
      file,
      loadData,
    });
    for (const { what } of remarks) (operation.onRemark ?? app.notify)(what);
    return outcome;
  };
  // A new topology needs no lock: nobody else knows it yet.
  if (!existingTopology) return createOrStartTopology(operation);
  if (password !== undefined && existingTopology.state === 'complete')
    await assertPassword(app, existingTopology, password);
  const stoppedNodeIds = startableNodes(existingTopology).map(({ id }) => id);
  const options = {
    doing: text('Bringing up {0}', spec.name),
    effects: startEffects(existingTopology, stoppedNodeIds),
    startsNodes: stoppedNodeIds.length > 0,
    exclusive:
      existingTopology.state === 'partial' || existingTopology.missing !== undefined || ('ifNeeded' as const),
  };
  const result = await runOperation(app, existingTopology, options, operation, createOrStartTopology);
  // The topology had no containers before, so its password could not be read then.
  if (password !== undefined && existingTopology.state !== 'complete')
    await assertPassword(app, existingTopology, password);
  if (!result.made)
    for (const what of await describeTiltedSentinels(monitor, existingTopology.nodes))
      (operation.onRemark ?? app.notify)(what);
  return result;
}

/** @throws Failure if applications could not log in to an existing topology with this password */
async function assertPassword(
  { monitor }: Application,
  { id, name }: TopologySnapshot,
  password: string,
): Promise<void> {
  if ((await monitor.credentials.loginOf(id, 'app'))?.password === password) return;
  throw new Failure(text('{0} already exists, and does not have this password', name), {
    next: text(
      'To use the existing topology, leave out the password. To set a new password, remove the topology first; that deletes its data.',
    ),
  });
}

/**
 * Finishes a topology whose creation was interrupted because its window closed or the engine stopped. @throws Failure,
 * Cancelled
 */
export function finishInterruptedTopology(
  app: Application,
  topology: TopologySnapshot,
  operation: OperationContext,
): Promise<void> {
  const { id, name, nodes } = topology;
  const describeEnd = () => ({
    severity: 'good' as const,
    what: text('Finished creating {0}: it is ready', name),
  });
  const options = {
    doing: text('Finishing {0}', name),
    entry: {
      nodes: nodes.map((node) => node.id),
      stepActions: ['start'] as const,
      describeOutcome: describeEnd,
    },
  };
  return runOperation(app, topology, options, operation, async (innerOperation) => {
    if (
      !(await restartCreation({
        monitor: app.monitor,
        topology,
        operation: withRemarkHandler(app, innerOperation),
      }))
    )
      await finishCreation(app.monitor, id, innerOperation);
    await waitForPortsOrNotify(app, id, innerOperation);
  });
}
