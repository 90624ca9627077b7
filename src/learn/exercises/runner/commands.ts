import { Failure } from '../../../core/model/failure';
import type { NodeSnapshot, TopologySnapshot } from '../../../core/model/snapshot';
import { type Text, text } from '../../../core/model/text';
import {
  EXERCISE_PLACEHOLDER,
  type NodeSelector,
  type ReplyExpectation,
} from '../../../core/stored/exercise-plan';
import { parseConsoleRedirection } from '../../console/addresses';
import { splitCommandLine } from '../../console/command-line';
import { decodeUtf8, type RespReply } from '../../console/typed-command';
import { whyCommandNotAllowed } from './allowed-commands';
import type { ExerciseCommandResponse, ExerciseConnections } from './clients';
import { fillExercisePlaceholders } from './plan-nodes';

/** Nodes that disagree about a slot would otherwise send a command back and forth. */
const MAX_REDIRECTIONS = 5;

export interface ExerciseSendContext {
  readonly connections: ExerciseConnections;
  readonly topology: TopologySnapshot;
  readonly nodeSelector: NodeSelector;
  readonly isForCheck: boolean;
}

/** Sends a line of a plan. Only `current-master` follows redirections. @throws Failure, Cancelled */
export async function sendExerciseCommand(
  { connections: clients, topology, nodeSelector: on, isForCheck }: ExerciseSendContext,
  firstNode: NodeSnapshot,
  line: string,
): Promise<ExerciseCommandResponse> {
  const rawArgs = splitCommandLine(line) ?? [];
  // The file has been checked, but the plan comes from a label.
  const whyNotAllowed = whyCommandNotAllowed(rawArgs.map(decodeUtf8), isForCheck);
  if (whyNotAllowed)
    throw new Failure(text('A command of the exercise was not sent'), { next: whyNotAllowed });
  const password = await clients.passwordOf(firstNode);
  const command = rawArgs.map((bytes) => {
    const arg = decodeUtf8(bytes);
    if (arg.search(EXERCISE_PLACEHOLDER) < 0) return bytes;
    const unknownPlaceholder = arg
      .match(EXERCISE_PLACEHOLDER)
      ?.find((one) => fillExercisePlaceholders(one, topology) === one);
    if (unknownPlaceholder)
      throw new Failure(text('{0} is unknown, because that node is not responding', unknownPlaceholder));
    return Buffer.from(fillExercisePlaceholders(arg, topology, password ?? ''));
  });
  const followsRedirections = [on].flat().includes('current-master');
  for (let node = firstNode, redirectionsLeft = MAX_REDIRECTIONS; ; redirectionsLeft--) {
    const response = await clients.send(node, command);
    const { reply } = response;
    const redirection =
      followsRedirections && reply.kind === 'error'
        ? parseConsoleRedirection(reply.value, node, topology)
        : undefined;
    if (!redirection?.to || redirectionsLeft === 0) return response;
    node = redirection.to;
    if (redirection.kind === 'ASK') await clients.send(node, [Buffer.from('ASKING')]);
  }
}

function replyToString(reply: RespReply): string {
  if (reply.kind === 'nil') return '(nil)';
  if (reply.kind === 'array') return reply.items.map(replyToString).join(' ');
  return reply.kind === 'string' ? decodeUtf8(reply.bytes) : reply.value;
}

function replyFieldOf(reply: RespReply, name: string): string | undefined {
  if (reply.kind !== 'array')
    return replyToString(reply)
      .split(/\r?\n/)
      .find((line) => line.startsWith(`${name}:`))
      ?.slice(name.length + 1);
  const nameIndex = reply.items.findIndex((item, i) => i % 2 === 0 && replyToString(item) === name);
  const value = nameIndex < 0 ? undefined : reply.items[nameIndex + 1];
  return value && replyToString(value);
}

export const hasReplyCondition = ({ is, contains, atLeast }: ReplyExpectation): boolean =>
  [is, contains, atLeast].some((one) => one !== undefined);

/** @returns the reply, or only the field that is compared, and how it differs from what is expected */
export function compareReplyToExpectation(
  { recordedReply: seen, reply }: ExerciseCommandResponse,
  { field, is, contains, atLeast }: ReplyExpectation,
  topology: TopologySnapshot,
): { readonly seen: ExerciseCommandResponse['recordedReply']; readonly mismatchMessage?: Text | undefined } {
  const value = field === undefined ? replyToString(reply) : replyFieldOf(reply, field);
  const { node, line } = seen;
  if (value === undefined)
    return {
      seen,
      mismatchMessage: text(
        'The reply of {0} to {1} has no field {2}: {3}',
        node,
        line,
        field ?? '',
        replyToString(reply).slice(0, 80),
      ),
    };
  const [expectedValue, expectedPart] = [is, contains].map((one) =>
    one === undefined ? one : fillExercisePlaceholders(String(one), topology),
  );
  const messageArgs = [node, field ?? line, value.slice(0, 200)] as const;
  let mismatchMessage: Text | undefined;
  if (expectedValue !== undefined && value !== expectedValue)
    mismatchMessage = text('On {0}, {1} gives “{2}”, not “{3}”.', ...messageArgs, expectedValue);
  else if (expectedPart !== undefined && !value.includes(expectedPart))
    mismatchMessage = text('On {0}, {1} gives “{2}”, without “{3}”.', ...messageArgs, expectedPart);
  else if (atLeast !== undefined && !(value !== '' && Number(value) >= atLeast))
    mismatchMessage = text('On {0}, {1} gives “{2}”, not {3} or more.', ...messageArgs, atLeast);
  return { seen: field === undefined ? seen : { node, line, reply: [`${field}:${value}`] }, mismatchMessage };
}
