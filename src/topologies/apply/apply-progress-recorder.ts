import { listTopologyContainers } from '../../core/docker/containers/list-containers';
import { writeAppliedSpecRecord } from '../../core/docker/records/applied-records';
import { listTopologyVolumes, removeVolume } from '../../core/docker/volumes/volumes';
import { warnOnError } from '../../core/model/failure';
import type { UnfinishedChange } from '../../core/model/observed/unfinished-change';
import type { Spec } from '../../core/model/spec';
import { LABEL } from '../../core/stored/labels';
import type { OperationScope } from '../nodes/operation-scope';
import type { ApplyPlan } from './apply-plan';

/** Keeps on the engine how far a change has got, so that another process can finish it. Methods throw Failure. */
export class ApplyProgressRecorder {
  #unfinishedChange: UnfinishedChange;

  constructor(
    private readonly scope: OperationScope,
    private readonly plan: ApplyPlan,
  ) {
    const earlierChange = plan.topology.unfinishedChange;
    const directives = plan.steps.flatMap((step) => {
      if (step.kind === 'restart') return step.change.config?.directivesToRemove ?? [];
      return step.kind === 'configure' ? [...step.values.keys()] : [];
    });
    const fields = [...new Set(plan.differences.map(({ field }) => field))];
    this.#unfinishedChange = {
      leaving: [],
      rebalance: false,
      restarting: false,
      ...earlierChange,
      fields,
      directives,
    };
  }

  /**
   * Records the progress of the change.
   * @param reachedFields fields that all nodes have now
   */
  recordProgress(progress: Partial<UnfinishedChange>, reachedFields: Partial<Spec> = {}): Promise<void> {
    this.#unfinishedChange = { ...this.#unfinishedChange, ...progress };
    return this.#write((spec) => ({ ...spec, ...reachedFields }) as Spec, this.#unfinishedChange);
  }

  /** Removes the volumes of leaving nodes whose containers are gone. A new node would start with their data. */
  async removeOrphanedVolumes(): Promise<void> {
    const { leaving } = this.#unfinishedChange;
    if (leaving.length === 0) return;
    const engine = await this.scope.monitor.connect();
    const usedVolumes = (await listTopologyContainers(engine)).map(({ facts }) => facts.volumeName);
    for (const { name, labels } of await listTopologyVolumes(engine)) {
      if (
        labels[LABEL.topology] !== this.plan.topology.id ||
        !leaving.includes(name) ||
        usedVolumes.includes(name)
      )
        continue;
      await this.scope.operation.assertLockHeld?.();
      await removeVolume(engine, name);
    }
  }

  /** Restores the previous record, for a change that has left no trace. */
  restorePreviousRecord(): Promise<void> {
    return this.#write((spec) => spec, this.plan.topology.unfinishedChange);
  }

  /** Keeps a repair from going on with a change that has failed or was canceled. Never rejects. */
  markAbandoned(): Promise<void> {
    return this.recordProgress({ request: undefined }).catch(
      warnOnError(this.scope.monitor.log, 'recording the end of a change'),
    );
  }

  recordFinished(): Promise<void> {
    const { wantedSpec: wanted } = this.plan.goal;
    // The first sentinels of a topology get the ports that are free.
    const sentinelPortFields = (spec: Spec): object =>
      spec.shape === 'sentinel' ? { firstSentinelPort: spec.firstSentinelPort } : {};
    return this.#write((spec) => ({ ...wanted, ...sentinelPortFields(spec) }), undefined);
  }

  async #write(update: (spec: Spec) => Spec, unfinished: UnfinishedChange | undefined): Promise<void> {
    const { monitor, operation } = this.scope;
    const { plan } = this;
    const topology = await monitor.queryNodesOrThrow(plan.topology.id, { retry: true });
    const spec = update(topology.spec ?? plan.goal.currentSpec);
    const nodes = topology.nodes.map(({ name }) => name);
    await operation.assertLockHeld?.();
    await writeAppliedSpecRecord(await monitor.connect(), topology, { spec, nodes, unfinished });
    await monitor.relistTopologies();
  }
}
