import { type DiagramBox, formatTimestamp, notePart, type SectionPart } from '../../core/document';
import { type Text, text } from '../../core/model/text';
import type { ConsoleEntry } from '../console/entry';
import { isLayout, type NodeLayout } from '../goals/layout';

interface FinalLayout {
  readonly nodes: readonly NodeLayout[];
  readonly at?: number;
}

/** The current nodes. If none responds, the nodes as of the last check, whose time is then given. */
export function finalLayout(
  currentNodes: readonly NodeLayout[],
  entries: readonly ConsoleEntry[],
): FinalLayout {
  const check = currentNodes.some(({ role }) => role)
    ? undefined
    : entries.findLast(({ layout }) => isLayout(layout));
  return isLayout(check?.layout) ? { nodes: check.layout, at: check.at } : { nodes: currentNodes };
}

/** The nodes now and at each check: one that is stopped has no address. */
export const allLayoutsOf = (
  currentNodes: readonly NodeLayout[],
  entries: readonly ConsoleEntry[],
): NodeLayout[] => [...currentNodes, ...entries.flatMap(({ layout }) => (isLayout(layout) ? layout : []))];

export const containerTable = ({ nodes }: FinalLayout): SectionPart => ({
  kind: 'grid',
  head: [
    text('Container'),
    text('Address'),
    text('Published port'),
    text('Final role'),
    text('Container id'),
  ],
  rows: nodes.map((node) => [
    node.container,
    node.address,
    node.publishedPort,
    describeRole(node),
    node.containerId,
  ]),
});

/** What a learner has built, as a diagram. */
export function resultParts({ nodes, at }: FinalLayout): SectionPart[] {
  const sentinels = nodes.filter(({ role }) => role === 'sentinel');
  return [
    ...(at
      ? [
          notePart(
            text(
              'The nodes are not running. This is their state at the last check, {0}.',
              formatTimestamp(at),
            ),
          ),
        ]
      : []),
    { kind: 'diagram', rows: [sentinels, nodes.filter((node) => !sentinels.includes(node))].map(boxesOf) },
  ];
}

function describeRole({ role, master, slots }: NodeLayout): Text {
  if (role === 'replica') return text('replica of {0}', master);
  if (role === 'sentinel') return master ? text('sentinel, monitors {0}', master) : text('sentinel');
  if (role !== 'master') return text('not responding');
  return slots ? text('master · slots {0}', slots) : text('master');
}

/** Each node with its replicas beneath it. */
function boxesOf(nodes: readonly NodeLayout[]): DiagramBox[] {
  const drawn = new Set<NodeLayout>();
  const draw = (node: NodeLayout): DiagramBox[] => {
    if (drawn.has(node)) return [];
    drawn.add(node);
    const { name, address, role } = node;
    const replicaBoxes = nodes.filter((one) => one.role === 'replica' && one.master === name).flatMap(draw);
    return [{ name, address, role, what: describeRole(node), below: replicaBoxes }];
  };
  // The replicas that remain after the other nodes were drawn lead to no master.
  const roots = [...nodes.filter(({ role }) => role !== 'replica'), ...nodes];
  return roots.flatMap(draw);
}
