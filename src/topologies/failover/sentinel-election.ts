import { errorMessage, Failure, isError } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { flatRepliesToMaps, flatReplyToMap } from '../../core/model/parse/sentinel';
import { majorityOf } from '../../core/model/sizes';
import { text } from '../../core/model/text';
import { ServerError } from '../../core/redis/reply';
import type { RedisCommand } from '../nodes/commands';
import type { FailoverNode } from '../nodes/node-handle';
import { type SentinelHelloSender, sentinelHelloCommand, sentinelVoteRequestCommand } from './failover-plan';

/**
 * Sentinels do not reveal their current epoch. They refuse to vote in an epoch that has passed, so later ones are
 * tried.
 */
const MAX_VOTE_ATTEMPTS = 12;

export interface SentinelGroup {
  readonly sentinels: readonly FailoverNode[];
  /** The name under which they monitor the master. */
  readonly name: string;
}

/** The new epoch that the sentinels granted, for one new master. */
interface EpochGrant {
  readonly epoch: number;
  /** Run id of the sentinel they voted for. */
  readonly leaderRunId: string;
}

/**
 * Makes the sentinels vote for the first of them in a new epoch, as they do before a failover (sentinel.c,
 * sentinelVoteLeader). The new configuration gets an epoch that nobody else can use, and those that have voted start no
 * failover of their own in the meantime. An unused vote only costs the epoch number: the elected sentinel can start a
 * failover at any time, with votes in a later epoch.
 * @throws Failure when there is no majority
 */
export async function requestFailoverEpoch({ sentinels, name }: SentinelGroup): Promise<EpochGrant> {
  const masterReplies = await Promise.all(
    sentinels.map((sentinel) => sentinel.connection.run(['SENTINEL', 'MASTER', name])),
  );
  const masters = masterReplies.map(flatReplyToMap);
  const sentinelCount = 1 + Math.max(...masters.map((m) => Number(m?.get('num-other-sentinels') ?? 0)));
  const neededVotes = Math.max(
    majorityOf(sentinelCount),
    ...masters.map((m) => Number(m?.get('quorum') ?? 0)),
  );
  let epoch = 1 + Math.max(...masters.map((m) => Number(m?.get('config-epoch') ?? 0)));
  const [firstSentinel] = sentinels;
  if (!firstSentinel) throw new Failure(text('No sentinel is responding'));
  const leaderRunId = String(await firstSentinel.connection.run(['SENTINEL', 'MYID']));
  let voteSummary = '';
  for (let epochIncrement = 1; epochIncrement < 2 ** MAX_VOTE_ATTEMPTS; epochIncrement *= 2) {
    const votes = await Promise.all(
      sentinels.map((sentinel, i) => requestVote(sentinel, leaderRunId, masters[i], epoch)),
    );
    voteSummary = votes.map((v, i) => `${sentinels[i]?.name}: ${v}`).join('; ');
    if (votes.filter((v) => v === 'yes').length >= neededVotes) return { epoch, leaderRunId };
    epoch += epochIncrement;
  }
  throw new Failure(
    text('The sentinels did not give enough votes for the failover: {0} votes are required', neededVotes),
    {
      why: voteSummary,
      next: text('Nothing was changed.'),
      remedies: ['retry', 'showLog'],
    },
  );
}

/** @param masterFields the sentinel's reply to SENTINEL MASTER: it only votes about the address that it monitors */
async function requestVote(
  sentinel: FailoverNode,
  leaderRunId: string,
  masterFields: ReadonlyMap<string, string> | undefined,
  epoch: number,
): Promise<string> {
  const master = { ip: masterFields?.get('ip') ?? '', port: Number(masterFields?.get('port')) };
  const [reply] = await sentinel.connection.runAllSettled([
    sentinelVoteRequestCommand(leaderRunId, master, epoch),
  ]);
  if (reply instanceof ServerError) return reply.message;
  const [, votedLeader, votedEpoch] = Array.isArray(reply) ? reply : [];
  return votedLeader === leaderRunId && Number(votedEpoch) === epoch
    ? 'yes'
    : `${String(votedLeader)} in epoch ${String(votedEpoch)}`;
}

/** How long writers wait for a sentinel to accept the message. A late sentinel learns it from the others within 2 s. */
const HELLO_TIMEOUT_MS = 250;

type HelloSenders = ReadonlyMap<FailoverNode, SentinelHelloSender>;

/**
 * Chooses, for each sentinel, the peer in whose name it is told about the new master: the elected one or, for the
 * elected one itself, another. Its address and run id are those the sentinel knows, or it would treat the sender as a
 * stranger.
 * @throws NoRouteError, NoReplyError, ServerError
 */
export async function chooseHelloSenders(
  { sentinels, name }: SentinelGroup,
  leaderRunId: string,
): Promise<HelloSenders> {
  const pairs = await Promise.all(
    sentinels.map(async (sentinel) => {
      const peers = flatRepliesToMaps(await sentinel.connection.run(['SENTINEL', 'SENTINELS', name]));
      const sender = peers.find((p) => p.get('runid') === leaderRunId) ?? peers[0];
      return [sentinel, sender] as const;
    }),
  );
  return new Map(
    pairs.flatMap(([sentinel, senderFields]) =>
      senderFields
        ? [
            [
              sentinel,
              {
                ip: senderFields.get('ip') ?? '',
                port: Number(senderFields.get('port')),
                runId: senderFields.get('runid') ?? '',
              },
            ],
          ]
        : [],
    ),
  );
}

/**
 * Tells all sentinels about the new master, using the message that sentinels exchange among themselves. A sentinel
 * applies it while processing the command (sentinel.c, sentinelPublishCommand). Does not throw: a sentinel that could
 * not be told is logged and learns it from the others.
 */
export async function announceMasterToSentinels(
  senders: HelloSenders,
  masterName: string,
  master: FailoverNode,
  { epoch }: EpochGrant,
  log: Log,
): Promise<void> {
  const helloCommandFrom = (sender: SentinelHelloSender) =>
    sentinelHelloCommand(sender, masterName, master.ref, epoch);
  const send = async (
    recipient: FailoverNode,
    commands: readonly RedisCommand[],
  ): Promise<readonly unknown[]> => {
    const replies = await recipient.connection
      .runAllSettled(commands, HELLO_TIMEOUT_MS)
      .catch((error: unknown) => [error]);
    const refusal = replies.find(isError);
    if (refusal)
      log.warn(`${recipient.name} did not take the message about the new master: ${errorMessage(refusal)}`);
    return replies;
  };
  const hasAdoptedEpoch = await Promise.all(
    [...senders].map(async ([sentinel, sender]) => {
      const [, view] = await send(sentinel, [helloCommandFrom(sender), ['SENTINEL', 'MASTER', masterName]]);
      return Number(flatReplyToMap(view)?.get('config-epoch')) >= epoch;
    }),
  );
  // A sentinel may refuse the message or ignore it: an ACL can forbid PUBLISH, and Valkey restricts such messages since
  // 9.2.2 and 9.1.5. Sentinels also listen for them on every data node.
  if (!hasAdoptedEpoch.includes(true)) await send(master, [...senders.values()].map(helloCommandFrom));
}
