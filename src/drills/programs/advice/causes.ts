import { formatCount } from '../../../core/model/format';
import type { ClientProgramImpact } from '../../../core/model/observed/program-impact';
import { KNOWN_BLOCKING_COMMANDS } from '../../../core/model/parse/command-flags';
import { fitsKeyPattern } from '../../../core/model/slots/key-names';
import type { TopologyShape } from '../../../core/model/spec';
import { joinTexts, type Text, text } from '../../../core/model/text';
import type {
  ClientAdviceStep,
  ClientLibrary,
} from '../../../topologies/connection-code/libraries/client-library';
import { formatCommandList, formatCountRange } from '../program-impact';
import type { ClientAdviceContext } from './failed-clients';
import {
  clientTracksMaster,
  explainWaitsOutsideClient,
  TRACKS_MASTER_BUT_STUCK_REASON,
  toExplanationOnlyFixes,
  unresponsiveOldMasterFixes,
} from './waiting-advice';

/** Returns the causes of a program's failure, each with the code for its client library that fixes it. */
export function findClientFixes(client: ClientAdviceContext): ClientAdviceStep[] {
  const { program, library } = client;
  const { ending, refusals, node } = program;
  const errorCode =
    ending === 'refused' ? refusals.findLast((one) => one.node === node && !one.doubtful)?.code : undefined;
  const generalFixes = [
    ...lostCommandFixes(program),
    ...stuckLockFixes(program),
    ...explainWaitsOutsideClient(program),
    ...idleProgramFixes(program),
  ];
  if (ending === 'disconnected') return [...generalFixes, disconnectionFix(client)];
  if (errorCode === 'READONLY' || errorCode === 'MOVED')
    return [...generalFixes, ...crashFixes(client), ...wrongNodeFixes(client)];
  const unresponsiveMasterAdvice = unresponsiveOldMasterFixes(client);
  // The advice of `connectionStateFixes` is a guess. If there is code for a certain cause, the guess is shown only as a
  // detail.
  const isDetail = unresponsiveMasterAdvice.some(({ line }) => line);
  return [
    ...generalFixes,
    ...unresponsiveMasterAdvice,
    ...(ending === 'stopped'
      ? program.stuckLocks
        ? otherStoppedWorkloadFixes(program)
        : [stoppedWorkloadFix(program)]
      : []),
    ...(errorCode ? [refusalFix(errorCode, node ?? '?', library)] : []),
    ...(program.stuckLocks ? [] : connectionStateFixes(program, errorCode)).map((fix) => ({
      ...fix,
      isDetail,
    })),
  ];
}

function stuckLockFixes({ stuckLocks = [] }: ClientProgramImpact): ClientAdviceStep[] {
  const blockedKeys = stuckLocks.flatMap(({ key, state }) => (state === 'blocked' ? key : [])).join(', ');
  const heldKeys = stuckLocks.flatMap(({ key, state }) => (state === 'blocked' ? [] : key)).join(', ');
  return toExplanationOnlyFixes(
    blockedKeys &&
      text(
        'the lock {0} was left behind: the fault lost an unlock, or the reply that granted the lock. Retry a failed unlock, and give the lock a short expiry that its holder renews while it works.',
        blockedKeys,
      ),
    heldKeys &&
      text(
        'the lock {0} is no longer released. If it is reentrant, a lost unlock or a repeated lock command leaves its holder with one hold too many. After the outermost unlock, even a failed one, unlock until the holder no longer has it.',
        heldKeys,
      ),
  );
}

/** The traffic does not show which work a lock guards. */
function otherStoppedWorkloadFixes({
  missingWork: missingCommands = [],
  stuckLocks = [],
}: ClientProgramImpact): ClientAdviceStep[] {
  const otherCommands = missingCommands.filter(
    (commandLabel) => !stuckLocks.some(({ key }) => fitsKeyPattern(key, commandLabel.split(' ')[1] ?? '')),
  );
  return toExplanationOnlyFixes(
    otherCommands.length > 0 &&
      text(
        'it also no longer sends {0}. If that work does not need the lock, check whether its task still runs.',
        otherCommands.join(', '),
      ),
  );
}

/** Other programs that happen to be idle were not meant to be judged. */
const idleProgramFixes = ({ outcome, stillRunning }: ClientProgramImpact): ClientAdviceStep[] =>
  toExplanationOnlyFixes(
    outcome === 'idle' &&
      stillRunning &&
      text(
        'it sent too little to be judged. Give it work more often during the drill, about once a second. If it waits in a blocking command, its timeout must be longer than that wait.',
      ),
  );

function wrongNodeFixes(client: ClientAdviceContext): ClientAdviceStep[] {
  const { program, library, shape } = client;
  if (program.via === 'endpoint') return [readOnlyFix(library)];
  // Say a healthy node holds a search that needs all shards. CLUSTER SLOTS waits behind it on the same connection,
  // so the client cannot learn of the new master.
  if (shape === 'cluster' && program.waited?.some(({ on }) => on === 'healthyNode')) return [];
  if (clientTracksMaster(program, shape)) return [{ why: TRACKS_MASTER_BUT_STUCK_REASON }];
  // This library keeps its connection after a timeout.
  // So even as a Sentinel or cluster client, it needs more code to leave a frozen master.
  const needsTimeoutFix = library?.keepsConnectionOnTimeout && shape !== 'replication';
  const addressFix = staticAddressFix(library, shape);
  const timeoutFixes = needsTimeoutFix ? unresponsiveOldMasterFixes(client) : [];
  return [
    addressFix,
    ...timeoutFixes.map((fix) => ({ ...fix, failureKind: fix.failureKind && addressFix.failureKind })),
  ];
}

function refusalFix(errorCode: string, node: string, library: ClientLibrary | undefined): ClientAdviceStep {
  if (errorCode !== 'NOSCRIPT') return { why: explainRefusal(errorCode, node) };
  return {
    why: text('the new master does not have the program’s script.'),
    instruction: library?.runScriptCode ? undefined : text('Send the script again after a NOSCRIPT error.'),
    line: library?.runScriptCode,
    failureKind: 'script',
  };
}

function explainRefusal(errorCode: string, node: string): Text {
  if (errorCode === 'NOPERM')
    return text(
      'its ACL user has fewer permissions on {0}. Users are not replicated, so define them identically on every node.',
      node,
    );
  if (errorCode === 'NOAUTH' || errorCode === 'WRONGPASS')
    return text(
      'it is not logged in on {0} ({1}). Put the login into the client’s options, so that every new connection sends it, and define users identically on every node.',
      node,
      errorCode,
    );
  if (errorCode === 'NOGROUP')
    return text(
      'it does not find its stream or consumer group on {0} (NOGROUP). If the failure lost them, create them again after that error, with XGROUP CREATE and MKSTREAM.',
      node,
    );
  return SERVER_STATE_ERRORS.has(errorCode)
    ? text(
        '{0} refuses its commands with {1}, which is caused by the state of the server. Check the findings of the topology.',
        node,
        errorCode,
      )
    : text(
        '{0} answers with {1} errors, which the program did not get before. Log the full error, and check whether the program relies on something that it sets up only at its start, such as a key or the state of a connection.',
        node,
        errorCode,
      );
}

const SERVER_STATE_ERRORS = new Set([
  'BUSY',
  'CLUSTERDOWN',
  'LOADING',
  'MASTERDOWN',
  'MISCONF',
  'NOREPLICAS',
  'OOM',
  'TRYAGAIN',
]);

const CACHEABLE_READ_PATTERN = /^(?:M?GET|HM?GET|HGETALL|JSON\.GET)\b/;

/** Work can also be missing because a new connection lacks what the program had set on the old one. */
function connectionStateFixes(
  {
    missingWork: missingCommands = [],
    changedWork: degradedWorkloads = [],
    ending,
    cutShort,
    suspectedError,
  }: ClientProgramImpact,
  errorCode: string | undefined,
): ClientAdviceStep[] {
  if (missingCommands.length === 0 || cutShort || ending === 'silent') return [];
  const commandsInOtherDatabases = missingCommands.filter((commandLabel) =>
    / \(database \d+\)$/.test(commandLabel),
  );
  return toExplanationOnlyFixes(
    commandsInOtherDatabases.length > 0 &&
      (errorCode === undefined || ['NOGROUP', 'WRONGTYPE', 'ERR'].includes(errorCode)) &&
      text(
        '{0} may have continued in database 0, where every new connection starts. If the program sends SELECT itself, put the database into the client’s options or URL instead.',
        formatCommandList(commandsInOtherDatabases),
      ),
    ending === 'stopped' &&
      suspectedError !== undefined &&
      text('since the fault, some of its commands get {0} errors.', suspectedError),
    degradedWorkloads.some(
      ({ work: commandLabel, change }) => change === 'silent' && commandLabel.includes(' __key'),
    ) &&
      text(
        'CONFIG SET is not replicated, so the new master may not send keyspace notifications. Set notify-keyspace-events on every node.',
      ),
    ending !== 'refused' &&
      missingCommands.every((commandLabel) => CACHEABLE_READ_PATTERN.test(commandLabel)) &&
      text(
        'if it caches {0} with CLIENT TRACKING, it may be serving stale values. After each reconnect, empty the cache and turn tracking on again.',
        formatCommandList(missingCommands),
      ),
  );
}

/** A refusal may just have been the last reply before a closed connection ended the program. */
const crashFixes = (client: ClientAdviceContext): ClientAdviceStep[] =>
  client.program.hasExited && client.library?.reconnect ? [disconnectionFix(client)] : [];

function disconnectionFix({
  program: { via, stillRunning },
  library,
}: ClientAdviceContext): ClientAdviceStep {
  if (via === 'endpoint')
    return {
      why: stillRunning
        ? text(
            'it has not reconnected, although {0} is still running. Open a new connection after a connection error, and never stop trying.',
            stillRunning,
          )
        : text(
            'it has exited, or has stopped trying to reconnect. Handle connection errors, and never stop reconnecting.',
          ),
      line: library?.endpointReconnectCode?.reconnect ?? library?.reconnect,
      failureKind: 'exit',
    };
  return {
    why: stillRunning
      ? text(
          'it has not reconnected, although {0} is still running. It has stopped trying, or uses the fixed address of a node that is no longer master. If it also uses a single address in production, run the drill with the program connected through an endpoint.',
          stillRunning,
        )
      : text(
          'it has exited, or uses the fixed address of a node that is no longer master. If it has exited, handle its connection errors. If it also uses a single address in production, run the drill with the program connected through an endpoint.',
        ),
    line: library?.reconnect,
    failureKind: 'exit',
  };
}

/** Lists the commands that a program lost, so that heartbeats can be told from jobs. */
function lostCommandFixes({ lostCommands = [] }: ClientProgramImpact): ClientAdviceStep[] {
  const certainlyLost = joinTexts(
    lostCommands
      .filter(({ certain }) => certain > 0)
      .map(({ command, certain, possible }) =>
        text('{0} × {1}', formatCountRange(certain, possible), command),
      ),
    ', ',
  );
  const possiblyLost = joinTexts(
    lostCommands
      .filter(({ certain }) => certain === 0)
      .map(({ command, possible }) => text('up to {0} × {1}', formatCount(possible), command)),
    ', ',
  );
  return toExplanationOnlyFixes(
    certainlyLost && text('the old master acknowledged and then dropped {0}.', certainlyLost),
    possiblyLost && text('the old master may have acknowledged and then dropped {0}.', possiblyLost),
  ).map((fix) => ({ ...fix, isDetail: true }));
}

function readOnlyFix(library: ClientLibrary | undefined): ClientAdviceStep {
  const line =
    library?.endpointReconnectCode?.readOnlyErrorOption ??
    library?.endpointReconnectCode?.readOnlyHandlerCode;
  return {
    why: text('it keeps its connection to the old master, which is a replica now.'),
    instruction: line ? undefined : text('Reconnect after a READONLY error.'),
    line,
    failureKind: 'readOnly',
  };
}

function stoppedWorkloadFix({
  refusals,
  missingWork: missingCommands = [],
}: ClientProgramImpact): ClientAdviceStep {
  // Other work may have met READONLY later, and got over it.
  const isConsumer = missingCommands.some((commandLabel) =>
    KNOWN_BLOCKING_COMMANDS.has(commandLabel.replace(/ .*/, '').toLowerCase()),
  );
  const lastRefusal =
    (isConsumer && refusals.findLast(({ code }) => code === 'UNBLOCKED')) || refusals.at(-1);
  if (lastRefusal && !lastRefusal.doubtful && ['UNBLOCKED', 'READONLY'].includes(lastRefusal.code))
    return {
      why: text(
        'it has stopped after the error {0}. Treat that like a lost connection, and reconnect.',
        lastRefusal.code,
      ),
      failureKind: 'stopped',
    };
  if (
    missingCommands.length > 0 &&
    missingCommands.every((commandLabel) => /^[PS]?SUBSCRIBE /.test(commandLabel))
  )
    return {
      why: text(
        'it has not sent {0} again. Subscribe to all channels after each reconnect.',
        formatCommandList(missingCommands),
      ),
    };
  return {
    failureKind: isConsumer ? 'stopped' : undefined,
    why:
      missingCommands.length > 0
        ? text(
            'the part of the program that sends {0} has stopped; only its log can tell why. If an error ended it, catch that in its loop or task, retry, and let its client reconnect.',
            formatCommandList(missingCommands),
          )
        : text(
            'a part of the program has stopped. Catch connection errors where the program waits for data, and retry.',
          ),
  };
}

function staticAddressFix(library: ClientLibrary | undefined, shape: TopologyShape): ClientAdviceStep {
  if (shape === 'replication')
    return {
      why: text(
        'it uses a fixed address. Without sentinels, nothing tells programs which node is master now.',
      ),
    };
  const line = library?.followMasterCode[shape];
  return shape === 'sentinel'
    ? {
        why: text('it uses the fixed address of the old master.'),
        instruction: text('Let it ask the sentinels for the master.'),
        line,
        failureKind: 'fixedSentinel',
      }
    : {
        why: text('it does not follow the cluster’s redirections.'),
        instruction: text('Use a cluster client.'),
        line,
        failureKind: 'fixedCluster',
      };
}
