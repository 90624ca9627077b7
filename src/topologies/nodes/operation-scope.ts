import type { OperationContext } from '../../core/model/operation-context';
import type { TopologySnapshot } from '../../core/model/snapshot';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';

/** The context that an operation passes to its steps. */
export interface OperationScope<Monitor = ServerAndContainerAccess> {
  readonly monitor: Monitor;
  readonly operation: OperationContext;
}

/** The context of an operation on one topology. Steps that need more than the snapshot has query the nodes again. */
export interface TopologyOperationScope<Monitor = ServerAndContainerAccess> extends OperationScope<Monitor> {
  readonly topology: TopologySnapshot;
}
