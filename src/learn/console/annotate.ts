import { clusterViewOf } from '../../core/model/cluster-facts';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { findNodeAt, nodeAddressOf, runIdOf } from '../../core/model/topology';
import { clusterNodeIdOf } from './addresses';
import { splitCommandLine } from './command-line';
import { decodeUtf8 } from './typed-command';

/**
 * A piece of a reply, and the node name or decoded text to show after it. The pieces together are the printed reply.
 */
export interface AnnotatedReplyPart {
  readonly text: string;
  readonly node?: string;
  readonly decodedText?: string;
}

/** Node names by cluster id, sentinel id, run id and address. */
export function nodeNamesById(topology: TopologySnapshot): [string, string][] {
  const { nodes } = topology;
  const names = nodes.flatMap((node) => {
    const ids = [clusterNodeIdOf(node), runIdOf(node), 'myId' in node.pollResult && node.pollResult.myId];
    return [...ids, nodeAddressOf(node)].flatMap((id): [string, string][] => (id ? [[id, node.name]] : []));
  });
  // A node that is down cannot tell its id, but the others remember it.
  const knownIds = new Set(names.map(([id]) => id));
  const view = nodes.map(clusterViewOf).find(Boolean);
  for (const { id, ip, port } of view?.peers ?? []) {
    const node = knownIds.has(id) ? undefined : findNodeAt(topology, ip, port);
    if (node && !clusterNodeIdOf(node)) names.push([id, node.name]);
  }
  return names;
}

const ANNOTATABLE_TOKEN_PATTERN = /"(?:[^"\\\n]|\\.)*"|\b[\da-f]{40}\b|(?<=^-> Redirected .* at )\S+/gm;

/** Finds the ids of nodes, and strings beyond ASCII, that are shown as bytes, as by MONITOR. */
export function annotateReply(reply: string, names: ReadonlyMap<string, string>): AnnotatedReplyPart[] {
  const parts: AnnotatedReplyPart[] = [];
  let offset = 0;
  for (const { 0: match, index } of reply.matchAll(ANNOTATABLE_TOKEN_PATTERN)) {
    const nodeName =
      names.get(match.replaceAll('"', '')) ?? names.get(/^"([\da-f]{40}) /.exec(match)?.[1] ?? '');
    const decodedText = nodeName ? undefined : decodeQuotedText(match);
    if (!nodeName && !decodedText) continue;
    const text = reply.slice(offset, index + match.length);
    parts.push(nodeName ? { text, node: nodeName } : { text, decodedText: decodedText ?? '' });
    offset = index + match.length;
  }
  return [...parts, { text: reply.slice(offset) }];
}

/** Undefined for ASCII, and for bytes that are no text or would reorder the line. */
function decodeQuotedText(quoted: string): string | undefined {
  const [bytes] = /\\x[89a-f]/.test(quoted) ? (splitCommandLine(quoted) ?? []) : [];
  if (!bytes?.some((byte) => byte > 127)) return undefined;
  const decoded = decodeUtf8(bytes).replace(/[\r\n\t]+/g, ' ');
  // Joiners are part of emoji, and of words in Persian and Indic scripts.
  return /[\p{C}\uFFFD]/u.test(decoded.replace(/\u200c|\u200d/g, '')) ? undefined : decoded;
}

/** The strings beyond ASCII in a reply, for a report or a screen reader; undefined if there are none, or too many. */
export function decodedStringsInReply(reply: readonly string[]): string | undefined {
  const joined = annotateReply(reply.join('\n'), new Map())
    .flatMap(({ decodedText }) => decodedText ?? [])
    .join(', ');
  return joined === '' || joined.length > 300 ? undefined : joined;
}
