import { claimedSlotsOf } from '../../core/model/cluster-facts';
import { shortId } from '../../core/model/format';
import { formatSlots } from '../../core/model/slot-ranges';
import type { IntendedRole, TopologySnapshot } from '../../core/model/snapshot';
import {
  hasContainer,
  masterOf,
  nodeAddressOf,
  nodeNameAt,
  observedRole,
  replicationOf,
  sentinelViewsOf,
} from '../../core/model/topology';
import { guardForFields, isString, objectWith, optional } from '../../core/model/util/guards';

/** What a report says about a node. It is stored with each check, because a stopped node has no role and no port. */
export interface ReportNodeInfo {
  readonly name: string;
  readonly container: string;
  readonly containerId: string;
  readonly address: string;
  readonly publishedPort: string;
  /** Empty if it did not respond. */
  readonly role: IntendedRole | '';
  /** The name or address of the node that it replicates or monitors; empty if there is none. */
  readonly master: string;
  readonly slots: string;
  /** Undefined if it did not respond, or if it was not recorded. */
  readonly version?: string | undefined;
}

export const reportNodeInfosOf = (topology: TopologySnapshot): ReportNodeInfo[] =>
  topology.nodes.filter(hasContainer).map((node) => {
    const [view] = sentinelViewsOf(node);
    const replication = replicationOf(node);
    const monitoredMaster = view && nodeNameAt(topology, view.masterIp, view.masterPort);
    const masterAddress =
      replication?.role === 'replica' ? `${replication.masterHost}:${replication.masterPort}` : '';
    return {
      name: node.name,
      container: node.container.name,
      containerId: shortId(node.container.id),
      address: nodeAddressOf(node) ?? '',
      publishedPort: `${node.container.publishedPort ?? ''}`,
      role: observedRole(node) ?? '',
      master: monitoredMaster ?? masterOf(node, topology)?.name ?? masterAddress,
      slots: formatSlots(claimedSlotsOf(node)),
      version: 'server' in node.pollResult ? node.pollResult.server.version : undefined,
    };
  });

const isReportNodeInfo = objectWith<ReportNodeInfo>({
  ...guardForFields(
    isString,
    'name',
    'container',
    'containerId',
    'address',
    'publishedPort',
    'role',
    'master',
    'slots',
  ),
  version: optional(isString),
});

export const isReportNodeInfoList = (value: unknown): value is readonly ReportNodeInfo[] =>
  Array.isArray(value) && value.every(isReportNodeInfo);
