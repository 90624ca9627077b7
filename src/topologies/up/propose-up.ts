import type { Application } from '../../core/application';
import { listAllContainers } from '../../core/docker/containers/list-containers';
import { isNetworkEncrypted } from '../../core/docker/networks/networks';
import { startableNodes } from '../../core/model/capabilities';
import { composeProjectOf } from '../../core/model/compose-labels';
import { findActionWarningText } from '../../core/model/conditions';
import { Failure } from '../../core/model/failure';
import { describeMissingParts } from '../../core/model/health/describe-missing';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { Spec } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { userActionTitle } from '../../core/model/user-actions';
import { findCreatedTopology } from '../../core/monitor/known-topologies';
import { createSeedLoader } from '../backup/seed';
import { assertRequiredPortsFree, portRequirementsOf } from '../create/wanted-ports';
import { interruptedDrillRemarks } from '../find-topologies';
import type { Proposal } from '../proposal';
import type { TopologyFields } from '../topology-file/topology-fields';
import { bringUpTopology, finishInterruptedTopology } from './bring-up';
import { type BringUpRequest, proposeTopologyCreation, swarmWarnings } from './propose-creation';

/**
 * Plans to create a topology, finish its creation or start its stopped nodes, and to wait until it is ready. Its result
 * is the topology's id.
 * @param onRemark receives the risks of a new topology, and the interrupted drills that were undone
 * @throws Failure if it exists, but not as requested
 */
export async function proposeBringUp(
  app: Application,
  request: BringUpRequest,
  onRemark: (note: Text) => void,
): Promise<Proposal<string>> {
  const { spec, requestedFields, password, seed } = request;
  await app.monitor.relistTopologies();
  const existingTopology = findCreatedTopology(app.monitor, spec.name);
  if (!existingTopology) {
    // A dry run reports a missing file, too.
    await createSeedLoader(app, seed);
    await assertRequiredPortsFree(app, spec, portRequirementsOf(requestedFields ?? {}));
    for (const warning of await swarmWarnings(app, spec)) onRemark(warning);
    return {
      ...(await proposeTopologyCreation(app, spec, password, seed)),
      async run(operation) {
        const { id } = await bringUpTopology(app, spec, operation, request);
        if (await isNameUsedElsewhere(app, spec.name))
          onRemark(
            text(
              'Containers that were created elsewhere also go by the name {0}. This is a new topology beside them. If you meant those, remove it and use {1}.',
              spec.name,
              userActionTitle('startAll'),
            ),
          );
        return id;
      },
    };
  }
  if (requestedFields && !existingTopology.missingParts)
    await assertCreatedAsRequested(app, existingTopology, requestedFields);
  const isIncomplete = existingTopology.state === 'incomplete';
  const stoppedNodes = startableNodes(existingTopology);
  const missingDescription =
    existingTopology.missingParts &&
    describeMissingParts(existingTopology.name, existingTopology.missingParts);
  return {
    title: isIncomplete ? text('Finishing {0}', spec.name) : text('Bringing up {0}', spec.name),
    remarks: interruptedDrillRemarks(app, existingTopology.id),
    stepLines: [
      ...(missingDescription ? [missingDescription, text('Rebuilding {0}', existingTopology.name)] : []),
      ...stoppedNodes.map(({ name }) => text('Starting {0}', name)),
      text('Waiting until {0} is ready', spec.name),
    ],
    async run(operation) {
      for (const remark of await app.featureHooks.undoInterruptedDrills(app, existingTopology.id, operation))
        onRemark(remark);
      if (isIncomplete) await finishInterruptedTopology(app, existingTopology, operation);
      const { id, wasCreated: made } = await bringUpTopology(app, spec, operation, request);
      const warning = findActionWarningText(await app.monitor.queryNodesOrThrow(id), 'bringUp');
      if (warning) onRemark(warning);
      if (app.monitor.store.get(id)?.temporaryState === 'inUse')
        onRemark(
          text(
            'A run is using {0}. The topology’s data will be deleted when that run ends.',
            existingTopology.name,
          ),
        );
      if (!missingDescription || made) return id;
      onRemark(
        text('{0}. {1} was rebuilt from its existing volumes.', missingDescription, existingTopology.name),
      );
      // The topology's spec is fully known only after the rebuild.
      if (requestedFields)
        await assertCreatedAsRequested(app, app.monitor.store.get(id) ?? existingTopology, requestedFields);
      return id;
    },
  };
}

/** An existing topology is not changed. @throws Failure if it was created differently */
async function assertCreatedAsRequested(
  { monitor }: Application,
  { name, spec: existingSpec }: TopologySnapshot,
  requestedFields: TopologyFields,
): Promise<void> {
  const next = text(
    'Omit these options to use the existing topology as it is. You can also change it with “apply”, choose another name, or remove it first, which deletes its data.',
  );
  const differences = existingSpec ? differingFields(existingSpec, requestedFields) : [];
  if (differences.length > 0)
    throw new Failure(text('{0} exists, but was not created with {1}', name, differences.join(', ')), {
      next,
    });
  if (!monitor.containerSettings().encryptNetwork) return;
  const engine = await monitor.connect();
  if (engine.respondingMachineNames.length > 0 && !(await isNetworkEncrypted(engine, name)))
    throw new Failure(text('{0} already exists, and its network is not encrypted', name), {
      next: text('Remove it, which deletes its data, and create it again.'),
    });
}

function differingFields(existingSpec: Spec, requestedFields: TopologyFields): string[] {
  // A spec omits these where they have their defaults.
  const defaults = { tls: false, clients: 'containers', masterName: existingSpec.name };
  const values: TopologyFields = { ...defaults, ...existingSpec };
  // Ports that were taken have been replaced by others, and a seed is only for a new topology.
  return Object.entries(requestedFields)
    .filter(([field]) => !field.endsWith('Port') && field !== 'seed')
    .filter(([field, value]) => JSON.stringify(values[field]) !== JSON.stringify(value))
    .map(([field, value]) => `${field}=${value}`);
}

/** Whether a discovered topology has this name, or a Compose project whose servers are stopped. */
async function isNameUsedElsewhere({ monitor }: Application, name: string): Promise<boolean> {
  if (monitor.store.topologies.some((one) => one.origin === 'discovered' && one.name === name)) return true;
  const containers = await listAllContainers(await monitor.connect());
  return containers.some((row) => composeProjectOf(row) === name && /redis|valkey/.test(row.facts.image));
}
