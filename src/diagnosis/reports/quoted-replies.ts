import { note, type SectionPart } from '../../core/document';
import type { Check, QuotedReply } from '../../core/model/checks';
import { text } from '../../core/model/text';

/** In a cluster of 100 nodes, the replies to CLUSTER NODES alone would fill 10,000 lines. */
const MAX_REPLIES = 12;

/** The commands of a check with the servers' replies, as in a terminal. A failed check is quoted in full. */
export function quotedReplies({ outcome, exchanges = [] }: Check): SectionPart[] {
  const shown = outcome === 'passed' ? exchanges.slice(0, MAX_REPLIES) : exchanges;
  if (shown.length === 0) return [];
  const lines = shown.flatMap(({ node, command, reply }) => [
    `${node}> ${command.join(' ')}`,
    ...replyLines(reply),
  ]);
  const lead =
    shown.length === exchanges.length
      ? text('The servers replied:')
      : text('The first {0} of {1} replies:', shown.length, exchanges.length);
  return [note(lead), { kind: 'lines', lines }];
}

function replyLines(reply: QuotedReply): string[] {
  if (reply === null) return ['(nil)'];
  if (typeof reply === 'number') return [`(integer) ${reply}`];
  if (typeof reply === 'string') return reply.trimEnd().split(/\r?\n/);
  if ('error' in reply) return [`(error) ${reply.error}`];
  if (reply.length === 0) return ['(empty array)'];
  return reply.flatMap((item, i) => {
    const number = `${String(i + 1).padStart(String(reply.length).length)}) `;
    return replyLines(item).map((line, row) => (row === 0 ? number : ' '.repeat(number.length)) + line);
  });
}
