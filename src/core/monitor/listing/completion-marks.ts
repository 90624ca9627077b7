import type { ContainerRow } from '../../docker/containers/container-row';
import type { Engine } from '../../docker/engine';
import { readContainerFile, statFile } from '../../docker/files/files';
import {
  COMPLETION_MARKER_CONTENT,
  COMPLETION_MARKER_FILE,
  DATA_CONF_PATH,
  DATA_DIR,
} from '../../model/config/node-paths';
import { debugOnError } from '../../model/failure';
import type { Log } from '../../model/log';
import type { NodeLabels } from '../../stored/labels';
import { type LabeledNode, nodesWithCompletionMark } from './topologies-from-labels';

/**
 * How long a missing marker file is not looked for again, ms: the engine mounts a container's files to find one, and
 * every event of a creation causes a listing.
 */
const MISSING_MARK_RECHECK_DELAY_MS = 1500;

/**
 * Knows which creations and additions were finished. Labels cannot change after a container is created, so completion
 * is recorded in a marker file in the node's volume.
 */
export class CompletionMarks {
  /** Ids of the topologies that were created completely. */
  readonly complete = new Set<string>();
  /** Ids of the containers that joined later. */
  readonly joined = new Set<string>();
  /** Ids of the topologies that this window is creating. */
  readonly creating = new Set<string>();
  /** Ids of the additions that are in progress in this window. */
  readonly adding = new Set<string>();
  /** Ids of the topologies and additions that this window has abandoned. */
  readonly failed = new Set<string>();
  /** Ids of the topologies whose marker file may also have the record of a partition. */
  readonly mayBePartitioned = new Set<string>();
  /** When the marker file of a container was last found to be missing, ms. */
  readonly #missingMarkTimes = new Map<string, number>();

  constructor(private readonly log: Log) {}

  /** Forgets all that was read from an engine. */
  clear(): void {
    this.complete.clear();
    this.joined.clear();
    this.mayBePartitioned.clear();
    this.#missingMarkTimes.clear();
  }

  /** Makes the next {@link read} look for the files that were missing, however recently. */
  retryMissing(): void {
    this.#missingMarkTimes.clear();
  }

  /** The labels of the nodes that another window may still be creating or adding. */
  unfinished(rows: readonly ContainerRow[]): NodeLabels[] {
    return labeledNodes(rows)
      .filter((node) => this.#needsMarkCheck(node))
      .map(({ labels }) => labels);
  }

  /** Reads the marker files of creations and additions not yet known to be complete. */
  async read(engine: Engine, rows: readonly ContainerRow[]): Promise<void> {
    const now = Date.now();
    for (const [id, at] of this.#missingMarkTimes)
      if (now - at >= MISSING_MARK_RECHECK_DELAY_MS) this.#missingMarkTimes.delete(id);
    const nodesToCheck = nodesWithCompletionMark(labeledNodes(rows)).filter(
      (node) => this.#needsMarkCheck(node) && !this.#missingMarkTimes.has(node.facts.id),
    );
    await Promise.all(
      nodesToCheck.map(async ({ labels, facts }) => {
        const logReadError = debugOnError(this.log, `the marker file of ${facts.name} could not be read`);
        const bytes = await readMarkSize(engine, labels, facts.id).catch(logReadError);
        if (bytes === undefined) {
          this.#missingMarkTimes.set(facts.id, now);
          return;
        }
        this.complete.add(labels.topology);
        if (bytes > COMPLETION_MARKER_CONTENT.length) this.mayBePartitioned.add(labels.topology);
        if (labels.addition !== undefined) this.joined.add(facts.id);
      }),
    );
  }

  /** Whether a node's marker has not been read, and is not one that this window is about to write. */
  #needsMarkCheck({ labels, facts }: LabeledNode): boolean {
    if (this.creating.has(labels.topology)) return false;
    if (labels.addition === undefined) return !this.complete.has(labels.topology);
    return !this.joined.has(facts.id) && !this.adding.has(labels.addition);
  }
}

const labeledNodes = (rows: readonly ContainerRow[]): LabeledNode[] =>
  rows.flatMap(({ labels, facts }) => (labels ? [{ labels, facts }] : []));

/**
 * The size of a node's mark in bytes, or undefined if its volume does not show that its creation was finished. If the
 * first node is gone with the mark, the creation counts as finished if the next node was connected to the others: only
 * seeding comes after that, and then every node has the mark.
 */
async function readMarkSize(
  engine: Engine,
  labels: NodeLabels,
  containerId: string,
): Promise<number | undefined> {
  const mark = await statFile(engine, containerId, `${DATA_DIR}/${COMPLETION_MARKER_FILE}`);
  if (mark) return mark.bytes;
  if (labels.addition !== undefined || labels.index === 0 || labels.spec?.seeded) return undefined;
  return wasRewrittenByServer(
    (await readContainerFile(engine, containerId, DATA_CONF_PATH))?.toString() ?? '',
  )
    ? 0
    : undefined;
}

/** Whether a node's configuration was saved by its server, which first happens when the nodes are connected. */
export const wasRewrittenByServer = (configuration: string): boolean =>
  /^# Generated by CONFIG REWRITE/m.test(configuration);
