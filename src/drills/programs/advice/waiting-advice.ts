import { formatDuration } from '../../../core/model/format';
import type { ProgramImpact, WaitedWork, WorkKind } from '../../../core/model/observed/program-impact';
import type { Shape } from '../../../core/model/spec';
import { type Text, text } from '../../../core/model/text';
import type { AdviceStep } from '../../../topologies/connection-code/libraries/client-library';
import type { FailureKind } from '../../../topologies/connection-code/libraries/failure-kinds';
import { MAX_HOLD_DURATION_MS } from '../../faults/fault-options';
import { formatWorkList } from '../program-impact';
import { type AdvisedClient, endlessWaits, longestWaitSeconds } from './failed-clients';

/** With a longer wait time, a client that needs two attempts does not recover within the usual hold. */
const MAX_BLOCKING_DURATION_MS = 5000;

/** The wait time that is advised instead. The usual timeouts leave room for it. */
const ADVISED_BLOCKING_DURATION_MS = 1000;

const SUBSCRIBE_PATTERN = /^[PS]?SUBSCRIBE\b/;

/** Guesses the kinds of work, for a report that does not say which work waited. */
function guessWorkKinds({ work = [], stuckSubscriptions }: ProgramImpact): WorkKind[] {
  if (stuckSubscriptions)
    return stuckSubscriptions === 'only' ? ['subscription'] : ['command', 'subscription'];
  if (work.length === 0) return ['command'];
  return work.map((one) => (SUBSCRIBE_PATTERN.test(one) ? 'subscription' : 'command'));
}

/** The work with which a program stayed on the old master. */
function workOnOldMaster(program: ProgramImpact): WaitedWork[] {
  const { waited = [], hung, ending, lostWrites, behavior } = program;
  const waitOnOldMaster = (kind: WorkKind): WaitedWork => ({ kind, on: 'oldMaster' });
  const isStuck = hung || ending === 'silent';
  if (!isStuck && !lostWrites) return [];
  const isUnknown = waited.length === 0 && (isStuck || !behavior);
  const waits = isUnknown
    ? guessWorkKinds(program).map(waitOnOldMaster)
    : waited.filter(({ on }) => on === 'oldMaster');
  // A subscription cannot have written.
  return lostWrites && waits.every(({ kind }) => kind === 'subscription')
    ? [waitOnOldMaster('command'), ...waits]
    : waits;
}

const formatWorkNames = (waited: readonly WaitedWork[], fallback: Text): Text | string =>
  formatWorkList([...new Set(waited.flatMap(({ work }) => work ?? []))]) || fallback;

/** Whether the traffic shows that a program keeps track of which node is master. */
export const tracksMaster = ({ behavior }: ProgramImpact, shape: Shape): boolean =>
  Boolean(shape === 'cluster' ? behavior?.refreshesSlots : behavior?.listensToSentinels);

export const TRACKS_MASTER_BUT_STUCK_REASON = text(
  'it already keeps track of which node is master, but some of its work stayed with the old one. Check that each of its clients does so, and often enough.',
);

export const OLD_MASTER_SILENT_REASON = text(
  'it keeps waiting for the old master, which no longer responds.',
);

/** The failure of a program whose commands stay with a master that has stopped answering. */
export function silentMasterFailureOf({ via }: ProgramImpact, shape: Shape): FailureKind {
  if (via === 'endpoint' || shape === 'replication') return 'silentEndpoint';
  return shape === 'sentinel' ? 'silentSentinel' : 'silentCluster';
}

/** Returns the fixes that make a program leave a master that has stopped answering. */
export function oldMasterFixes(client: AdvisedClient): AdviceStep[] {
  const { program, library, shape } = client;
  const stuckWork = workOnOldMaster(program);
  if (stuckWork.length === 0) return [];
  const fixes = stuckWorkFixes(stuckWork, client).map((fix) => ({
    failure: silentMasterFailureOf(program, shape),
    ...fix,
  }));
  // Keep-alive alone does nothing while a command is unacknowledged.
  const mayUseTcpTimeout = program.waited?.some(
    ({ on, kind }) => on === 'oldMaster' && !(library?.lacksTcpTimeout && kind === 'command'),
  );
  if (!program.via || !mayUseTcpTimeout) return fixes;
  return [...fixes, { why: TCP_UNTESTED_REASON, isDetail: fixes.some(({ line }) => line) }];
}

const TCP_UNTESTED_REASON = text(
  'this drill cannot show the effect of TCP keep-alive or TCP_USER_TIMEOUT, because its proxy acknowledges every packet. If the program sets them, keep them: they detect a dead machine or network, though not a frozen server.',
);

function stuckWorkFixes(stuckWork: readonly WaitedWork[], client: AdvisedClient): AdviceStep[] {
  const { program, library, shape } = client;
  const ofKind = (wanted: WorkKind): WaitedWork[] => stuckWork.filter(({ kind }) => kind === wanted);
  const leaveCode =
    program.via === 'endpoint' || shape === 'replication' ? undefined : library?.leaveOldMaster[shape];
  const trackingFixes =
    leaveCode && !tracksMaster(program, shape) ? [{ why: OLD_MASTER_SILENT_REASON, line: leaveCode }] : [];
  if (leaveCode && library?.leaveCoversAllCommands)
    return trackingFixes.length > 0 ? trackingFixes : [{ why: TRACKS_MASTER_BUT_STUCK_REASON }];

  const blocking = ofKind('blocking');
  const subscriptions = ofKind('subscription');
  // To subscribe again, a client asks the sentinels anyway, but it relies on the slots that it knows.
  if (subscriptions.length === stuckWork.length)
    return [...(shape === 'cluster' ? trackingFixes : []), ...subscriptionFixes(subscriptions, client)];

  const fixes = [
    ...trackingFixes,
    // A client has one timeout.
    // If it sends both BLPOP and GET, we advise only the longer one for BLPOP, which covers GET too.
    ...(blocking.length > 0 ? blockingFixes(blocking, client) : commandFixes(client)),
    ...(blocking.length > 0 && ofKind('command').length > 0 && !library?.defaultTimeoutOption
      ? [{ how: text('If another client sends its ordinary commands, change that one too.') }]
      : []),
    ...reconnectFixes(client),
  ];
  const resubscribeFixes = subscriptionFixes(subscriptions, client).filter(
    ({ line }) => !line || !fixes.some((fix) => 'line' in fix && fix.line === line),
  );
  return [
    ...(fixes.length > 0 ? fixes : [{ why: explainFailureDespiteOptions(client), failure: undefined }]),
    ...resubscribeFixes,
  ];
}

function subscriptionFixes(waited: readonly WaitedWork[], client: AdvisedClient): AdviceStep[] {
  const { program, library } = client;
  if (waited.length === 0) return [];
  const why = text('a subscription does not notice that the old master no longer responds.');
  const failure = 'subscription';
  const { how, line, needsTimeout, sharesClient, isForChannels } = library?.subscription ?? {};
  const timeout = timeoutCodeFor(client);
  const subscribedWork = waited.flatMap(({ work }) => work ?? program.work ?? []);
  const isUnsupportedKind = isForChannels && subscribedWork.some((work) => /^[PS]SUBSCRIBE/.test(work));
  const hasTimeout = sharesClient && observedTimeoutMs(program) !== undefined;
  if (!how || isUnsupportedKind || (needsTimeout && !timeout)) {
    const generalInstruction = text(
      'Send PING regularly on its connection, and subscribe again on a new one if no reply comes.',
    );
    return [{ why, how: generalInstruction, failure }];
  }
  if (!line) return [{ why, how, line: timeout, failure }];
  return [
    ...(needsTimeout && !hasTimeout ? [{ why, line: timeout, failure } as const] : []),
    { why, how, line, failure },
  ];
}

const usualTimeoutCode = ({ program, library }: AdvisedClient): string | undefined =>
  program.via === 'endpoint' ? library?.endpoint?.timeout : library?.timeout;

/**
 * Returns the code for a timeout that is longer than every wait that the drill has seen: the traffic does not show
 * which connections share their options.
 */
function timeoutCodeFor(client: AdvisedClient): string | undefined {
  const { program, library } = client;
  const usualCode = usualTimeoutCode(client);
  const waitSeconds = longestWaitSeconds(program);
  if (!usualCode || waitSeconds === 0 || library?.defaultTimeoutOption) return usualCode;
  return library?.blocking?.timeout?.(waitSeconds) ?? usualCode;
}

/** How soon a program was seen to close a silent connection, if that is soon enough. */
function observedTimeoutMs(program: ProgramImpact): number | undefined {
  const ms = program.behavior?.closesAfterMs;
  if (ms === undefined || ms >= MAX_BLOCKING_DURATION_MS + ADVISED_BLOCKING_DURATION_MS) return undefined;
  // Say a connection was closed after 2 s, but the program also waits 5 s in BLPOP.
  // That must be a second client, whose timeout we have not seen.
  return ms > longestWaitSeconds(program) * 1000 ? ms : undefined;
}

/** The timeout for ordinary commands, unless the program has one. */
function commandFixes(client: AdvisedClient): AdviceStep[] {
  const { program, library } = client;
  const { waited, behavior } = program;
  const line = timeoutCodeFor(client);
  // Traffic cannot prove a timeout that keeps its connection: further commands may come from another thread.
  const hasTimeout = library?.keepsConnectionOnTimeout
    ? !line
    : observedTimeoutMs(program) !== undefined || (library?.defaultTimeoutOption && (waited || behavior));
  if (hasTimeout) return [];
  const generalInstruction = text(
    'Set a timeout for replies that is longer than the wait time of its blocking commands, and connect to the master again when it expires.',
  );
  return [
    { why: OLD_MASTER_SILENT_REASON, how: line ? undefined : generalInstruction, line },
    ...endlessWaits(program).map((work) => ({
      how: text('Do not give it to the client that sends {0}, which waits without a time limit.', work),
    })),
    ...(line ? slowRecoveryFixes(program) : []),
  ];
}

/** A client needs one timeout to notice the failure, and may lose another if it reconnects before the failover. */
function slowRecoveryFixes(program: ProgramImpact): AdviceStep[] {
  const waitSeconds = longestWaitSeconds(program);
  if (waitSeconds * 1000 <= MAX_BLOCKING_DURATION_MS) return [];
  const instruction = text(
    'It must outlast a wait of {0}, so drill it with {1}. To recover sooner, shorten both.',
    formatDuration(waitSeconds * 1000),
    `--hold ${Math.min(2 * waitSeconds + 20, MAX_HOLD_DURATION_MS / 1000)}s`,
  );
  return [{ how: instruction }];
}

function blockingFixes(waited: readonly WaitedWork[], client: AdvisedClient): AdviceStep[] {
  const { program, library } = client;
  const { timeout, graceMs, shortWait } = library?.blocking ?? {};
  const failure = 'blocking';
  // No timeout is longer than a wait without a limit, and some libraries have none for blocking commands.
  const maxBlockMs =
    graceMs || (library && !timeout) ? ADVISED_BLOCKING_DURATION_MS : Number.POSITIVE_INFINITY;
  const shorterWaitFixes = waited
    .filter(({ blockMs }) => !blockMs || blockMs > maxBlockMs)
    .map((wait): AdviceStep => {
      const line = shortWait?.[wait.work?.split(' ', 1)[0] ?? ''];
      return {
        why: describeLongWait(wait),
        how: text('Let it wait 1 s, and repeat it in a loop.'),
        line,
        failure,
      };
    });

  const names = formatWorkNames(waited, UNNAMED_BLOCKING_COMMAND);
  if (library && graceMs) {
    const why = text(
      '{0} waited on the old master. {1} gives up on a blocking command {2} after its wait time, whatever its read timeout is. Hold the fault longer to see whether it recovers.',
      names,
      library.title,
      formatDuration(graceMs),
    );
    return shorterWaitFixes.length > 0 ? shorterWaitFixes : [{ why }];
  }
  const waitSeconds = Math.max(ADVISED_BLOCKING_DURATION_MS / 1000, longestWaitSeconds(program));
  const usualCode = usualTimeoutCode(client);
  const line = usualCode && (timeout?.(waitSeconds) ?? usualCode);
  const why = text('{0} keeps waiting for the old master, which no longer responds.', names);
  const generalInstruction = text(
    'The client that sends it needs a timeout of more than {0}, after which it reconnects.',
    formatDuration(waitSeconds * 1000),
  );
  return [
    ...shorterWaitFixes,
    { why, how: line ? undefined : generalInstruction, line, failure },
    ...(timeout ? slowRecoveryFixes(program) : []),
  ];
}

const UNNAMED_BLOCKING_COMMAND = text('a blocking command');

function describeLongWait({ work, blockMs }: WaitedWork): Text {
  const name = work ?? UNNAMED_BLOCKING_COMMAND;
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

function reconnectFixes({ program: { via }, library }: AdvisedClient): AdviceStep[] {
  const line = library?.endpoint?.onTimeout;
  if (via !== 'endpoint' || !library || !line) return [];
  const why = text(
    'a timeout of {0} only fails the command, and keeps the connection to the old master.',
    library.title,
  );
  return [{ why, line }];
}

/** The advice for a program that failed although it already has every option that would be advised. */
function explainFailureDespiteOptions({ program, library, shape }: AdvisedClient): Text {
  const closesAfterMs = observedTimeoutMs(program);
  if (closesAfterMs === undefined && library?.defaultTimeoutOption)
    return text(
      'it stayed with the old master, although {0} has a short timeout by default. If the program raises {1} or turns it off, remove that setting. Otherwise, check that it looks up the master again after an error.',
      library.title,
      library.defaultTimeoutOption,
    );
  if (tracksMaster(program, shape)) return TRACKS_MASTER_BUT_STUCK_REASON;
  if (closesAfterMs === undefined)
    return text('it stayed with the old master. Create a new client after a timeout.');
  return text(
    'it already closes a silent connection after {0}, but some of its work stayed with the old master. Check that each of its clients has that timeout, and that after a timeout it drops its pooled connections and looks up the master again.',
    formatDuration(closesAfterMs),
  );
}

/** Fixes that only explain, one for each of these reasons that applies. */
export const explanationFixes = (...reasons: (Text | false | '' | undefined)[]): AdviceStep[] =>
  reasons.flatMap((why) => (why ? { why } : []));

/** Explains the waits that are not the client's doing. */
export function nonClientWaitFixes({ waited = [], ending }: ProgramImpact): AdviceStep[] {
  const waitsOnHealthyNodes = waited.filter(({ on }) => on === 'healthyNode');
  const waitsInProgram = waited.filter(({ on }) => on === 'program');
  return explanationFixes(
    waitsOnHealthyNodes.length > 0 &&
      text(
        '{0} waited on {1}, which had not failed. A command that needs other nodes, such as a search, can wait there for the failed one, and holds up the commands behind it. Give it a time limit and a connection of its own.',
        formatWorkNames(waitsOnHealthyNodes, text('a command')),
        [...new Set(waitsOnHealthyNodes.map(({ node }) => node ?? '?'))].join(', '),
      ),
    // Work that has ended for good gets other advice.
    waitsInProgram.length > 0 &&
      (ending === undefined || ending === 'silent') &&
      text(
        'its client had moved to the new master, but the program held back {0}. Look for a wait in the program, such as a lock that has to expire or a long pause before a retry.',
        formatWorkNames(waitsInProgram, text('a command')),
      ),
  );
}
