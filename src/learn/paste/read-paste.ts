import type { ListedCommand } from '../console/command-list';
import { Author } from './author-session';
import { ConfigFile } from './config-file';
import { hasCodeBlocks, hasRootPrompts } from './conventions';
import { interruptionsOf } from './interruptions';
import { hasSeveralMachines } from './line-patterns';
import { isTooLarge, linesOf, PASTE_LIMITS } from './lines';
import { doubtByList } from './looks-like-command';
import { withMissingWiring } from './missing-wiring';
import { addressesOfNames } from './named-addresses';
import type { LeftOutLine, Paste } from './paste';
import { masterNamedBy } from './pasted-command';
import { readLine } from './read-line';
import { readComposeService } from './read-shell-lines';
import type { Reading } from './reading';
import { placeSentinelFiles } from './sentinel-files';
import { flatService } from './server-start';
import { wordsInRanges } from './shell-line';
import { Transcript } from './transcript';
import { placeUnnamed, sharedNames } from './unnamed-servers';
import { variablesIn } from './variables';

const TOO_LARGE: Paste = {
  commands: [],
  interruptions: [],
  leftOut: [],
  facts: [],
  replicaCount: 0,
  isTooLarge: true,
};

/**
 * Finds the commands for Redis in text from a tutorial.
 * @param list the commands of a data node, which tell a command from prose
 */
export function readPaste(text: string, list: readonly ListedCommand[]): Paste {
  if (isTooLarge(text) || wordsInRanges(text) > PASTE_LIMITS.words) return TOO_LARGE;
  const lines = linesOf(text);
  const plain = lines.filter((line) => typeof line === 'string');
  const reading: Reading = {
    hasRootPrompts: hasRootPrompts(plain),
    isOutsideCode: hasCodeBlocks(plain) || undefined,
    list,
    variables: variablesIn(text),
    author: new Author(hasSeveralMachines(lines)),
    file: new ConfigFile(),
    transcript: new Transcript(),
  };
  const leftOut = lines.flatMap((one) => {
    const isLine = typeof one === 'string';
    const why = isLine ? readLine(reading, one) : readComposeService(reading, one);
    return why ? { why, line: isLine ? one : `${one.name}: ${flatService(one)}` } : [];
  });
  return asWhole(reading, leftOut);
}

/** Decides what only the whole text can tell. */
function asWhole(
  { author, list, transcript: { commands: read, facts, interruptions: found } }: Reading,
  leftOut: readonly Omit<LeftOutLine, 'matters'>[],
): Paste {
  if (found.length > PASTE_LIMITS.servers) return TOO_LARGE;
  const short = author.shortAliases();
  // Next to a REPLICAOF of its own line, one in a sentence only explains.
  const isLinked = read.some((one) => !one.quotedIn && masterNamedBy(one));
  const placed = placeSentinelFiles(read).map((one) => (isLinked && one?.quotedIn ? undefined : one));
  const commands = placed.flatMap((one) =>
    one
      ? {
          ...one,
          server: short.get(one.server ?? '') ?? one.server,
          doubt: doubtByList(one.words, list) ?? one.doubt,
        }
      : [],
  );
  const interruptions = interruptionsOf(
    found.map((one) => ({ ...one, before: placed.slice(0, one.before).filter(Boolean).length })),
    commands,
  );
  const prose = leftOut.flatMap(({ line, why }) => (why === 'text' || why === 'comment' ? line : []));
  const interrupted = interruptions[0]?.before ?? commands.length;
  const shared = sharedNames(commands, interrupted);
  return {
    commands: placeUnnamed(
      commands.map((one) => (shared.has(one.server) ? { ...one, mayHaveMoved: true } : one)),
      facts,
      interrupted,
    ),
    interruptions: interruptions.map((one) => (shared.has(one.server) ? { ...one, server: undefined } : one)),
    leftOut: withMissingWiring(leftOut, commands),
    facts: [...facts, ...addressesOfNames(prose, commands)],
    replicaCount: Math.max(
      0,
      ...leftOut.map(({ line }) => Number(/^(?:#\s+)?connected_slaves:(\d+)/.exec(line)?.[1] ?? 0)),
    ),
  };
}
