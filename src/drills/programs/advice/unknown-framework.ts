// Traffic shows the client, but not who has created it: the program, or a library that the catalog does not have.

import type { ClientProgramImpact } from '../../../core/model/observed/program-impact';
import { type Text, text } from '../../../core/model/text';
import type {
  ClientAdviceStep,
  ClientLibrary,
} from '../../../topologies/connection-code/libraries/client-library';
import type { ClientAdviceContext } from './failed-clients';

/** The forms of the advised options that reach the client through most libraries. One of them is enough. */
export function indirectOptionFixes(
  fixes: readonly ClientAdviceStep[],
  { program, library }: ClientAdviceContext,
): ClientAdviceStep[] {
  // These forms all connect to one address, and must not replace a client for sentinels or a cluster.
  if (program.via !== 'endpoint') return [];
  return (library?.indirectOptions ?? []).flatMap(({ optionPattern, how, line }) => {
    const optionFix = fixes.find((fix) => fix.line && optionPattern.test(fix.line));
    return optionFix?.line
      ? [{ instruction: how, line: line(optionFix.line), failureKind: optionFix.failureKind }]
      : [];
  });
}

/** Says how far the code for a client can be trusted. */
export const wrappedClientCaveats = (
  { title }: ClientLibrary,
  indirectOptions: readonly ClientAdviceStep[],
): Text[] => [
  text('This is for {0} itself: a library that creates the client may ignore or reject it.', title),
  ...(indirectOptions.length > 0 ? [] : [text('If it takes a ready-made client, pass it your own.')]),
];

/** A script may get a bare namespace as its key, and build the real keys itself. */
const SCRIPT_PREFIX = /^(?:EVAL|FCALL)\w* \{?([a-z][\w-]+)(?:[:.}/ ]|$)/i;

const QUEUE_PREFIX = /^(?:\w*(?:PUSH|POP|LMOVE)\w*|XADD|XREAD\w*) \{?([a-z][\w-]+)\}?[:./]/i;

/** These say what a key holds, not whose it is. */
const GENERIC_KEY_PREFIX =
  /^(?:app|cache|counter|event|job|lock|message|order|queue|rate[_-]?(?:limit)?|session|stream|task|user)s?$/i;

/**
 * Names the namespace of the scripts and queues that have failed, if they have just one. Programs mostly leave such work
 * to a library, whereas the prefix of an ordinary key is usually their own.
 */
export function keyPrefixRemarks({
  waited: stalledWorkloads = [],
  missingWork: missingCommands = [],
  work: commands = [],
}: ClientProgramImpact): Text[] {
  const failedCommands = [...stalledWorkloads.flatMap((one) => one.work ?? []), ...missingCommands];
  const [prefix, secondPrefix] = new Set(
    (failedCommands.length > 0 ? failedCommands : commands)
      .flatMap((one) => (SCRIPT_PREFIX.exec(one) ?? QUEUE_PREFIX.exec(one))?.[1] ?? [])
      .filter((word) => !GENERIC_KEY_PREFIX.test(word)),
  );
  if (!prefix || secondPrefix) return [];
  return [text('The key prefix “{0}” may belong to a library whose settings are not known.', prefix)];
}
