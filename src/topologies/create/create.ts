import type { Application } from '../../core/application';
import { describePortOwner } from '../../core/docker/containers/port-holders';
import { removeUnusedImageRecords } from '../../core/docker/records/image-records';
import { warnOnError } from '../../core/model/failure';
import { formatDuration } from '../../core/model/format';
import { NEVER_ABORTED, type OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { PartialRemovalFailure, removeTopology } from '../removal/remove-topology';
import { runOperation } from '../run-operation';
import { withFreePortRanges } from './choose-ports';
import { type CreationOptions, createTopology } from './create-topology';
import { createSecrets } from './new-secrets';
import { waitForPublishedPortsOrNotify } from './published-ports';

/**
 * The same spec with its first ports moved up until all its ports are free. @throws Failure if there is no such range
 */
export const withFreePorts = async ({ monitor }: Pick<Application, 'monitor'>, spec: Spec): Promise<Spec> =>
  withFreePortRanges(await monitor.connect(), spec);

/** Names the topology or container that uses a port of the range; undefined if none does. @throws Failure */
export const describePortRangeOwner = async (
  { monitor }: Pick<Application, 'monitor'>,
  firstPort: number,
  count: number,
): Promise<Text | undefined> =>
  describePortOwner(
    await monitor.connect(),
    Array.from({ length: count }, (_, i) => firstPort + i),
  );

/**
 * Creates a topology and waits until it is verified as ready. No lock is taken: nobody else knows the topology yet.
 * @param password the one that applications log in with; generated if omitted
 * @param machines the machines of a Swarm that get nodes; by default, all that respond
 * @param creationOptions the id of its topology file, and the function that loads its first data
 * @returns the topology's id
 * @throws Failure, Cancelled; nothing is left behind in either case
 */
export async function setUpTopology(
  app: Application,
  spec: Spec,
  password: string | undefined,
  operation: OperationContext,
  machines?: readonly string[],
  creationOptions: Pick<CreationOptions, 'topologyFileId' | 'loadData'> = {},
): Promise<string> {
  const { monitor, activity } = app;
  const startedAt = monitor.now();
  const { id } = await createTopology({ monitor, operation }, spec, createSecrets(spec, password), {
    machines,
    ...creationOptions,
  });
  await waitForPublishedPortsOrNotify(app, id, operation);
  activity.addEvent(id, {
    severity: 'good',
    what: text('{0} was created in {1}', spec.name, formatDuration(monitor.now() - startedAt)),
    nodes: (monitor.store.get(id)?.nodes ?? []).map((node) => node.id),
  });
  return id;
}

/**
 * Removes a topology created by this extension, along with its data.
 * @param isEndOfRun whether it belonged to a run; what is known about the image is then kept, to speed up the next run
 * @throws PartialRemovalFailure if a machine does not respond: the rest is removed when it does; Failure
 */
export async function tearDownTopology(
  app: Application,
  topology: TopologySnapshot,
  operation: OperationContext,
  isEndOfRun = false,
): Promise<void> {
  // A remark such as “it is now kept after its run” is true only if the removal fails.
  const remarks: Text[] = [];
  try {
    const options = {
      progressTitle: text('Removing {0}', topology.name),
      intendedEffects: { removesAll: true },
    };
    const onRemark = (what: Text): void => void remarks.push(what);
    await runOperation(app, topology, options, { ...operation, onRemark }, (innerOperation) =>
      removeTopology({ monitor: app.monitor, operation: innerOperation }, topology.id),
    );
  } catch (error) {
    for (const what of remarks) (operation.onRemark ?? app.notify)(what);
    if (error instanceof PartialRemovalFailure) removeRestLater(app, topology);
    throw error;
  }
  if (!isEndOfRun) await removeUnusedImageRecords(await app.monitor.connect());
}

function removeRestLater(app: Application, topology: TopologySnapshot): void {
  const { log, monitor } = app;
  const unsubscribe = monitor.store.subscribe(() => {
    const remainingTopology = monitor.store.get(topology.id);
    if (remainingTopology?.nodes.some(({ container }) => container?.isMachineUnreachable)) return;
    unsubscribe();
    // Another process has removed the topology, or a different engine is in use.
    if (!remainingTopology) return;
    tearDownTopology(app, topology, { signal: NEVER_ABORTED, reportStep() {} }).catch(
      warnOnError(log, `removing the rest of ${topology.name}`),
    );
  });
}
