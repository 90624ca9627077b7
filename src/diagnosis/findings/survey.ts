import type { Application } from '../../core/application';
import { diagnosedHealth } from '../../core/model/health/topology-health';
import type { FailoverCondition } from '../../core/model/rules/rule';
import type { Health, TopologySnapshot } from '../../core/model/snapshot';
import type { Text } from '../../core/model/text';
import { interruptedDrillNotes, listTopologies } from '../../topologies/find-topologies';

export interface Surveyed {
  readonly engine: string;
  readonly topology: TopologySnapshot;
  readonly health: Health;
  readonly conditions: readonly FailoverCondition[];
  /** About interrupted drills. */
  readonly notes: readonly Text[];
}

/** Lists all topologies with the same health as a diagnosis of each gives. Changes nothing. @throws Failure, Cancelled */
export async function surveyTopologies(app: Application, signal?: AbortSignal): Promise<Surveyed[]> {
  const all = (await listTopologies(app)).map(async ({ session, topology: { id } }) => {
    const examination = await session.diagnostics.diagnose(id, signal);
    // Removed in the meantime, perhaps by a job that runs beside this one.
    if (!examination) return [];
    const { topology, findings, conditions = [] } = examination;
    const notes = interruptedDrillNotes(app.at(id), id);
    return [
      { engine: session.name, topology, health: diagnosedHealth(topology, findings), conditions, notes },
    ];
  });
  return (await Promise.all(all)).flat();
}
