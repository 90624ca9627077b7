import { describeInRow, describeNode } from '../../core/model/health/describe';
import { someNames } from '../../core/model/node-names';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { sourceCan } from '../../core/model/sources';
import { text } from '../../core/model/text';
import { groupBy } from '../../core/model/util/group-by';
import { say, table } from './output';
import { columns, sentenceLines } from './wrap-lines';

/** With very long names, the table gets wider instead. */
const MIN_STATE_WIDTH = 40;

/**
 * A table of the nodes. A state that would make it too wide is shortened there, and spelled out once below it.
 * @param isExplained whether a node's state needs no spelling out
 */
export function nodeLines(
  topology: TopologySnapshot,
  isExplained: (node: NodeSnapshot) => boolean = () => false,
): string[] {
  const { nodes } = topology;
  const head = sourceCan(topology, 'containers') ? ['Node', 'State', 'Port'] : ['Node', 'State'];
  const nameWidth = Math.max(0, ...nodes.map(({ name }) => name.length));
  const room = Math.max(MIN_STATE_WIDTH, columns() - nameWidth - '    65535'.length);
  const described = nodes.map((node) => ({ node, state: say(describeNode(node, topology)) }));
  const rows = described.map(({ node, state }) => [
    node.name,
    state.length <= room
      ? state
      : `${say(describeInRow(node) ?? text('sentinel'))}${isExplained(node) ? '' : ' …'}`,
    `${node.container?.publishedPort ?? '–'}`,
  ]);
  const shortened = groupBy(
    described.filter(({ node, state }) => state.length > room && !isExplained(node)),
    ({ state }) => state,
  );
  return [
    ...table(
      head,
      rows.map((row) => row.slice(0, head.length)),
    ),
    ...shortened.flatMap((same) =>
      sentenceLines(`${someNames(same.map(({ node }) => node))}: ${same[0].state}`, '… '),
    ),
  ];
}
