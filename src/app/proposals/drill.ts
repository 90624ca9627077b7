import { drillQuestion, drillWarnings } from '../../domain/clients/drill/drill-question';
import { checkedFaultMs } from '../../domain/clients/faults/fault-duration';
import { assertPossible } from '../../domain/model/conditions';
import type { DrillReport } from '../../domain/model/observed/drill-report';
import type { TopologySnapshot } from '../../domain/model/snapshot';
import type { Text } from '../../domain/model/text';
import type { DrilledPrograms } from '../../operations/drill/watch-programs';
import type { Application } from '../application';
import { bystanderWarnings, type FinishRun, planPossibleDrill, runDrill } from '../drill/drill';
import { faultNamed } from '../drill/fault-names';
import { selectNode } from '../select-node';
import type { Proposal } from './proposal';

export interface DrillRequest {
  /** The first master if omitted. */
  readonly node?: string | undefined;
  /** `kill` if omitted. */
  readonly fault?: string | undefined;
  /** How long the user's programs get to come back, ms. */
  readonly holdMs?: number | undefined;
  readonly finish?: FinishRun;
  /** What the question calls the node, if another one may be chosen later. */
  readonly victimName?: Text | undefined;
}

/** Plans a failure drill. @param through what the programs' connections pass, if anything @throws Failure */
export async function proposeDrill(
  app: Application,
  topology: TopologySnapshot,
  { node, fault = 'kill', holdMs, finish, victimName }: DrillRequest,
  through?: DrilledPrograms,
): Promise<Proposal<DrillReport>> {
  assertPossible(topology, 'drill');
  const victim = selectNode(topology, node);
  const plan = await planPossibleDrill(
    app.monitor,
    topology,
    victim,
    faultNamed(fault),
    checkedFaultMs(holdMs),
  );
  return {
    title: drillQuestion(plan, victimName),
    remarks: [
      ...bystanderWarnings(app.monitor, victim),
      ...plan.remarks,
      plan.rescue.expect,
      ...drillWarnings(plan, topology.name),
    ],
    lines: plan.steps,
    run: (operation, report = operation.step) =>
      runDrill(app, topology, plan, { ...operation, report, through }, finish),
  };
}
