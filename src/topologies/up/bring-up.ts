import type { Application } from '../../core/application';
import { startableNodes } from '../../core/model/capabilities';
import { Failure } from '../../core/model/failure';
import { nodeStartEffects } from '../../core/model/health/effects';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import { findCreatedTopology } from '../../core/monitor/known-topologies';
import { createSeedLoader, withImageForSeed } from '../backup/seed';
import { createSecrets } from '../create/new-secrets';
import { waitForPublishedPorts, waitForPublishedPortsOrNotify } from '../create/published-ports';
import { assertRequiredPortsFree, portRequirementsOf } from '../create/wanted-ports';
import { refuseWhileRestoring } from '../lockout/admit-clients';
import { restartInterruptedCreation } from '../rebuild/create-again';
import { runOperation } from '../run-operation';
import { createOrStart, finishInterruptedCreation, waitUntilTopologyVerified } from '../start-stop/bring-up';
import { describeTiltedSentinels } from '../verify/tilted-sentinels';
import type { BringUpRequest } from './propose-creation';

/** How long restarted servers may take to load their data and connect to each other. */
const READY_TIMEOUT_MS = 60_000;

/**
 * Waits until a topology passes verification, and its published ports answer.
 * @param requiredNodes `running`: stopped nodes do not matter, as long as the others replace them
 * @throws Failure listing the failed checks; Cancelled
 */
export async function waitUntilTopologyReady(
  { monitor }: Application,
  topology: TopologySnapshot,
  operation: OperationContext,
  requiredNodes: 'all' | 'running' = 'all',
): Promise<void> {
  await refuseWhileRestoring(monitor, topology);
  await waitUntilTopologyVerified({ monitor, operation }, topology.id, READY_TIMEOUT_MS, requiredNodes);
  await waitForPublishedPorts({ monitor, operation }, topology.id);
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
export async function bringUpTopology(
  app: Application,
  requestedSpec: Spec,
  operation: OperationContext,
  { requestedFields, fileUriHash: file = '', password, seed }: Omit<BringUpRequest, 'spec'> = {},
): Promise<{ readonly id: string; readonly wasCreated: boolean }> {
  const { monitor } = app;
  await monitor.relistTopologies();
  const existingTopology = findCreatedTopology(monitor, requestedSpec.name);
  const spec =
    existingTopology && existingTopology.state !== 'partial'
      ? requestedSpec
      : await withImageForSeed(requestedSpec, seed);
  const loadData = existingTopology ? undefined : await createSeedLoader(app, seed);
  const createOrStartTopology = async (innerOperation: OperationContext) => {
    // If the user gave only a name, an interrupted creation begins again with its own spec.
    const hasExplicitSpec =
      file !== '' || requestedFields === undefined || Object.keys(requestedFields).length > 0;
    const attempt = {
      spec: hasExplicitSpec || !existingTopology?.spec ? spec : undefined,
      topologyFileId: file,
      password,
      prepareSeed: () => createSeedLoader(app, seed),
      assertPortsFree: () => assertRequiredPortsFree(app, spec, portRequirementsOf(requestedFields ?? {})),
    };
    if (
      existingTopology &&
      (await restartInterruptedCreation(
        { monitor, topology: existingTopology, operation: withRemarkHandler(app, innerOperation) },
        attempt,
      ))
    )
      return { id: existingTopology.id, wasCreated: true };
    const secrets = createSecrets(spec, password);
    const { remarks = [], ...outcome } = await createOrStart({ monitor, operation: innerOperation }, spec, {
      secrets,
      fileUriHash: file,
      loadData,
    });
    for (const { what } of remarks) (operation.onRemark ?? app.notify)(what);
    return outcome;
  };
  // A new topology needs no lock: nobody else knows it yet.
  if (!existingTopology) return createOrStartTopology(operation);
  if (password !== undefined && existingTopology.state === 'complete')
    await assertPasswordMatches(app, existingTopology, password);
  const stoppedNodeIds = startableNodes(existingTopology).map(({ id }) => id);
  const options = {
    progressTitle: text('Bringing up {0}', spec.name),
    intendedEffects: nodeStartEffects(existingTopology, stoppedNodeIds),
    startsNodes: stoppedNodeIds.length > 0,
    takesLock:
      existingTopology.state === 'partial' ||
      existingTopology.missingParts !== undefined ||
      ('ifNeeded' as const),
  };
  const result = await runOperation(app, existingTopology, options, operation, createOrStartTopology);
  // The topology had no containers before, so its password could not be read then.
  if (password !== undefined && existingTopology.state !== 'complete')
    await assertPasswordMatches(app, existingTopology, password);
  if (!result.wasCreated)
    for (const what of await describeTiltedSentinels(monitor, existingTopology.nodes))
      (operation.onRemark ?? app.notify)(what);
  return result;
}

/** @throws Failure if applications could not log in to an existing topology with this password */
async function assertPasswordMatches(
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
    progressTitle: text('Finishing {0}', name),
    activityEntry: {
      nodes: nodes.map((node) => node.id),
      actionsShownAsSteps: ['start'] as const,
      describeOutcome: describeEnd,
    },
  };
  return runOperation(app, topology, options, operation, async (innerOperation) => {
    if (
      !(await restartInterruptedCreation({
        monitor: app.monitor,
        topology,
        operation: withRemarkHandler(app, innerOperation),
      }))
    )
      await finishInterruptedCreation({ monitor: app.monitor, operation: innerOperation }, id);
    await waitForPublishedPortsOrNotify(app, id, innerOperation);
  });
}
