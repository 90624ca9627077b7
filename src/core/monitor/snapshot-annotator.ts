import type { TopologySnapshot } from '../model/snapshot';
import type { VolumeRow } from '../stored/node-volumes';

/** Adds to a store's snapshots what only a later folder knows, such as their manual mode. */
export interface SnapshotAnnotator {
  /** Reads its records from the engine before these topologies are listed. @throws Failure */
  readRecords(
    topologyIds: readonly string[],
    listVolumes: () => Promise<readonly VolumeRow[]>,
  ): Promise<void>;
  annotate(topology: TopologySnapshot): TopologySnapshot;
  /** Like `annotate`, but first learns from the new poll results of the nodes. */
  annotateAfterPoll(topology: TopologySnapshot): TopologySnapshot;
}

export const NO_ANNOTATOR: SnapshotAnnotator = {
  readRecords: async () => {},
  annotate: (topology) => topology,
  annotateAfterPoll: (topology) => topology,
};
