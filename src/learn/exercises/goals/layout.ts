import { ownSlots } from '../../../core/model/cluster-facts';
import { shortId } from '../../../core/model/format';
import { formatSlots } from '../../../core/model/slot-ranges';
import type { IntendedRole, TopologySnapshot } from '../../../core/model/snapshot';
import {
  addressOf,
  hasContainer,
  masterOf,
  nameAt,
  observedRole,
  replicationOf,
  viewsOf,
} from '../../../core/model/topology';
import { each, isString, objectWith, optional } from '../../../core/model/util/guards';

/** What a report says about a node. It is stored with each check, because a stopped node has no role and no port. */
export interface NodeLayout {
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

export const layoutOf = (topology: TopologySnapshot): NodeLayout[] =>
  topology.nodes.filter(hasContainer).map((node) => {
    const [view] = viewsOf(node);
    const facts = replicationOf(node);
    const monitored = view && nameAt(topology, view.masterIp, view.masterPort);
    const replicated = facts?.role === 'replica' ? `${facts.masterHost}:${facts.masterPort}` : '';
    return {
      name: node.name,
      container: node.container.name,
      containerId: shortId(node.container.id),
      address: addressOf(node) ?? '',
      publishedPort: `${node.container.publishedPort ?? ''}`,
      role: observedRole(node) ?? '',
      master: monitored ?? masterOf(node, topology)?.name ?? replicated,
      slots: formatSlots(ownSlots(node)),
      version: 'server' in node.answer ? node.answer.server.version : undefined,
    };
  });

const isNodeLayout = objectWith<NodeLayout>({
  ...each(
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

export const isLayout = (value: unknown): value is readonly NodeLayout[] =>
  Array.isArray(value) && value.every(isNodeLayout);
