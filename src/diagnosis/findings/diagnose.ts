import type { Application } from '../../core/application';
import { requireTopologyExists } from '../../core/model/failure';
import { topologyHealthWithFindings } from '../../core/model/health/topology-health';
import type { ClientAccess } from '../../core/model/observed/client-access';
import type { TopologyExamination } from '../../core/model/rules/examination';
import type { Health } from '../../core/model/snapshot';

export interface Diagnosis extends TopologyExamination {
  /** Takes the findings into account. */
  readonly health: Health;
  /** Only from {@link diagnoseWithClientAccess}. */
  readonly clientAccess?: ClientAccess | undefined;
}

/**
 * Finds in one call what the editor finds by watching a topology. Its nodes should just have been queried. Takes a few
 * seconds longer if something is unsettled. Changes nothing.
 * @throws Failure, Cancelled
 */
export async function diagnoseTopology(
  { diagnostics }: Pick<Application, 'diagnostics'>,
  topologyId: string,
  signal?: AbortSignal,
): Promise<Diagnosis> {
  const examination = requireTopologyExists(await diagnostics.diagnose(topologyId, signal));
  return { ...examination, health: topologyHealthWithFindings(examination.topology, examination.findings) };
}

/** Also tries, meanwhile, whether a client on this machine can connect. @throws Failure, Cancelled */
export async function diagnoseWithClientAccess(
  app: Pick<Application, 'diagnostics'>,
  topologyId: string,
  signal?: AbortSignal,
): Promise<Diagnosis> {
  const [diagnosis, accessFromProbe] = await Promise.all([
    diagnoseTopology(app, topologyId, signal),
    app.diagnostics.probeAsClient(topologyId),
  ]);
  return { ...diagnosis, clientAccess: accessFromProbe(diagnosis.topology) };
}
