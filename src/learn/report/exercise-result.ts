import { type DiagramBox, formatTimestamp, noteReportPart, type ReportPart } from '../../core/document';
import { type Text, text } from '../../core/model/text';
import type { ConsoleEntry } from '../console/entry';
import { isReportNodeInfoList, type ReportNodeInfo } from '../goals/layout';

interface FinalNodeInfos {
  readonly nodes: readonly ReportNodeInfo[];
  readonly lastCheckAt?: number;
}

/** The current nodes. If none responds, the nodes as of the last check, whose time is then given. */
export function finalNodeInfosOf(
  currentNodes: readonly ReportNodeInfo[],
  entries: readonly ConsoleEntry[],
): FinalNodeInfos {
  const lastCheckEntry = currentNodes.some(({ role }) => role)
    ? undefined
    : entries.findLast(({ layout }) => isReportNodeInfoList(layout));
  return isReportNodeInfoList(lastCheckEntry?.layout)
    ? { nodes: lastCheckEntry.layout, lastCheckAt: lastCheckEntry.at }
    : { nodes: currentNodes };
}

/** The nodes now and at each check: one that is stopped has no address. */
export const allRecordedNodeInfos = (
  currentNodes: readonly ReportNodeInfo[],
  entries: readonly ConsoleEntry[],
): ReportNodeInfo[] => [
  ...currentNodes,
  ...entries.flatMap(({ layout }) => (isReportNodeInfoList(layout) ? layout : [])),
];

export const containerTable = ({ nodes }: FinalNodeInfos): ReportPart => ({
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
export function resultDiagramParts({ nodes, lastCheckAt: at }: FinalNodeInfos): ReportPart[] {
  const sentinels = nodes.filter(({ role }) => role === 'sentinel');
  return [
    ...(at
      ? [
          noteReportPart(
            text(
              'The nodes are not running. This is their state at the last check, {0}.',
              formatTimestamp(at),
            ),
          ),
        ]
      : []),
    {
      kind: 'diagram',
      rows: [sentinels, nodes.filter((node) => !sentinels.includes(node))].map(diagramBoxesOf),
    },
  ];
}

function describeRole({ role, master, slots }: ReportNodeInfo): Text {
  if (role === 'replica') return text('replica of {0}', master);
  if (role === 'sentinel') return master ? text('sentinel, monitors {0}', master) : text('sentinel');
  if (role !== 'master') return text('not responding');
  return slots ? text('master · slots {0}', slots) : text('master');
}

/** Each node with its replicas beneath it. */
function diagramBoxesOf(nodes: readonly ReportNodeInfo[]): DiagramBox[] {
  const drawnNodes = new Set<ReportNodeInfo>();
  const draw = (node: ReportNodeInfo): DiagramBox[] => {
    if (drawnNodes.has(node)) return [];
    drawnNodes.add(node);
    const { name, address, role } = node;
    const replicaBoxes = nodes.filter((one) => one.role === 'replica' && one.master === name).flatMap(draw);
    return [{ name, address, role, what: describeRole(node), below: replicaBoxes }];
  };
  // The replicas that remain after the other nodes were drawn lead to no master.
  const roots = [...nodes.filter(({ role }) => role !== 'replica'), ...nodes];
  return roots.flatMap(draw);
}
