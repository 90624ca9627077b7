import { LABEL } from '../../stored/labels';
import type { ContainerSummary } from '../containers/container-row';
import { listHelperContainers } from '../containers/list-containers';
import type { Engine } from '../engine';

/** A pin that was not started within this time never will be, ms. */
const PIN_START_TIMEOUT_MS = 60_000;

export interface RunMarkerContainer {
  readonly containerId: string;
  readonly state: 'starting' | 'connected' | 'disconnected';
}

/** The pins of all runs, by the id of their topology. @throws Failure */
export async function readRunMarkerContainers(engine: Engine): Promise<Map<string, RunMarkerContainer>> {
  const rows = await listHelperContainers(engine, LABEL.pinnedTopology);
  return new Map(
    rows.map((row) => [
      row.rawLabels[LABEL.pinnedTopology] ?? '',
      { containerId: row.facts.id, state: pinStateOf(row) },
    ]),
  );
}

function pinStateOf({
  facts: { state, isMachineUnreachable: machineIsAway },
  createdAt,
}: ContainerSummary): RunMarkerContainer['state'] {
  if (machineIsAway) return 'connected';
  if (state === 'created') return Date.now() - createdAt > PIN_START_TIMEOUT_MS ? 'disconnected' : 'starting';
  return state === 'exited' || state === 'dead' ? 'disconnected' : 'connected';
}
