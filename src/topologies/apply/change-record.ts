import { listTopologyContainers } from '../../core/docker/containers/list-containers';
import { writeAppliedRecord } from '../../core/docker/records/applied-records';
import { listTopologyVolumes, removeVolume } from '../../core/docker/volumes/volumes';
import { warnOnError } from '../../core/model/failure';
import type { UnfinishedChange } from '../../core/model/observed/unfinished-change';
import type { OperationContext } from '../../core/model/operation-context';
import type { Spec } from '../../core/model/spec';
import type { NodeControl } from '../../core/monitor/roles';
import { LABEL } from '../../core/stored/labels';
import type { ApplyPlan } from './apply-plan';

/** Keeps on the engine how far a change has got, so that another process can finish it. Methods throw Failure. */
export class ChangeRecord {
  #unfinished: UnfinishedChange;

  constructor(
    private readonly monitor: NodeControl,
    private readonly plan: ApplyPlan,
    private readonly operation: OperationContext,
  ) {
    const earlier = plan.topology.unfinishedChange;
    const directives = plan.steps.flatMap((step) => {
      if (step.kind === 'restart') return step.change.config?.remove ?? [];
      return step.kind === 'configure' ? [...step.values.keys()] : [];
    });
    const fields = [...new Set(plan.differences.map(({ field }) => field))];
    this.#unfinished = { leaving: [], rebalance: false, restarting: false, ...earlier, fields, directives };
  }

  /**
   * Records the progress of the change.
   * @param reachedFields fields that all nodes have now
   */
  recordProgress(progress: Partial<UnfinishedChange>, reachedFields: Partial<Spec> = {}): Promise<void> {
    this.#unfinished = { ...this.#unfinished, ...progress };
    return this.#write((spec) => ({ ...spec, ...reachedFields }) as Spec, this.#unfinished);
  }

  /** Removes the volumes of leaving nodes whose containers are gone. A new node would start with their data. */
  async removeOrphanedVolumes(): Promise<void> {
    const { leaving } = this.#unfinished;
    if (leaving.length === 0) return;
    const engine = await this.monitor.connect();
    const usedVolumes = (await listTopologyContainers(engine)).map(({ facts }) => facts.volumeName);
    for (const { name, labels } of await listTopologyVolumes(engine)) {
      if (
        labels[LABEL.topology] !== this.plan.topology.id ||
        !leaving.includes(name) ||
        usedVolumes.includes(name)
      )
        continue;
      await this.operation.proveLock?.();
      await removeVolume(engine, name);
    }
  }

  /** Restores the previous record, for a change that has left no trace. */
  withdraw(): Promise<void> {
    return this.#write((spec) => spec, this.plan.topology.unfinishedChange);
  }

  /** Keeps a repair from going on with a change that has failed or was canceled. Never rejects. */
  markAbandoned(): Promise<void> {
    return this.recordProgress({ request: undefined }).catch(
      warnOnError(this.monitor.log, 'recording the end of a change'),
    );
  }

  finish(): Promise<void> {
    const { wanted } = this.plan.goal;
    // The first sentinels of a topology get the ports that are free.
    const ports = (spec: Spec): object =>
      spec.shape === 'sentinel' ? { firstSentinelPort: spec.firstSentinelPort } : {};
    return this.#write((spec) => ({ ...wanted, ...ports(spec) }), undefined);
  }

  async #write(update: (spec: Spec) => Spec, unfinished: UnfinishedChange | undefined): Promise<void> {
    const { monitor, plan, operation } = this;
    const topology = await monitor.query(plan.topology.id, { retry: true });
    const spec = update(topology.spec ?? plan.goal.current);
    const nodes = topology.nodes.map(({ name }) => name);
    await operation.proveLock?.();
    await writeAppliedRecord(await monitor.connect(), topology, { spec, nodes, unfinished });
    await monitor.relist();
  }
}
