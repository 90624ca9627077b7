import { portRangeOf, type Spec } from '../../core/model/spec';
import { text } from '../../core/model/text';
import type { NodeProvisioner } from '../../core/monitor/monitor-interfaces';
import { removeAndWaitForPortRelease, withFreePortRanges } from '../create/choose-ports';
import { createTopology, type InitialDataLoader } from '../create/create-topology';
import { createSecrets } from '../create/new-secrets';
import { formatPortRange } from '../create/spec-summary';
import type { TopologyOperationScope } from '../nodes/operation-scope';
import { removeTopologyResources } from '../removal/remove-topology';
import { assertCreationNotRunning, readSpecIfNeverUsed } from './interrupted-creation';

const formatPorts = (spec: Spec): string =>
  [
    formatPortRange(portRangeOf(spec, 'firstPort')),
    ...(spec.shape === 'sentinel' ? [formatPortRange(portRangeOf(spec, 'firstSentinelPort'))] : []),
  ].join(', ');

/** The options for a topology that is created again. */
interface RecreationOptions {
  /** By default, the spec of the interrupted creation. */
  readonly spec?: Spec | undefined;
  /** Identifies the topology file that asks for it. */
  readonly topologyFileId?: string;
  /** Generated if it is needed and omitted. */
  readonly password?: string | undefined;
  readonly prepareSeed?: () => Promise<InitialDataLoader | undefined>;
  /** Refuses a spec whose required ports are taken. It is called once the first attempt has released its own. */
  readonly assertPortsFree?: () => Promise<void>;
}

/**
 * Finishes a creation that was killed before all containers existed, by beginning again under the same id. It cannot be
 * continued, because its passwords and addresses were only in the memory of its process.
 * @returns false, having changed nothing, if the topology is in another state, may hold data, or lacks its seed
 * @throws Failure, Cancelled
 */
export async function restartInterruptedCreation(
  scope: TopologyOperationScope<NodeProvisioner>,
  {
    spec: requestedSpec,
    topologyFileId: file,
    password,
    prepareSeed,
    assertPortsFree,
  }: RecreationOptions = {},
): Promise<boolean> {
  const { monitor, topology, operation } = scope;
  const { id, name, state, nodes, missingParts: missing } = topology;
  if (state !== 'partial') return false;
  // Before its first container exists, a creation that is running looks the same.
  await assertCreationNotRunning(monitor, topology);
  const hasOnlyNetwork = nodes.length === 0 && !missing;
  const originalSpec = hasOnlyNetwork ? requestedSpec : await readSpecIfNeverUsed(scope);
  if (!originalSpec) return false;
  // What can still be refused comes before anything is removed.
  const spec = requestedSpec ?? originalSpec;
  const secrets = createSecrets(spec, password);
  const loadData = await prepareSeed?.();
  if (spec.seeded && !loadData) return false;
  operation.reportStep(
    text(
      'The creation of {0} was interrupted before the topology had any data, so it is being created again',
      name,
    ),
  );
  const engine = await monitor.connect();
  await operation.assertLockHeld?.();
  await removeAndWaitForPortRelease(
    engine,
    () => removeTopologyResources(engine, id, operation.assertLockHeld),
    operation.signal,
  );
  monitor.credentials.forget(id);
  await monitor.refresh();
  const origin = { id, topologyFileId: file || topology.topologyFileId, loadData };
  await assertPortsFree?.();
  const specWithFreePorts = await withFreePortRanges(engine, spec);
  await createTopology({ monitor, operation }, specWithFreePorts, secrets, origin);
  if (formatPorts(specWithFreePorts) !== formatPorts(spec))
    (operation.onRemark ?? operation.reportStep)(
      text(
        'The ports that {0} was to have ({1}) are not all free, so it has {2} instead.',
        name,
        formatPorts(spec),
        formatPorts(specWithFreePorts),
      ),
    );
  return true;
}
