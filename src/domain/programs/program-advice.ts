import { formatCount } from '../format';
import type { Shape } from '../spec';
import { joinTexts, type Text, text } from '../text';
import { bullQueueOf } from './bullmq';
import { CLIENT_LIBRARIES, type ClientLibrary, IOREDIS } from './client-libraries';
import { countRange, isUnnamed, type ProgramImpact, programTitle, type Refusal } from './program-impact';

/** What to change in a program. */
export interface Advice {
  readonly what: Text;
  /** The code to copy, if the program's library is known and has some. It may have several lines. */
  readonly code: readonly { readonly library: string; readonly line: string }[];
}

/** Why a program failed, and which code of its library fixes that. */
interface Fix {
  readonly why: Text;
  readonly line?: string | undefined;
}

/** Undefined if the program has not shown it: old servers and many libraries do not tell. Its advice is then general. */
function libraryOf(program: ProgramImpact): ClientLibrary | undefined {
  const { name, library, work = [], missingWork = [], lostCommands = [] } = program;
  if (library === '' && bullQueueOf(name)) return IOREDIS;
  const commands = [...work, ...missingWork, ...lostCommands.map(({ command }) => command)];
  const label = `${name || (program.command ?? '')} ${library}`;
  return CLIENT_LIBRARIES.find(
    ({ reportsAs, signs }) =>
      reportsAs.test(library) &&
      (!signs || signs.name.test(label) || commands.some((one) => signs.command?.test(one))),
  );
}

/** What fixes the failures of one program. */
export function adviceFor(
  program: ProgramImpact,
  shape: Shape,
  others: readonly ProgramImpact[] = [program],
): Advice[] {
  const library = libraryOf(program);
  const fixes = fixesOf(program, library, shape).flatMap((fix): Fix[] => [
    fix,
    ...(library?.supplements ?? []).filter(({ word }) => fix.line?.includes(word)),
  ]);
  return fixes.map(({ why, line }) => {
    const hasCode = library !== undefined && line !== undefined;
    const all = joinTexts([why, ...(hasCode ? caveatsOf(library, line) : [])], ' ') ?? why;
    return {
      what: text('{0}: {1}', programTitle(program, others), all),
      code: hasCode ? [{ library: library.title, line }] : [],
    };
  });
}

function caveatsOf({ title, signs, isTested, caveat, endpoint }: ClientLibrary, line: string): Text[] {
  return [
    // Signs can mislead.
    signs && text('The code is for {0}, which the program seems to use.', title),
    [endpoint?.onTimeout, endpoint?.onReadOnly].includes(line) &&
      text('Add this code where the program catches errors from commands.'),
    !isTested && text('This code follows the documentation of {0}, and was not tested.', title),
    caveat && line.includes(caveat.word) && caveat.text,
  ].filter((one) => typeof one === 'object');
}

/** What fixes the failures of all programs, with the lines to add first, and how to tell the programs apart. */
export function programAdvice(programs: readonly ProgramImpact[], shape: Shape): Advice[] {
  const unnamed = programs.filter(isUnnamed);
  const options = new Set(unnamed.map((one) => libraryOf(one)?.name ?? 'CLIENT SETNAME'));
  const naming = text(
    'Give your programs a name, so that you can tell them apart here and in CLIENT LIST. Set it with: {0}',
    [...options].join(', '),
  );
  return [
    ...programs.flatMap((one) =>
      adviceFor(one, shape, programs).sort((a, b) => b.code.length - a.code.length),
    ),
    ...(unnamed.length > 0 ? [{ what: naming, code: [] }] : []),
  ];
}

/** Advice as lines of plain text. */
export const codeLines = ({ code }: Advice): string[] => code.flatMap(({ line }) => line.split('\n'));

function fixesOf(program: ProgramImpact, library: ClientLibrary | undefined, shape: Shape): Fix[] {
  const { ending, hung, lostWrites, refusals, node } = program;
  const code =
    ending === 'refused' ? refusals.findLast((one) => one.node === node && !one.doubtful)?.code : undefined;
  const isMisdirected = code === 'READONLY' || code === 'MOVED';
  const isStuck = Boolean(hung || lostWrites || ending === 'silent') && ending !== 'disconnected';
  const isBehindEndpoint = program.via === 'endpoint';
  const fixes: (Fix | false)[] = [
    ...losses(program),
    isMisdirected && (isBehindEndpoint ? staysOnReplica(library) : fixedAddress(library, shape)),
    ...(!isMisdirected && isStuck ? silenceFixes(program, library, shape) : []),
    ending === 'stopped' && stopped(library, refusals.at(-1)),
    code === 'NOSCRIPT' && {
      why: text(
        'the new master does not have the program’s script. Send the script again after a NOSCRIPT error.',
      ),
      line: library?.script,
    },
    code === 'NOPERM' && {
      why: text(
        'its ACL user has fewer permissions on {0}. Users are not replicated, so define them identically on every node.',
        node ?? '?',
      ),
    },
    ending === 'disconnected' && disconnected(program, library),
  ];
  return fixes.filter((fix) => fix !== false);
}

function disconnected({ via, stillRunning }: ProgramImpact, library: ClientLibrary | undefined): Fix {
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
      line: library?.endpoint?.reconnect ?? library?.reconnect,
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
  };
}

/** Which commands a program lost, so that heartbeats can be told from jobs. */
function losses({ lostCommands = [] }: ProgramImpact): Fix[] {
  const lost = joinTexts(
    lostCommands
      .filter(({ certain }) => certain > 0)
      .map(({ command, certain, possible }) => text('{0} × {1}', countRange(certain, possible), command)),
    ', ',
  );
  const doubtful = joinTexts(
    lostCommands
      .filter(({ certain }) => certain === 0)
      .map(({ command, possible }) => text('up to {0} × {1}', formatCount(possible), command)),
    ', ',
  );
  return [
    lost && text('the old master acknowledged and then dropped {0}.', lost),
    doubtful && text('the old master may have acknowledged and then dropped {0}.', doubtful),
  ].flatMap((why) => (why ? [{ why }] : []));
}

const staysOnReplica = (library: ClientLibrary | undefined): Fix => ({
  why: text(
    'it keeps its connection to the old master, which is a replica now. Reconnect after a READONLY error.',
  ),
  line: library?.endpoint?.readOnly ?? library?.endpoint?.onReadOnly,
});

const SUBSCRIPTION = /^[PS]?SUBSCRIBE\b/;

/** Whether a program that hangs needs a fix for its subscriptions, and for nothing else. */
function subscriptionsOf(program: ProgramImpact): ProgramImpact['stuckSubscriptions'] {
  const { work = [], stuckSubscriptions, lostWrites } = program;
  // Who wrote to the old master has stayed there with its commands too.
  if (stuckSubscriptions) return lostWrites ? 'also' : stuckSubscriptions;
  if (!work.some((one) => SUBSCRIPTION.test(one))) return undefined;
  return work.every((one) => SUBSCRIPTION.test(one)) ? 'only' : 'also';
}

/** A subscriber waits for no reply, so a timeout for commands does not help it. */
function silenceFixes(program: ProgramImpact, library: ClientLibrary | undefined, shape: Shape): Fix[] {
  if (library?.silenceAdvice) return [{ why: library.silenceAdvice }];
  const isBehindEndpoint = program.via === 'endpoint';
  const subscriptions = subscriptionsOf(program);
  const forCommands = isBehindEndpoint ? staysOnSilentMaster(library) : unnoticedFailure(library, shape);
  const isFixForAll = library?.movesSubscribers && !isBehindEndpoint && forCommands.line !== undefined;
  if (isFixForAll || !subscriptions) return [forCommands];
  const forSubscriptions = {
    why: text(
      'a subscription does not notice when its server stops responding, even with a socket timeout. Send PING regularly on the subscription’s connection, and subscribe again on a new connection if no reply comes.',
    ),
  };
  return subscriptions === 'only' ? [forSubscriptions] : [forCommands, forSubscriptions];
}

const staysOnSilentMaster = (library: ClientLibrary | undefined): Fix => ({
  why: text(
    'it keeps waiting on a connection to a server that no longer responds. Set a socket timeout so that the program reconnects. The timeout must be longer than the wait time of its blocking commands.',
  ),
  line: library?.endpoint?.timeout ?? library?.endpoint?.onTimeout,
});

function stopped(library: ClientLibrary | undefined, last: Refusal | undefined): Fix {
  if (last && !last.doubtful && ['UNBLOCKED', 'READONLY'].includes(last.code))
    return {
      why: text(
        'it has stopped after the error {0}. Treat that like a lost connection, and reconnect.',
        last.code,
      ),
      line: library?.resume,
    };
  return {
    why: text(
      'a part of the program has stopped. Catch connection errors where the program waits for data, and retry.',
    ),
  };
}

function fixedAddress(library: ClientLibrary | undefined, shape: Shape): Fix {
  if (shape === 'replication')
    return {
      why: text(
        'it uses a fixed address. Without sentinels, nothing tells programs which node is master now.',
      ),
    };
  return {
    why:
      shape === 'sentinel'
        ? text('it uses a fixed address. Let it ask the sentinels for the master.')
        : text('it does not follow the cluster’s redirections. Use a cluster client.'),
    line: library?.follow[shape],
  };
}

function unnoticedFailure(library: ClientLibrary | undefined, shape: Shape): Fix {
  const line = shape === 'replication' ? undefined : library?.leave[shape];
  if (line === undefined)
    return {
      why: text(
        'set a timeout for replies, and make the program look up the master again when the timeout expires.',
      ),
    };
  return {
    why: library?.leavesByWatchdog
      ? text(
          'it does not notice when its master stops answering, and keeps using it. No client option prevents that at every command rate. Add this between creating and connecting its client.',
        )
      : text(
          'it does not notice when its master stops answering, and keeps using it. Add this to the options of its client.',
        ),
    line,
  };
}
