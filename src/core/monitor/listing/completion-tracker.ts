import type { ContainerSummary } from '../../docker/containers/container-row';
import type { Engine } from '../../docker/engine';
import { readContainerFile, statContainerFile } from '../../docker/files/files';
import {
  COMPLETION_MARKER_CONTENT,
  COMPLETION_MARKER_FILE,
  DATA_CONF_PATH,
  DATA_DIR,
} from '../../model/config/node-paths';
import { debugOnError } from '../../model/failure';
import type { Log } from '../../model/log';
import type { NodeLabels } from '../../stored/labels';
import { type LabeledNode, nodesHoldingCompletionMarker } from './topologies-from-labels';

/**
 * How long a missing marker file is not looked for again, ms: the engine mounts a container's files to find one, and
 * every event of a creation causes a listing.
 */
const MISSING_MARKER_RECHECK_DELAY_MS = 1500;

/**
 * Knows which creations and additions were finished. Labels cannot change after a container is created, so completion
 * is recorded in a marker file in the node's volume.
 */
export class CompletionTracker {
  /** Ids of the topologies that were created completely. */
  readonly completeTopologyIds = new Set<string>();
  /** Ids of the containers that joined later. */
  readonly joinedContainerIds = new Set<string>();
  /** Ids of the topologies that this window is creating. */
  readonly creatingTopologyIds = new Set<string>();
  /** Ids of the additions that are in progress in this window. */
  readonly runningAdditionIds = new Set<string>();
  /** Ids of the topologies and additions that this window has abandoned. */
  readonly abandonedIds = new Set<string>();
  /** Ids of the topologies whose marker file may also have the record of a partition. */
  readonly possiblyPartitionedIds = new Set<string>();
  /** When the marker file of a container was last found to be missing, ms. */
  readonly #markerMissingAtByContainer = new Map<string, number>();

  constructor(private readonly log: Log) {}

  /** Forgets all that was read from an engine. */
  clear(): void {
    this.completeTopologyIds.clear();
    this.joinedContainerIds.clear();
    this.possiblyPartitionedIds.clear();
    this.#markerMissingAtByContainer.clear();
  }

  /** Makes the next {@link readMarkerFiles} look for the files that were missing, however recently. */
  recheckMissingMarkers(): void {
    this.#markerMissingAtByContainer.clear();
  }

  /** The labels of the nodes that another window may still be creating or adding. */
  unfinishedNodeLabels(rows: readonly ContainerSummary[]): NodeLabels[] {
    return labeledNodes(rows)
      .filter((node) => this.#needsMarkerCheck(node))
      .map(({ nodeLabels: labels }) => labels);
  }

  /** Reads the marker files of creations and additions not yet known to be complete. */
  async readMarkerFiles(engine: Engine, rows: readonly ContainerSummary[]): Promise<void> {
    const now = Date.now();
    for (const [id, at] of this.#markerMissingAtByContainer)
      if (now - at >= MISSING_MARKER_RECHECK_DELAY_MS) this.#markerMissingAtByContainer.delete(id);
    const nodesToCheck = nodesHoldingCompletionMarker(labeledNodes(rows)).filter(
      (node) => this.#needsMarkerCheck(node) && !this.#markerMissingAtByContainer.has(node.facts.id),
    );
    await Promise.all(
      nodesToCheck.map(async ({ nodeLabels: labels, facts }) => {
        const logReadError = debugOnError(this.log, `the marker file of ${facts.name} could not be read`);
        const bytes = await readMarkerFileSize(engine, labels, facts.id).catch(logReadError);
        if (bytes === undefined) {
          this.#markerMissingAtByContainer.set(facts.id, now);
          return;
        }
        this.completeTopologyIds.add(labels.topology);
        if (bytes > COMPLETION_MARKER_CONTENT.length) this.possiblyPartitionedIds.add(labels.topology);
        if (labels.addition !== undefined) this.joinedContainerIds.add(facts.id);
      }),
    );
  }

  /** Whether a node's marker has not been read, and is not one that this window is about to write. */
  #needsMarkerCheck({ nodeLabels: labels, facts }: LabeledNode): boolean {
    if (this.creatingTopologyIds.has(labels.topology)) return false;
    if (labels.addition === undefined) return !this.completeTopologyIds.has(labels.topology);
    return !this.joinedContainerIds.has(facts.id) && !this.runningAdditionIds.has(labels.addition);
  }
}

const labeledNodes = (rows: readonly ContainerSummary[]): LabeledNode[] =>
  rows.flatMap(({ nodeLabels: labels, facts }) => (labels ? [{ nodeLabels: labels, facts }] : []));

/**
 * The size of a node's marker file in bytes, or undefined if its volume does not show that its creation was finished.
 * If the first node is gone with the marker, the creation counts as finished if the next node was connected to the
 * others: only seeding comes after that, and then every node has the marker.
 */
async function readMarkerFileSize(
  engine: Engine,
  labels: NodeLabels,
  containerId: string,
): Promise<number | undefined> {
  const markerFile = await statContainerFile(engine, containerId, `${DATA_DIR}/${COMPLETION_MARKER_FILE}`);
  if (markerFile) return markerFile.bytes;
  if (labels.addition !== undefined || labels.index === 0 || labels.spec?.seeded) return undefined;
  return hasConfigRewriteHeader(
    (await readContainerFile(engine, containerId, DATA_CONF_PATH))?.toString() ?? '',
  )
    ? 0
    : undefined;
}

/** Whether a node's configuration was saved by its server, which first happens when the nodes are connected. */
export const hasConfigRewriteHeader = (configuration: string): boolean =>
  /^# Generated by CONFIG REWRITE/m.test(configuration);
