import type { ContainerRow } from '../../docker/containers/container-row';
import { LABEL } from '../../docker/labels';
import type { InterruptedDrill } from '../../model/observed/interrupted-drill';
import { readDrillRecord } from '../../stored/drill-record';

/**
 * The container with a drill's record exits by itself, with code 0, when the drill's window is gone. When it is removed
 * normally, it is killed instead.
 */
export const interruptedDrills = (rows: readonly ContainerRow[]): InterruptedDrill[] =>
  rows.flatMap(({ facts, rawLabels }) => {
    const isOrphan = facts.state === 'exited' && /^Exited \(0\)/.test(facts.status);
    const record = isOrphan ? readDrillRecord(rawLabels[LABEL.drill]) : undefined;
    return record ? [{ ...record, id: facts.id }] : [];
  });

/** That container runs for as long as its drill does. */
export const liveDrills = (rows: readonly ContainerRow[]): InterruptedDrill[] =>
  rows.flatMap(({ facts, rawLabels }) => {
    const record = facts.state === 'running' ? readDrillRecord(rawLabels[LABEL.drill]) : undefined;
    return record ? [{ ...record, id: facts.id }] : [];
  });
