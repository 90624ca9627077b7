import { formatDuration } from '../../../core/model/format';
import type {
  ClientProgramImpact,
  ProgramCommandKind,
  StalledWorkload,
} from '../../../core/model/observed/program-impact';
import type { TopologyShape } from '../../../core/model/spec';
import { type Text, text } from '../../../core/model/text';
import type { ClientAdviceStep } from '../../../topologies/connection-code/libraries/client-library';
import type { ClientFailureKind } from '../../../topologies/connection-code/libraries/failure-kinds';
import { MAX_HOLD_LIMIT_MS } from '../../faults/fault-options';
import { formatCommandList } from '../program-impact';
import { type ClientAdviceContext, commandsBlockingForever, longestBlockingSeconds } from './failed-clients';

/** With a longer wait time, a client that needs two attempts does not recover within the usual hold. */
const MAX_BLOCKING_DURATION_MS = 5000;

/** The wait time that is advised instead. The usual timeouts leave room for it. */
const ADVISED_BLOCKING_DURATION_MS = 1000;

const SUBSCRIBE_PATTERN = /^[PS]?SUBSCRIBE\b/;

/** Guesses the kinds of work, for a report that does not say which work waited. */
function guessCommandKinds({
  work: commandLabels = [],
  stuckSubscriptions,
}: ClientProgramImpact): ProgramCommandKind[] {
  if (stuckSubscriptions)
    return stuckSubscriptions === 'only' ? ['subscription'] : ['command', 'subscription'];
  if (commandLabels.length === 0) return ['command'];
  return commandLabels.map((one) => (SUBSCRIBE_PATTERN.test(one) ? 'subscription' : 'command'));
}

/** The work with which a program stayed on the old master. */
function workloadsStuckOnOldMaster(program: ClientProgramImpact): StalledWorkload[] {
  const { waited: stalledWorkloads = [], hung, ending, lostWrites, behavior } = program;
  const waitOnOldMaster = (kind: ProgramCommandKind): StalledWorkload => ({ kind, on: 'oldMaster' });
  const isStuck = hung || ending === 'silent';
  if (!isStuck && !lostWrites) return [];
  const mustGuessWaits = stalledWorkloads.length === 0 && (isStuck || !behavior);
  const waits = mustGuessWaits
    ? guessCommandKinds(program).map(waitOnOldMaster)
    : stalledWorkloads.filter(({ on }) => on === 'oldMaster');
  // A subscription cannot have written.
  return lostWrites && waits.every(({ kind }) => kind === 'subscription')
    ? [waitOnOldMaster('command'), ...waits]
    : waits;
}

const formatWorkloadLabels = (stalledWorkloads: readonly StalledWorkload[], fallback: Text): Text | string =>
  formatCommandList([...new Set(stalledWorkloads.flatMap(({ work: commandLabel }) => commandLabel ?? []))]) ||
  fallback;

/** Whether the traffic shows that a program keeps track of which node is master. */
export const clientTracksMaster = ({ behavior }: ClientProgramImpact, shape: TopologyShape): boolean =>
  Boolean(shape === 'cluster' ? behavior?.refreshesSlots : behavior?.listensToSentinels);

export const TRACKS_MASTER_BUT_STUCK_REASON = text(
  'it already keeps track of which node is master, but some of its work stayed with the old one. Check that each of its clients does so, and often enough.',
);

export const OLD_MASTER_UNRESPONSIVE_REASON = text(
  'it keeps waiting for the old master, which no longer responds.',
);

/** The failure of a program whose commands stay with a master that has stopped answering. */
export function unresponsiveMasterFailureKindOf(
  { via }: ClientProgramImpact,
  shape: TopologyShape,
): ClientFailureKind {
  if (via === 'endpoint' || shape === 'replication') return 'silentEndpoint';
  return shape === 'sentinel' ? 'silentSentinel' : 'silentCluster';
}

/** Returns the fixes that make a program leave a master that has stopped answering. */
export function unresponsiveOldMasterFixes(client: ClientAdviceContext): ClientAdviceStep[] {
  const { program, library, shape } = client;
  const stuckWorkloads = workloadsStuckOnOldMaster(program);
  if (stuckWorkloads.length === 0) return [];
  const fixes = stuckWorkloadFixes(stuckWorkloads, client).map((fix) => ({
    failureKind: unresponsiveMasterFailureKindOf(program, shape),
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

function stuckWorkloadFixes(
  stuckWorkloads: readonly StalledWorkload[],
  client: ClientAdviceContext,
): ClientAdviceStep[] {
  const { program, library, shape } = client;
  const stuckWorkloadsOfKind = (wanted: ProgramCommandKind): StalledWorkload[] =>
    stuckWorkloads.filter(({ kind }) => kind === wanted);
  const leaveOldMasterCode =
    program.via === 'endpoint' || shape === 'replication' ? undefined : library?.leaveOldMasterCode[shape];
  const trackingFixes =
    leaveOldMasterCode && !clientTracksMaster(program, shape)
      ? [{ why: OLD_MASTER_UNRESPONSIVE_REASON, line: leaveOldMasterCode }]
      : [];
  if (leaveOldMasterCode && library?.leaveCodeCoversAllCommands)
    return trackingFixes.length > 0 ? trackingFixes : [{ why: TRACKS_MASTER_BUT_STUCK_REASON }];

  const blockingWaits = stuckWorkloadsOfKind('blocking');
  const subscriptions = stuckWorkloadsOfKind('subscription');
  // To subscribe again, a client asks the sentinels anyway, but it relies on the slots that it knows.
  if (subscriptions.length === stuckWorkloads.length)
    return [...(shape === 'cluster' ? trackingFixes : []), ...subscriptionFixes(subscriptions, client)];

  const fixes = [
    ...trackingFixes,
    // A client has one timeout.
    // If it sends both BLPOP and GET, we advise only the longer one for BLPOP, which covers GET too.
    ...(blockingWaits.length > 0 ? blockingCommandFixes(blockingWaits, client) : commandTimeoutFixes(client)),
    ...(blockingWaits.length > 0 &&
    stuckWorkloadsOfKind('command').length > 0 &&
    !library?.defaultTimeoutOption
      ? [{ instruction: text('If another client sends its ordinary commands, change that one too.') }]
      : []),
    ...reconnectOnTimeoutFixes(client),
  ];
  const resubscribeFixes = subscriptionFixes(subscriptions, client).filter(
    ({ line }) => !line || !fixes.some((fix) => 'line' in fix && fix.line === line),
  );
  return [
    ...(fixes.length > 0 ? fixes : [{ why: explainFailureDespiteOptions(client), failureKind: undefined }]),
    ...resubscribeFixes,
  ];
}

function subscriptionFixes(
  stuckSubscriptions: readonly StalledWorkload[],
  client: ClientAdviceContext,
): ClientAdviceStep[] {
  const { program, library } = client;
  if (stuckSubscriptions.length === 0) return [];
  const why = text('a subscription does not notice that the old master no longer responds.');
  const failure = 'subscription';
  const {
    how,
    line,
    needsTimeout,
    sharesClient,
    isForPlainChannels: isForChannels,
  } = library?.resubscribeAdvice ?? {};
  const timeoutCode = timeoutCodeFor(client);
  const subscribeCommands = stuckSubscriptions.flatMap(
    ({ work: commandLabel }) => commandLabel ?? program.work ?? [],
  );
  const isUnsupportedKind =
    isForChannels && subscribeCommands.some((commandLabel) => /^[PS]SUBSCRIBE/.test(commandLabel));
  const hasTimeout = sharesClient && observedTimeoutMs(program) !== undefined;
  if (!how || isUnsupportedKind || (needsTimeout && !timeoutCode)) {
    const generalInstruction = text(
      'Send PING regularly on its connection, and subscribe again on a new one if no reply comes.',
    );
    return [{ why, instruction: generalInstruction, failureKind: failure }];
  }
  if (!line) return [{ why, instruction: how, line: timeoutCode, failureKind: failure }];
  return [
    ...(needsTimeout && !hasTimeout ? [{ why, line: timeoutCode, failureKind: failure } as const] : []),
    { why, instruction: how, line, failureKind: failure },
  ];
}

const standardTimeoutCode = ({ program, library }: ClientAdviceContext): string | undefined =>
  program.via === 'endpoint' ? library?.endpointReconnectCode?.timeout : library?.timeout;

/**
 * Returns the code for a timeout that is longer than every wait that the drill has seen: the traffic does not show
 * which connections share their options.
 */
function timeoutCodeFor(client: ClientAdviceContext): string | undefined {
  const { program, library } = client;
  const standardCode = standardTimeoutCode(client);
  const waitSeconds = longestBlockingSeconds(program);
  if (!standardCode || waitSeconds === 0 || library?.defaultTimeoutOption) return standardCode;
  return library?.blockingCommands?.timeout?.(waitSeconds) ?? standardCode;
}

/** How soon a program was seen to close a silent connection, if that is soon enough. */
function observedTimeoutMs(program: ClientProgramImpact): number | undefined {
  const ms = program.behavior?.closesAfterMs;
  if (ms === undefined || ms >= MAX_BLOCKING_DURATION_MS + ADVISED_BLOCKING_DURATION_MS) return undefined;
  // Say a connection was closed after 2 s, but the program also waits 5 s in BLPOP.
  // That must be a second client, whose timeout we have not seen.
  return ms > longestBlockingSeconds(program) * 1000 ? ms : undefined;
}

/** The timeout for ordinary commands, unless the program has one. */
function commandTimeoutFixes(client: ClientAdviceContext): ClientAdviceStep[] {
  const { program, library } = client;
  const { waited: stalledWorkloads, behavior } = program;
  const line = timeoutCodeFor(client);
  // Traffic cannot prove a timeout that keeps its connection: further commands may come from another thread.
  const hasTimeout = library?.keepsConnectionOnTimeout
    ? !line
    : observedTimeoutMs(program) !== undefined ||
      (library?.defaultTimeoutOption && (stalledWorkloads || behavior));
  if (hasTimeout) return [];
  const generalInstruction = text(
    'Set a timeout for replies that is longer than the wait time of its blocking commands, and connect to the master again when it expires.',
  );
  return [
    { why: OLD_MASTER_UNRESPONSIVE_REASON, instruction: line ? undefined : generalInstruction, line },
    ...commandsBlockingForever(program).map((commandLabel) => ({
      instruction: text(
        'Do not give it to the client that sends {0}, which waits without a time limit.',
        commandLabel,
      ),
    })),
    ...(line ? slowRecoveryFixes(program) : []),
  ];
}

/** A client needs one timeout to notice the failure, and may lose another if it reconnects before the failover. */
function slowRecoveryFixes(program: ClientProgramImpact): ClientAdviceStep[] {
  const waitSeconds = longestBlockingSeconds(program);
  if (waitSeconds * 1000 <= MAX_BLOCKING_DURATION_MS) return [];
  const instruction = text(
    'It must outlast a wait of {0}, so drill it with {1}. To recover sooner, shorten both.',
    formatDuration(waitSeconds * 1000),
    `--hold ${Math.min(2 * waitSeconds + 20, MAX_HOLD_LIMIT_MS / 1000)}s`,
  );
  return [{ instruction }];
}

function blockingCommandFixes(
  blockingWaits: readonly StalledWorkload[],
  client: ClientAdviceContext,
): ClientAdviceStep[] {
  const { program, library } = client;
  const { timeout, graceMs, oneSecondWaitCode: shortWait } = library?.blockingCommands ?? {};
  const failure = 'blocking';
  // No timeout is longer than a wait without a limit, and some libraries have none for blocking commands.
  const maxBlockMs =
    graceMs || (library && !timeout) ? ADVISED_BLOCKING_DURATION_MS : Number.POSITIVE_INFINITY;
  const shorterWaitFixes = blockingWaits
    .filter(({ blockMs }) => !blockMs || blockMs > maxBlockMs)
    .map((wait): ClientAdviceStep => {
      const line = shortWait?.[wait.work?.split(' ', 1)[0] ?? ''];
      return {
        why: describeLongWait(wait),
        instruction: text('Let it wait 1 s, and repeat it in a loop.'),
        line,
        failureKind: failure,
      };
    });

  const names = formatWorkloadLabels(blockingWaits, UNNAMED_BLOCKING_COMMAND);
  if (library && graceMs) {
    const why = text(
      '{0} waited on the old master. {1} gives up on a blocking command {2} after its wait time, whatever its read timeout is. Hold the fault longer to see whether it recovers.',
      names,
      library.title,
      formatDuration(graceMs),
    );
    return shorterWaitFixes.length > 0 ? shorterWaitFixes : [{ why }];
  }
  const waitSeconds = Math.max(ADVISED_BLOCKING_DURATION_MS / 1000, longestBlockingSeconds(program));
  const standardCode = standardTimeoutCode(client);
  const line = standardCode && (timeout?.(waitSeconds) ?? standardCode);
  const why = text('{0} keeps waiting for the old master, which no longer responds.', names);
  const generalInstruction = text(
    'The client that sends it needs a timeout of more than {0}, after which it reconnects.',
    formatDuration(waitSeconds * 1000),
  );
  return [
    ...shorterWaitFixes,
    { why, instruction: line ? undefined : generalInstruction, line, failureKind: failure },
    ...(timeout ? slowRecoveryFixes(program) : []),
  ];
}

const UNNAMED_BLOCKING_COMMAND = text('a blocking command');

function describeLongWait({ work: commandLabel, blockMs }: StalledWorkload): Text {
  const name = commandLabel ?? UNNAMED_BLOCKING_COMMAND;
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

function reconnectOnTimeoutFixes({ program: { via }, library }: ClientAdviceContext): ClientAdviceStep[] {
  const line = library?.endpointReconnectCode?.timeoutHandlerCode;
  if (via !== 'endpoint' || !library || !line) return [];
  const why = text(
    'a timeout of {0} only fails the command, and keeps the connection to the old master.',
    library.title,
  );
  return [{ why, line }];
}

/** The advice for a program that failed although it already has every option that would be advised. */
function explainFailureDespiteOptions({ program, library, shape }: ClientAdviceContext): Text {
  const closesAfterMs = observedTimeoutMs(program);
  if (closesAfterMs === undefined && library?.defaultTimeoutOption)
    return text(
      'it stayed with the old master, although {0} has a short timeout by default. If the program raises {1} or turns it off, remove that setting. Otherwise, check that it looks up the master again after an error.',
      library.title,
      library.defaultTimeoutOption,
    );
  if (clientTracksMaster(program, shape)) return TRACKS_MASTER_BUT_STUCK_REASON;
  if (closesAfterMs === undefined)
    return text('it stayed with the old master. Create a new client after a timeout.');
  return text(
    'it already closes a silent connection after {0}, but some of its work stayed with the old master. Check that each of its clients has that timeout, and that after a timeout it drops its pooled connections and looks up the master again.',
    formatDuration(closesAfterMs),
  );
}

/** Fixes that only explain, one for each of these reasons that applies. */
export const toExplanationOnlyFixes = (...reasons: (Text | false | '' | undefined)[]): ClientAdviceStep[] =>
  reasons.flatMap((why) => (why ? { why } : []));

/** Explains the waits that are not the client's doing. */
export function explainWaitsOutsideClient({
  waited: stalledWorkloads = [],
  ending,
}: ClientProgramImpact): ClientAdviceStep[] {
  const waitsOnHealthyNodes = stalledWorkloads.filter(({ on }) => on === 'healthyNode');
  const waitsInProgram = stalledWorkloads.filter(({ on }) => on === 'program');
  return toExplanationOnlyFixes(
    waitsOnHealthyNodes.length > 0 &&
      text(
        '{0} waited on {1}, which had not failed. A command that needs other nodes, such as a search, can wait there for the failed one, and holds up the commands behind it. Give it a time limit and a connection of its own.',
        formatWorkloadLabels(waitsOnHealthyNodes, text('a command')),
        [...new Set(waitsOnHealthyNodes.map(({ node }) => node ?? '?'))].join(', '),
      ),
    // Work that has ended for good gets other advice.
    waitsInProgram.length > 0 &&
      (ending === undefined || ending === 'silent') &&
      text(
        'its client had moved to the new master, but the program held back {0}. Look for a wait in the program, such as a lock that has to expire or a long pause before a retry.',
        formatWorkloadLabels(waitsInProgram, text('a command')),
      ),
  );
}
