import type { Application } from '../../core/application';
import { assertActionPossible } from '../../core/model/conditions';
import { requireExisting } from '../../core/model/failure';
import type { ProgramsReport } from '../../core/model/observed/program-impact';
import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { failOver } from '../../topologies/failover/failover';
import { nodeRef } from '../../topologies/failover/failover-plan';
import { NotYet, waitUntil } from '../../topologies/nodes/wait';
import { type DrilledEndpoint, EndpointPrograms } from './with-programs/drill-observers';
import { DrillProgramWatcher, type DrillTimes } from './with-programs/drill-programs';

const ENDPOINT_SWITCH_TIMEOUT_MS = 10_000;

/**
 * Fails over as planned maintenance would, and judges the programs that use an endpoint.
 * @param holdMs how long they get to come back
 * @throws Failure, Cancelled
 */
export async function drillFailover(
  app: Application,
  topology: TopologySnapshot,
  drilledEndpoint: DrilledEndpoint,
  holdMs: number,
  operation: OperationContext & DrillTimes,
): Promise<ProgramsReport> {
  const { traffic } = drilledEndpoint.endpoint;
  const { signal, step, deadline, watchMs } = operation;
  const victim = nodeRef(requireExisting(topology.nodes.find(({ name }) => name === traffic.master)));
  assertActionPossible(topology, 'failOver');
  const keepClients = (drilledEndpoint.oldConnections ?? drilledEndpoint.endpoint.oldConnections) === 'keep';
  const plan = { victim, holdMs };
  const options = { deadline, watchMs, exited: drilledEndpoint.exited };
  const programs = new DrillProgramWatcher(new EndpointPrograms(drilledEndpoint, plan), plan, options);
  try {
    await programs.waitUntilWorking(signal);
    await programs.beforeFault();
    const at = Date.now();
    const { from, to, lostBytes } = await failOver(app, topology, victim.id, operation, { keepClients });
    await waitUntil(
      text('Waiting for the endpoint to route connections to {0}', to),
      async () => traffic.master === to || new NotYet(`it still leads to ${traffic.master}`),
      { signal, timeoutMs: ENDPOINT_SWITCH_TIMEOUT_MS },
    );
    programs.beforeUndoing();
    const impacts = await programs.waitUntilSettled(at, { signal, report: step });
    const cause = text('Planned failover from {0} to {1}', from, to);
    return { at, cause, shape: topology.shape, programs: impacts([{ master: from, lost: lostBytes }]) };
  } finally {
    programs.stop();
  }
}
