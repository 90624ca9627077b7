import { isCommand } from '../../core/model/parse/typed-command';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { dataNodes } from '../../core/model/topology';
import { addressAt, addressWords, clusterIdOf, idAt } from './addresses';

export interface NodeCompletion {
  readonly name: string;
  /** The whole line, with the node's id or address. */
  readonly line: string;
}

/** The nodes that fit where a line ends in the beginning of an id or an address, in a part of a name, or in a space. */
export function nodeCompletions(
  line: string,
  from: NodeSnapshot,
  topology: TopologySnapshot,
): NodeCompletion[] {
  const words = line.trimStart().split(/ +/);
  const last = words.length - 1;
  const begun = words.at(-1) ?? '';
  const isId = idAt(words) === last;
  if (line.includes('\n') || (!isId && addressAt(words) !== last)) return [];
  const mayBeItself = isCommand(words, 'CLUSTER SETSLOT', 'CLUSTER REPLICAS', 'CLUSTER SLAVES');
  return dataNodes(topology).flatMap((node) => {
    const value = isId ? clusterIdOf(node) : addressWords(node);
    const fits = value?.startsWith(begun) || node.name.startsWith(begun) || `${node.port}`.startsWith(begun);
    return value && fits && (mayBeItself || node.id !== from.id)
      ? { name: node.name, line: line.slice(0, line.length - begun.length) + value }
      : [];
  });
}
