import type { Application } from '../../core/application';
import { requireExisting } from '../../core/model/failure';
import { diagnosedHealth } from '../../core/model/health/topology-health';
import type { ClientAccess } from '../../core/model/observed/client-access';
import type { Examination } from '../../core/model/rules/examination';
import type { Health } from '../../core/model/snapshot';

export interface Diagnosis extends Examination {
  /** Takes the findings into account. */
  readonly health: Health;
  /** Only from {@link diagnoseForClients}. */
  readonly access?: ClientAccess | undefined;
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
  const examination = requireExisting(await diagnostics.diagnose(topologyId, signal));
  return { ...examination, health: diagnosedHealth(examination.topology, examination.findings) };
}

/** Also tries, meanwhile, whether a client on this machine can connect. @throws Failure, Cancelled */
export async function diagnoseForClients(
  app: Pick<Application, 'diagnostics'>,
  topologyId: string,
  signal?: AbortSignal,
): Promise<Diagnosis> {
  const [diagnosis, accessOf] = await Promise.all([
    diagnoseTopology(app, topologyId, signal),
    app.diagnostics.probeAsClient(topologyId),
  ]);
  return { ...diagnosis, access: accessOf(diagnosis.topology) };
}
