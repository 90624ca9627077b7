import { errorMessage, Failure, isError } from '../../core/model/failure';
import type { Log } from '../../core/model/log';
import { fieldsOf, records } from '../../core/model/parse/sentinel';
import { majorityOf } from '../../core/model/sizes';
import { text } from '../../core/model/text';
import { ServerError } from '../../core/redis/reply';
import type { FailoverNode } from '../nodes/node-handle';
import { announce, type HelloSender, type RedisCommand, voteFor } from './failover-plan';

/**
 * Sentinels do not reveal their current epoch. They refuse to vote in an epoch that has passed, so later ones are
 * tried.
 */
const TRIES = 12;

export interface Watching {
  readonly sentinels: readonly FailoverNode[];
  /** The name under which they monitor the master. */
  readonly name: string;
}

/** The new epoch that the sentinels granted, for one new master. */
interface EpochGrant {
  readonly epoch: number;
  /** Run id of the sentinel they voted for. */
  readonly leader: string;
}

/**
 * Makes the sentinels vote for the first of them in a new epoch, as they do before a failover (sentinel.c,
 * sentinelVoteLeader). The new configuration gets an epoch that nobody else can use, and those that have voted start no
 * failover of their own in the meantime. An unused vote only costs the epoch number: the elected sentinel can start a
 * failover at any time, with votes in a later epoch.
 * @throws Failure when there is no majority
 */
export async function requestEpoch({ sentinels, name }: Watching): Promise<EpochGrant> {
  const known = await Promise.all(sentinels.map((s) => s.connection.run(['SENTINEL', 'MASTER', name])));
  const masters = known.map(fieldsOf);
  const count = 1 + Math.max(...masters.map((m) => Number(m?.get('num-other-sentinels') ?? 0)));
  const needed = Math.max(majorityOf(count), ...masters.map((m) => Number(m?.get('quorum') ?? 0)));
  let epoch = 1 + Math.max(...masters.map((m) => Number(m?.get('config-epoch') ?? 0)));
  const [first] = sentinels;
  if (!first) throw new Failure(text('No sentinel is responding'));
  const leader = String(await first.connection.run(['SENTINEL', 'MYID']));
  let words = '';
  for (let step = 1; step < 2 ** TRIES; step *= 2) {
    const votes = await Promise.all(sentinels.map((s, i) => voteOf(s, leader, masters[i], epoch)));
    words = votes.map((v, i) => `${sentinels[i]?.name}: ${v}`).join('; ');
    if (votes.filter((v) => v === 'yes').length >= needed) return { epoch, leader };
    epoch += step;
  }
  throw new Failure(
    text('The sentinels did not give enough votes for the failover: {0} votes are required', needed),
    {
      why: words,
      next: text('Nothing was changed.'),
      remedies: ['retry', 'showLog'],
    },
  );
}

/** @param known its reply to SENTINEL MASTER: a sentinel only votes about the address that it monitors */
async function voteOf(
  s: FailoverNode,
  leader: string,
  known: ReadonlyMap<string, string> | undefined,
  epoch: number,
): Promise<string> {
  const master = { ip: known?.get('ip') ?? '', port: Number(known?.get('port')) };
  const [reply] = await s.connection.batch([voteFor(leader, master, epoch)]);
  if (reply instanceof ServerError) return reply.message;
  const [, voted, at] = Array.isArray(reply) ? reply : [];
  return voted === leader && Number(at) === epoch ? 'yes' : `${String(voted)} in epoch ${String(at)}`;
}

/**
 * How long writers wait for a sentinel to accept the message, in ms. A late sentinel learns it from the others within 2
 * s.
 */
const HEAR_MS = 250;

type HelloSenders = ReadonlyMap<FailoverNode, HelloSender>;

/**
 * Chooses, for each sentinel, the peer in whose name it is told about the new master: the elected one or, for the
 * elected one itself, another. Its address and run id are those the sentinel knows, or it would treat the sender as a
 * stranger.
 * @throws NoRoute, NoReply, ServerError
 */
export async function helloSenders({ sentinels, name }: Watching, leader: string): Promise<HelloSenders> {
  const found = await Promise.all(
    sentinels.map(async (s) => {
      const peers = records(await s.connection.run(['SENTINEL', 'SENTINELS', name]));
      const sender = peers.find((p) => p.get('runid') === leader) ?? peers[0];
      return [s, sender] as const;
    }),
  );
  return new Map(
    found.flatMap(([s, h]) =>
      h ? [[s, { ip: h.get('ip') ?? '', port: Number(h.get('port')), runId: h.get('runid') ?? '' }]] : [],
    ),
  );
}

/**
 * Tells all sentinels about the new master, using the message that sentinels exchange among themselves. A sentinel
 * applies it while processing the command (sentinel.c, sentinelPublishCommand). Does not throw: a sentinel that could
 * not be told is logged and learns it from the others.
 */
export async function announceMaster(
  senders: HelloSenders,
  name: string,
  master: FailoverNode,
  { epoch }: EpochGrant,
  log: Log,
): Promise<void> {
  const hello = (sender: HelloSender) => announce(sender, name, master.place, epoch);
  const send = async (to: FailoverNode, commands: readonly RedisCommand[]): Promise<readonly unknown[]> => {
    const replies = await to.connection.batch(commands, HEAR_MS).catch((error: unknown) => [error]);
    const refusal = replies.find(isError);
    if (refusal)
      log.warn(`${to.name} did not take the message about the new master: ${errorMessage(refusal)}`);
    return replies;
  };
  const adopted = await Promise.all(
    [...senders].map(async ([sentinel, sender]) => {
      const [, view] = await send(sentinel, [hello(sender), ['SENTINEL', 'MASTER', name]]);
      return Number(fieldsOf(view)?.get('config-epoch')) >= epoch;
    }),
  );
  // A sentinel may refuse the message or ignore it: an ACL can forbid PUBLISH, and Valkey restricts such messages since
  // 9.2.2 and 9.1.5. Sentinels also listen for them on every data node.
  if (!adopted.includes(true)) await send(master, [...senders.values()].map(hello));
}
