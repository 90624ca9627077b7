import { homedir } from 'node:os';
import { resolveEngineEndpoint } from '../../src/core/docker/endpoint';
import { shortId } from '../../src/core/model/format';
import { silentLog } from '../../src/core/model/log';
import type { OperationContext } from '../../src/core/model/operation-context';
import type { TopologySnapshot } from '../../src/core/model/snapshot';
import { defaultSpec } from '../../src/core/model/spec';
import { observedRole, requireContainer } from '../../src/core/model/topology';
import type { EngineMonitor } from '../../src/core/monitor/engine-monitor';
import { createEngineMonitor } from '../../src/features';
import { withFreePortRanges } from '../../src/topologies/create/choose-ports';
import { createTopology } from '../../src/topologies/create/create-topology';
import { removeTopology } from '../../src/topologies/removal/remove-topology';
import type { Say } from '../../test/lab/say';

/** The sample topology, as described by `npm start`. */
export interface Sample {
  readonly id: string;
  readonly image: string;
  readonly nodes: readonly SampleNode[];
}

export interface SampleNode {
  readonly name: string;
  readonly role: string;
  /** The address that it has on this machine. */
  readonly address: string;
  readonly port: number | string;
  readonly containerId: string;
}

/** Tests choose another name, so that they leave the developer's own sample alone. */
const NAME = process.env.LAB_SAMPLE ?? 'sample';

/** The sample's row in the tree (label and description) once it is healthy. */
export const healthySampleRow = new RegExp(`^${NAME}\\b.*2 of 2 replicas in sync.*3 of 3 sentinels agree`);

/** Runs an action with a monitor of the engine that `docker` uses. */
async function withLab<T>(act: (monitor: EngineMonitor) => Promise<T>): Promise<T> {
  const monitor = createEngineMonitor({
    endpoint: () => resolveEngineEndpoint({ env: process.env, home: homedir() }),
    log: silentLog,
  });
  try {
    await monitor.refresh();
    return await act(monitor);
  } finally {
    monitor.dispose();
  }
}

const quietly: OperationContext = { signal: new AbortController().signal, reportStep() {} };

const sampleIn = (monitor: EngineMonitor): TopologySnapshot | undefined =>
  monitor.store.topologies.find((t) => t.name === NAME);

/**
 * Creates the sample Sentinel topology with the extension's own code, or uses the one that an earlier `npm start --
 * --keep` left.
 */
export function makeSample(image: string, say: Say): Promise<Sample> {
  return withLab(async (monitor) => {
    if (sampleIn(monitor)) {
      say('using the sample topology from last time');
    } else {
      say('creating a sample topology: 1 master, 2 replicas, 3 sentinels');
      const spec = await withFreePortRanges(await monitor.connect(), defaultSpec('sentinel', NAME, image));
      await createTopology({ monitor, operation: quietly }, spec, {});
      await monitor.refresh();
    }
    const sample = sampleIn(monitor);
    if (!sample) throw new Error(`the topology "${NAME}" was removed right after it was created`);
    const { id, spec, nodes } = sample;
    return {
      id,
      image: spec?.image ?? image,
      nodes: nodes.map((node) => ({
        name: node.name,
        role: observedRole(node) ?? requireContainer(node).status,
        address: '127.0.0.1',
        port: node.container?.publishedPort ?? 'none',
        containerId: shortId(requireContainer(node).id),
      })),
    };
  });
}

/** Removes the sample topology with its containers, network and volumes. Does nothing if there is none. */
export function removeSample(): Promise<void> {
  return withLab(async (monitor) => {
    const sample = sampleIn(monitor);
    if (sample) await removeTopology({ monitor, operation: quietly }, sample.id);
  });
}
