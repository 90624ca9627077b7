import type { Application } from '../../core/application';
import { topologyHealthWithFindings } from '../../core/model/health/topology-health';
import type { FailoverCondition } from '../../core/model/rules/examination';
import type { Health, TopologySnapshot } from '../../core/model/snapshot';
import type { Text } from '../../core/model/text';
import { interruptedDrillRemarks, listTopologies } from '../../topologies/find-topologies';

export interface TopologyHealthSummary {
  readonly engine: string;
  readonly topology: TopologySnapshot;
  readonly health: Health;
  readonly failoverConditions: readonly FailoverCondition[];
  readonly interruptedDrillNotes: readonly Text[];
}

/** Lists all topologies with the same health as a diagnosis of each gives. Changes nothing. @throws Failure, Cancelled */
export async function diagnoseAllTopologies(
  app: Application,
  signal?: AbortSignal,
): Promise<TopologyHealthSummary[]> {
  const summaries = (await listTopologies(app)).map(async ({ session, topology: { id } }) => {
    const examination = await session.diagnostics.diagnose(id, signal);
    // Removed in the meantime, perhaps by a job that runs beside this one.
    if (!examination) return [];
    const { topology, findings, failoverConditions: conditions = [] } = examination;
    const notes = interruptedDrillRemarks(app.contextForEngineOf(id), id);
    return [
      {
        engine: session.name,
        topology,
        health: topologyHealthWithFindings(topology, findings),
        failoverConditions: conditions,
        interruptedDrillNotes: notes,
      },
    ];
  });
  return (await Promise.all(summaries)).flat();
}
