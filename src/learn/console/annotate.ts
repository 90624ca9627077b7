import { clusterOf } from '../../core/model/cluster-facts';
import { decode } from '../../core/model/parse/typed-command';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { addressOf, nodeAt, runIdOf } from '../../core/model/topology';
import { clusterIdOf } from './addresses';
import { splitLine } from './command-line';

/** A piece of a reply, and what to show after it. The pieces together are the printed reply. */
export interface ReplyPart {
  readonly text: string;
  readonly node?: string;
  readonly reading?: string;
}

/** Node names by cluster id, sentinel id, run id and address. */
export function namesOfNodes(topology: TopologySnapshot): [string, string][] {
  const { nodes } = topology;
  const names = nodes.flatMap((node) => {
    const ids = [clusterIdOf(node), runIdOf(node), 'myId' in node.answer && node.answer.myId];
    return [...ids, addressOf(node)].flatMap((id): [string, string][] => (id ? [[id, node.name]] : []));
  });
  // A node that is down cannot tell its id, but the others remember it.
  const known = new Set(names.map(([id]) => id));
  const view = nodes.map(clusterOf).find(Boolean);
  for (const { id, ip, port } of view?.peers ?? []) {
    const node = known.has(id) ? undefined : nodeAt(topology, ip, port);
    if (node && !clusterIdOf(node)) names.push([id, node.name]);
  }
  return names;
}

const NOTABLE = /"(?:[^"\\\n]|\\.)*"|\b[\da-f]{40}\b|(?<=^-> Redirected .* at )\S+/gm;

/** Finds the ids of nodes, and strings beyond ASCII, that are shown as bytes, as by MONITOR. */
export function annotate(reply: string, names: ReadonlyMap<string, string>): ReplyPart[] {
  const parts: ReplyPart[] = [];
  let done = 0;
  for (const { 0: found, index } of reply.matchAll(NOTABLE)) {
    const node = names.get(found.replaceAll('"', '')) ?? names.get(/^"([\da-f]{40}) /.exec(found)?.[1] ?? '');
    const reading = node ? undefined : readingOf(found);
    if (!node && !reading) continue;
    const text = reply.slice(done, index + found.length);
    parts.push(node ? { text, node } : { text, reading: reading ?? '' });
    done = index + found.length;
  }
  return [...parts, { text: reply.slice(done) }];
}

/** Undefined for ASCII, and for bytes that are no text or would reorder the line. */
function readingOf(quoted: string): string | undefined {
  const [bytes] = /\\x[89a-f]/.test(quoted) ? (splitLine(quoted) ?? []) : [];
  if (!bytes?.some((byte) => byte > 127)) return undefined;
  const words = decode(bytes).replace(/[\r\n\t]+/g, ' ');
  // Joiners are part of emoji, and of words in Persian and Indic scripts.
  return /[\p{C}\uFFFD]/u.test(words.replace(/\u200c|\u200d/g, '')) ? undefined : words;
}

/** The strings beyond ASCII in a reply, for a report or a screen reader; undefined if there are none, or too many. */
export function readableText(reply: readonly string[]): string | undefined {
  const all = annotate(reply.join('\n'), new Map())
    .flatMap(({ reading }) => reading ?? [])
    .join(', ');
  return all === '' || all.length > 300 ? undefined : all;
}
