import { formatDuration } from '../../../core/model/format';
import type { ProgramImpact, WaitedWork, WorkKind } from '../../../core/model/observed/program-impact';
import type { Shape } from '../../../core/model/spec';
import { type Text, text } from '../../../core/model/text';
import type { Fix } from '../../../topologies/connection-code/libraries/client-library';
import type { FailureKind } from '../../../topologies/connection-code/libraries/failure-kinds';
import { MAX_FAULT_MS } from '../../faults/fault-options';
import { workList } from '../program-impact';
import { type AdvisedClient, endlessWaits, longestWaitSeconds } from './failed-clients';

/** With a longer wait time, a client that needs two attempts does not recover within the usual hold. ms */
const LONGEST_WAIT_MS = 5000;

/** The wait time that is advised instead. The usual timeouts leave room for it. ms */
const SHORT_WAIT_MS = 1000;

const SUBSCRIPTION = /^[PS]?SUBSCRIBE\b/;

/** For a report that does not say what waited. */
function guessedKinds({ work = [], stuckSubscriptions }: ProgramImpact): WorkKind[] {
  if (stuckSubscriptions)
    return stuckSubscriptions === 'only' ? ['subscription'] : ['command', 'subscription'];
  if (work.length === 0) return ['command'];
  return work.map((one) => (SUBSCRIPTION.test(one) ? 'subscription' : 'command'));
}

/** The work with which a program stayed on the old master. */
function workLeftBehind(program: ProgramImpact): WaitedWork[] {
  const { waited = [], hung, ending, lostWrites, behavior } = program;
  const left = (kind: WorkKind): WaitedWork => ({ kind, on: 'oldMaster' });
  const isStuck = hung || ending === 'silent';
  if (!isStuck && !lostWrites) return [];
  const isUnknown = waited.length === 0 && (isStuck || !behavior);
  const found = isUnknown ? guessedKinds(program).map(left) : waited.filter(({ on }) => on === 'oldMaster');
  // A subscription cannot have written.
  return lostWrites && found.every(({ kind }) => kind === 'subscription')
    ? [left('command'), ...found]
    : found;
}

const namesOf = (waited: readonly WaitedWork[], otherwise: Text): Text | string =>
  workList([...new Set(waited.flatMap(({ work }) => work ?? []))]) || otherwise;

/** Whether the traffic shows that a program keeps track of which node is master. */
export const tracksMaster = ({ behavior }: ProgramImpact, shape: Shape): boolean =>
  Boolean(shape === 'cluster' ? behavior?.refreshesSlots : behavior?.listensToSentinels);

export const TRACKS_IN_VAIN = text(
  'it already keeps track of which node is master, but some of its work stayed with the old one. Check that each of its clients does so, and often enough.',
);

export const OLD_MASTER_SILENT = text('it keeps waiting for the old master, which no longer responds.');

/** The failure of a program whose commands stay with a master that has stopped answering. */
export function silenceOf({ via }: ProgramImpact, shape: Shape): FailureKind {
  if (via === 'endpoint' || shape === 'replication') return 'silentEndpoint';
  return shape === 'sentinel' ? 'silentSentinel' : 'silentCluster';
}

/** What makes a program leave a master that has stopped answering. */
export function oldMasterFixes(client: AdvisedClient): Fix[] {
  const { program, library, shape } = client;
  const left = workLeftBehind(program);
  if (left.length === 0) return [];
  const fixes = fixesFor(left, client).map((fix) => ({
    failure: silenceOf(program, shape),
    ...fix,
  }));
  // Keep-alive alone does nothing while a command is unacknowledged.
  const mayUseTcp = program.waited?.some(
    ({ on, kind }) => on === 'oldMaster' && !(library?.lacksTcpTimeout && kind === 'command'),
  );
  if (!program.via || !mayUseTcp) return fixes;
  return [...fixes, { why: TCP_UNTESTED, isDetail: fixes.some(({ line }) => line) }];
}

const TCP_UNTESTED = text(
  'this drill cannot show the effect of TCP keep-alive or TCP_USER_TIMEOUT, because its proxy acknowledges every packet. If the program sets them, keep them: they detect a dead machine or network, though not a frozen server.',
);

function fixesFor(left: readonly WaitedWork[], client: AdvisedClient): Fix[] {
  const { program, library, shape } = client;
  const ofKind = (wanted: WorkKind): WaitedWork[] => left.filter(({ kind }) => kind === wanted);
  const leave = program.via === 'endpoint' || shape === 'replication' ? undefined : library?.leave[shape];
  const tracking = leave && !tracksMaster(program, shape) ? [{ why: OLD_MASTER_SILENT, line: leave }] : [];
  if (leave && library?.leavesWithAllWork) return tracking.length > 0 ? tracking : [{ why: TRACKS_IN_VAIN }];

  const blocking = ofKind('blocking');
  const subscriptions = ofKind('subscription');
  // To subscribe again, a client asks the sentinels anyway, but it relies on the slots that it knows.
  if (subscriptions.length === left.length)
    return [...(shape === 'cluster' ? tracking : []), ...subscriptionFixes(subscriptions, client)];

  const fixes = [
    ...tracking,
    // A client has one timeout.
    // If it sends both BLPOP and GET, we advise only the longer one for BLPOP, which covers GET too.
    ...(blocking.length > 0 ? blockingFixes(blocking, client) : commandFixes(client)),
    ...(blocking.length > 0 && ofKind('command').length > 0 && !library?.defaultTimeout
      ? [{ how: text('If another client sends its ordinary commands, change that one too.') }]
      : []),
    ...reconnectFixes(client),
  ];
  const resubscribing = subscriptionFixes(subscriptions, client).filter(
    ({ line }) => !line || !fixes.some((fix) => 'line' in fix && fix.line === line),
  );
  return [
    ...(fixes.length > 0 ? fixes : [{ why: nothingToAdd(client), failure: undefined }]),
    ...resubscribing,
  ];
}

function subscriptionFixes(waited: readonly WaitedWork[], client: AdvisedClient): Fix[] {
  const { program, library } = client;
  if (waited.length === 0) return [];
  const why = text('a subscription does not notice that the old master no longer responds.');
  const failure = 'subscription';
  const { how, line, needsTimeout, sharesClient, isForChannels } = library?.subscription ?? {};
  const timeout = timeoutOf(client);
  const subscribed = waited.flatMap(({ work }) => work ?? program.work ?? []);
  const isOther = isForChannels && subscribed.some((work) => /^[PS]SUBSCRIBE/.test(work));
  const hasTimeout = sharesClient && seenTimeout(program) !== undefined;
  if (!how || isOther || (needsTimeout && !timeout)) {
    const general = text(
      'Send PING regularly on its connection, and subscribe again on a new one if no reply comes.',
    );
    return [{ why, how: general, failure }];
  }
  if (!line) return [{ why, how, line: timeout, failure }];
  return [
    ...(needsTimeout && !hasTimeout ? [{ why, line: timeout, failure } as const] : []),
    { why, how, line, failure },
  ];
}

const usualTimeout = ({ program, library }: AdvisedClient): string | undefined =>
  program.via === 'endpoint' ? library?.endpoint?.timeout : library?.timeout;

/** Longer than every wait that the drill has seen: the traffic does not show which connections share their options. */
function timeoutOf(client: AdvisedClient): string | undefined {
  const { program, library } = client;
  const usual = usualTimeout(client);
  const waitSeconds = longestWaitSeconds(program);
  if (!usual || waitSeconds === 0 || library?.defaultTimeout) return usual;
  return library?.blocking?.timeout?.(waitSeconds) ?? usual;
}

/** How soon a program was seen to close a silent connection, if that is soon enough. */
function seenTimeout(program: ProgramImpact): number | undefined {
  const ms = program.behavior?.closesAfterMs;
  if (ms === undefined || ms >= LONGEST_WAIT_MS + SHORT_WAIT_MS) return undefined;
  // Say a connection was closed after 2 s, but the program also waits 5 s in BLPOP.
  // That must be a second client, whose timeout we have not seen.
  return ms > longestWaitSeconds(program) * 1000 ? ms : undefined;
}

/** The timeout for ordinary commands, unless the program has one. */
function commandFixes(client: AdvisedClient): Fix[] {
  const { program, library } = client;
  const { waited, behavior } = program;
  const line = timeoutOf(client);
  // Traffic cannot prove a timeout that keeps its connection: further commands may come from another thread.
  const hasTimeout = library?.keepsConnection
    ? !line
    : seenTimeout(program) !== undefined || (library?.defaultTimeout && (waited || behavior));
  if (hasTimeout) return [];
  const general = text(
    'Set a timeout for replies that is longer than the wait time of its blocking commands, and connect to the master again when it expires.',
  );
  return [
    { why: OLD_MASTER_SILENT, how: line ? undefined : general, line },
    ...endlessWaits(program).map((work) => ({
      how: text('Do not give it to the client that sends {0}, which waits without a time limit.', work),
    })),
    ...(line ? slowRecovery(program) : []),
  ];
}

/** A client needs one timeout to notice the failure, and may lose another if it reconnects before the failover. */
function slowRecovery(program: ProgramImpact): Fix[] {
  const waitSeconds = longestWaitSeconds(program);
  if (waitSeconds * 1000 <= LONGEST_WAIT_MS) return [];
  const how = text(
    'It must outlast a wait of {0}, so drill it with {1}. To recover sooner, shorten both.',
    formatDuration(waitSeconds * 1000),
    `--hold ${Math.min(2 * waitSeconds + 20, MAX_FAULT_MS / 1000)}s`,
  );
  return [{ how }];
}

function blockingFixes(waited: readonly WaitedWork[], client: AdvisedClient): Fix[] {
  const { program, library } = client;
  const { timeout, graceMs, shortWait } = library?.blocking ?? {};
  const failure = 'blocking';
  // No timeout is longer than a wait without a limit, and some libraries have none for blocking commands.
  const limit = graceMs || (library && !timeout) ? SHORT_WAIT_MS : Number.POSITIVE_INFINITY;
  const shortening = waited
    .filter(({ blockMs }) => !blockMs || blockMs > limit)
    .map((one): Fix => {
      const line = shortWait?.[one.work?.split(' ', 1)[0] ?? ''];
      return {
        why: waitsTooLong(one),
        how: text('Let it wait 1 s, and repeat it in a loop.'),
        line,
        failure,
      };
    });

  const names = namesOf(waited, A_BLOCKING_COMMAND);
  if (library && graceMs) {
    const why = text(
      '{0} waited on the old master. {1} gives up on a blocking command {2} after its wait time, whatever its read timeout is. Hold the fault longer to see whether it recovers.',
      names,
      library.title,
      formatDuration(graceMs),
    );
    return shortening.length > 0 ? shortening : [{ why }];
  }
  const waitSeconds = Math.max(SHORT_WAIT_MS / 1000, longestWaitSeconds(program));
  const usual = usualTimeout(client);
  const line = usual && (timeout?.(waitSeconds) ?? usual);
  const why = text('{0} keeps waiting for the old master, which no longer responds.', names);
  const general = text(
    'The client that sends it needs a timeout of more than {0}, after which it reconnects.',
    formatDuration(waitSeconds * 1000),
  );
  return [
    ...shortening,
    { why, how: line ? undefined : general, line, failure },
    ...(timeout ? slowRecovery(program) : []),
  ];
}

const A_BLOCKING_COMMAND = text('a blocking command');

function waitsTooLong({ work, blockMs }: WaitedWork): Text {
  const name = work ?? A_BLOCKING_COMMAND;
  if (blockMs === undefined)
    return text('while {0} waits for data, its client cannot notice a failed server.', name);
  return blockMs === 0
    ? text('{0} waits without a time limit, so its client cannot notice a failed server.', name)
    : text(
        '{0} waits up to {1}, and its client cannot notice a failed server sooner.',
        name,
        formatDuration(blockMs),
      );
}

function reconnectFixes({ program: { via }, library }: AdvisedClient): Fix[] {
  const line = library?.endpoint?.onTimeout;
  if (via !== 'endpoint' || !library || !line) return [];
  const why = text(
    'a timeout of {0} only fails the command, and keeps the connection to the old master.',
    library.title,
  );
  return [{ why, line }];
}

/** The advice for a program that failed although it already has every option that would be advised. */
function nothingToAdd({ program, library, shape }: AdvisedClient): Text {
  const closesAfterMs = seenTimeout(program);
  if (closesAfterMs === undefined && library?.defaultTimeout)
    return text(
      'it stayed with the old master, although {0} has a short timeout by default. If the program raises {1} or turns it off, remove that setting. Otherwise, check that it looks up the master again after an error.',
      library.title,
      library.defaultTimeout,
    );
  if (tracksMaster(program, shape)) return TRACKS_IN_VAIN;
  if (closesAfterMs === undefined)
    return text('it stayed with the old master. Create a new client after a timeout.');
  return text(
    'it already closes a silent connection after {0}, but some of its work stayed with the old master. Check that each of its clients has that timeout, and that after a timeout it drops its pooled connections and looks up the master again.',
    formatDuration(closesAfterMs),
  );
}

/** Fixes that only explain, one for each of these reasons that applies. */
export const reasons = (...all: (Text | false | '' | undefined)[]): Fix[] =>
  all.flatMap((why) => (why ? { why } : []));

/** Explains the waits that are not the client's doing. */
export function otherWaits({ waited = [], ending }: ProgramImpact): Fix[] {
  const held = waited.filter(({ on }) => on === 'healthyNode');
  const unsent = waited.filter(({ on }) => on === 'program');
  return reasons(
    held.length > 0 &&
      text(
        '{0} waited on {1}, which had not failed. A command that needs other nodes, such as a search, can wait there for the failed one, and holds up the commands behind it. Give it a time limit and a connection of its own.',
        namesOf(held, text('a command')),
        [...new Set(held.map(({ node }) => node ?? '?'))].join(', '),
      ),
    // Work that has ended for good gets other advice.
    unsent.length > 0 &&
      (ending === undefined || ending === 'silent') &&
      text(
        'its client had moved to the new master, but the program held back {0}. Look for a wait in the program, such as a lock that has to expire or a long pause before a retry.',
        namesOf(unsent, text('a command')),
      ),
  );
}
