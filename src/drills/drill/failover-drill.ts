import type { Application } from '../../core/application';
import { assertActionPossible } from '../../core/model/conditions';
import { requireTopologyExists } from '../../core/model/failure';
import type { ClientImpactReport } from '../../core/model/observed/program-impact';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { failOver } from '../../topologies/failover/failover';
import { toNodeRef } from '../../topologies/failover/failover-plan';
import { ConditionNotMet, waitUntil } from '../../topologies/nodes/wait';
import { EndpointProgramsObserver, type EndpointUnderDrill } from './with-programs/drill-observers';
import { DrillProgramWatcher, type DrillTimeOptions } from './with-programs/drill-programs';

const ENDPOINT_SWITCH_TIMEOUT_MS = 10_000;

/**
 * Fails over as planned maintenance would, and judges the programs that use an endpoint.
 * @param holdMs how long they get to come back
 * @throws Failure, Cancelled
 */
export async function runFailoverDrill(
  app: Application,
  topology: TopologySnapshot,
  drilledEndpoint: EndpointUnderDrill,
  holdMs: number,
  operation: OperationContext & DrillTimeOptions,
): Promise<ClientImpactReport> {
  const { traffic } = drilledEndpoint.endpoint;
  const { signal, reportStep: step, deadline, watchAfterFailoverMs: watchMs } = operation;
  const victim = toNodeRef(requireTopologyExists(topology.nodes.find(({ name }) => name === traffic.master)));
  assertActionPossible(topology, 'failOver');
  const keepClients =
    (drilledEndpoint.oldConnectionsMode ?? drilledEndpoint.endpoint.oldConnectionsMode) === 'keep';
  const plan = { victim, holdMs };
  const options = { deadline, watchAfterFailoverMs: watchMs, exitSignal: drilledEndpoint.exitSignal };
  const programs = new DrillProgramWatcher(
    new EndpointProgramsObserver(drilledEndpoint, plan),
    plan,
    options,
  );
  try {
    await programs.waitUntilWorking(signal);
    await programs.beforeFault();
    const at = Date.now();
    const { from, to, lostBytes } = await failOver(app, topology, victim.id, operation, {
      keepClientsConnected: keepClients,
    });
    await waitUntil(
      text('Waiting for the endpoint to route connections to {0}', to),
      async () => traffic.master === to || new ConditionNotMet(`it still leads to ${traffic.master}`),
      { signal, timeoutMs: ENDPOINT_SWITCH_TIMEOUT_MS },
    );
    programs.beforeUndoingFault();
    const impactsFor = await programs.waitForProgramsAndJudge(at, { signal, report: step });
    const cause = text('Planned failover from {0} to {1}', from, to);
    return { at, cause, shape: topology.shape, programs: impactsFor([{ master: from, lost: lostBytes }]) };
  } finally {
    programs.stop();
  }
}
