import type { MigrationRegistry } from '../../core/activity/running-migrations';
import { Failure } from '../../core/model/failure';
import type { OperationContext } from '../../core/model/operation-context';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { type Text, text } from '../../core/model/text';
import type { Diagnoser, NodeProvisioner } from '../../core/monitor/monitor-interfaces';
import { findNodeByRef } from '../../topologies/failover/failover-plan';
import type { WriteBlocks } from '../../topologies/write-pause/write-blocks';
import type { KeyConflictResolver } from '../repair-plans/repair-plan';
import type { RepairStep } from '../repair-plans/repair-step';

export interface RepairContext {
  readonly monitor: NodeProvisioner;
  readonly migrations: MigrationRegistry;
  readonly diagnostics: Pick<Diagnoser, 'diagnose' | 'examine' | 'topologyWithEvidence'>;
  /** Asks the user to resolve conflicts that only the user can decide. */
  readonly resolveConflict: KeyConflictResolver;
}

/** A repair whose steps are being carried out. */
export interface RunningRepair extends RepairContext {
  readonly operation: OperationContext;
  /** Remarks for the result, also after a failure. Steps add to them. */
  readonly remarks: Text[];
  /** A failure for each key of which both values are kept. They fail the repair at its end. */
  readonly keyConflictFailures: Failure[];
  /** Blocks writes on the nodes whose data the repair replaces. */
  readonly writeBlocks: WriteBlocks;
}

export interface RepairStepContext extends RunningRepair {
  /** As the nodes reported it right before the step. */
  readonly topology: TopologySnapshot;
}

/** @throws Failure */
export function nodeOfStep(topology: TopologySnapshot, { node }: RepairStep): NodeSnapshot {
  const snapshot = findNodeByRef(topology, node);
  if (!snapshot) throw new Failure(text('Node {0} no longer exists.', node.name));
  return snapshot;
}
