import { type Expected, type Nodes, PLACEHOLDER } from '../../../core/model/exercise-plan';
import { Failure } from '../../../core/model/failure';
import { decode, type TypedReply } from '../../../core/model/parse/typed-command';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import { redirectionIn } from '../../console/addresses';
import { splitLine } from '../../console/command-line';
import { whyNotAllowed } from './allowed-commands';
import type { Answered, Clients } from './clients';
import { filledIn } from './plan-nodes';

/** Nodes that disagree about a slot would otherwise send a command back and forth. */
const MAX_REDIRECTIONS = 5;

export interface Sending {
  readonly clients: Clients;
  readonly topology: TopologySnapshot;
  readonly on: Nodes;
  readonly isCheck: boolean;
}

/** Sends a line of a plan. Only `current-master` follows redirections. @throws Failure, Cancelled */
export async function sendLine(
  { clients, topology, on, isCheck }: Sending,
  first: NodeSnapshot,
  line: string,
): Promise<Answered> {
  const given = splitLine(line) ?? [];
  // The file has been checked, but the plan comes from a label.
  const refusal = whyNotAllowed(given.map(decode), isCheck);
  if (refusal) throw new Failure(text('A command of the exercise was not sent'), { next: refusal });
  const password = await clients.passwordOf(first);
  const command = given.map((bytes) => {
    const word = decode(bytes);
    if (word.search(PLACEHOLDER) < 0) return bytes;
    const unknown = word.match(PLACEHOLDER)?.find((one) => filledIn(one, topology) === one);
    if (unknown) throw new Failure(text('{0} is unknown, because that node is not responding', unknown));
    return Buffer.from(filledIn(word, topology, password ?? ''));
  });
  const follows = [on].flat().includes('current-master');
  for (let node = first, left = MAX_REDIRECTIONS; ; left--) {
    const answered = await clients.send(node, command);
    const { reply } = answered;
    const next = follows && reply.kind === 'error' ? redirectionIn(reply.value, node, topology) : undefined;
    if (!next?.to || left === 0) return answered;
    node = next.to;
    if (next.kind === 'ASK') await clients.send(node, [Buffer.from('ASKING')]);
  }
}

function plain(reply: TypedReply): string {
  if (reply.kind === 'nil') return '(nil)';
  if (reply.kind === 'array') return reply.items.map(plain).join(' ');
  return reply.kind === 'string' ? decode(reply.bytes) : reply.value;
}

function fieldOf(reply: TypedReply, name: string): string | undefined {
  if (reply.kind !== 'array')
    return plain(reply)
      .split(/\r?\n/)
      .find((line) => line.startsWith(`${name}:`))
      ?.slice(name.length + 1);
  const at = reply.items.findIndex((item, i) => i % 2 === 0 && plain(item) === name);
  const value = at < 0 ? undefined : reply.items[at + 1];
  return value && plain(value);
}

export const expectsSomething = ({ is, contains, atLeast }: Expected): boolean =>
  [is, contains, atLeast].some((one) => one !== undefined);

/** @returns the reply, or only the field that is compared, and how it differs from what is expected */
export function compare(
  { seen, reply }: Answered,
  { field, is, contains, atLeast }: Expected,
  topology: TopologySnapshot,
): { readonly seen: Answered['seen']; readonly differs?: Text | undefined } {
  const value = field === undefined ? plain(reply) : fieldOf(reply, field);
  const { node, line } = seen;
  if (value === undefined)
    return {
      seen,
      differs: text(
        'The reply of {0} to {1} has no field {2}: {3}',
        node,
        line,
        field ?? '',
        plain(reply).slice(0, 80),
      ),
    };
  const [exact, part] = [is, contains].map((one) =>
    one === undefined ? one : filledIn(String(one), topology),
  );
  const about = [node, field ?? line, value.slice(0, 200)] as const;
  let differs: Text | undefined;
  if (exact !== undefined && value !== exact)
    differs = text('On {0}, {1} gives “{2}”, not “{3}”.', ...about, exact);
  else if (part !== undefined && !value.includes(part))
    differs = text('On {0}, {1} gives “{2}”, without “{3}”.', ...about, part);
  else if (atLeast !== undefined && !(value !== '' && Number(value) >= atLeast))
    differs = text('On {0}, {1} gives “{2}”, not {3} or more.', ...about, atLeast);
  return { seen: field === undefined ? seen : { node, line, reply: [`${field}:${value}`] }, differs };
}
