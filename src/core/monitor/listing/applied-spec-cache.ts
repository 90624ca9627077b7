import type { ContainerSummary } from '../../docker/containers/container-row';
import type { Engine } from '../../docker/engine';
import { readAppliedSpecFromNode } from '../../docker/records/applied-records';
import { warnOnError } from '../../model/failure';
import type { Log } from '../../model/log';
import type { AppliedSpecRecord } from '../../model/observed/applied-record';

type AppliedRecordsById = ReadonlyMap<string, AppliedSpecRecord>;

/** Finds the changed specs whose records a prune has deleted, from the copies in the nodes' volumes. */
export class AppliedSpecCache {
  /** The copy that was found, by topology id. A copy changes only together with a new record, so it is read once. */
  readonly #specCopiesByTopology = new Map<string, AppliedSpecRecord | undefined>();

  constructor(private readonly log: Log) {}

  /**
   * The records, and the copies of those that are missing. Never rejects: a copy that cannot be read is tried again
   * next time.
   * @param isSpecUnchanged whether a topology is known to have the spec of its labels
   */
  async fillMissingRecords(
    engine: Engine,
    records: AppliedRecordsById,
    rows: readonly ContainerSummary[],
    isSpecUnchanged: (topologyId: string) => boolean,
  ): Promise<AppliedRecordsById> {
    const nodes = rows.flatMap(({ nodeLabels: labels, facts }) =>
      labels && !facts.isMachineUnreachable ? { ...labels, facts } : [],
    );
    const nodesByTopology = Map.groupBy(nodes, ({ topology }) => topology);
    for (const id of this.#specCopiesByTopology.keys())
      if (records.has(id) || !nodesByTopology.has(id)) this.#specCopiesByTopology.delete(id);
    const topologiesToRead = [...nodesByTopology].filter(
      ([id]) => !records.has(id) && !this.#specCopiesByTopology.has(id),
    );
    await Promise.all(
      topologiesToRead.map(async ([id, topologyNodes]) => {
        // The engine handles one request for a container's files at a time, and the first is asked for its completion
        // marker.
        const [first, second] = topologyNodes.toSorted((a, b) => a.index - b.index);
        const node = second && second.addition === undefined ? second : first;
        if (!node || isSpecUnchanged(id)) return void this.#specCopiesByTopology.set(id, undefined);
        await readAppliedSpecFromNode(engine, node.facts.id).then(
          (copy) => this.#specCopiesByTopology.set(id, copy),
          warnOnError(this.log, `the spec in the volume of ${node.facts.name} could not be read`),
        );
      }),
    );
    const copies = [...this.#specCopiesByTopology].flatMap(([id, copy]) =>
      copy ? [[id, copy] as const] : [],
    );
    return new Map([...copies, ...records]);
  }
}
