import type { ListedCommand } from '../console/command-list';
import { addressAlias, DEFAULT_PORT, type Fact, isLocal } from './aliases';
import { Author } from './author-session';
import { ConfigFile } from './config-file';
import { headingAlias } from './headings';
import { interruptionsOf } from './interruptions';
import { hasCodeBlocks, hasRootPrompts, hasSeveralMachines, WIRING } from './line-patterns';
import { isTooLarge, linesOf, PASTE_LIMITS } from './lines';
import { doubtByList } from './looks-like-command';
import type { LeftOutLine, Paste } from './paste';
import { masterNamedBy, type PastedCommand } from './pasted-command';
import { readLine } from './read-line';
import { readComposeService } from './read-shell-lines';
import { type Reading, variablesIn } from './reading';
import { placeSentinelFiles } from './sentinel-files';
import { flatService } from './server-start';
import { wordsInRanges } from './shell-line';
import { Transcript } from './transcript';
import { placeUnnamed, sharedNames } from './unnamed-servers';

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
    author: new Author(hasSeveralMachines(plain)),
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

/** The way in which a line connects servers: by itself, and with each port and address that the line has. */
function linksIn(line: string): string[] {
  const found = WIRING.exec(line)?.[0].toLowerCase();
  if (!found) return [];
  const way = /^(?:cluster +)?(meet|addslots|replicate|sentinel)|(create|add-node)$/.exec(found);
  const places = line.match(/\b(?!127\.)(?:\d{1,3}\.){3}\d{1,3}|(?<!\d)[2-9]\d{3,4}(?!\d)/g) ?? [];
  return ['', ...places].map((place) => `${way?.[1] ?? way?.[2] ?? 'replicaof'} ${place}`);
}

/** Marks the lines that connect servers in a way that none of the commands does. */
function withMissingWiring(
  leftOut: readonly Omit<LeftOutLine, 'matters'>[],
  commands: readonly PastedCommand[],
): LeftOutLine[] {
  const links = new Set(commands.flatMap(({ line, server = '' }) => linksIn(`${line} ${server}`)));
  const sentences = new Set(commands.map(({ quotedIn }) => quotedIn));
  // `--cluster create` meets, assigns slots and replicates.
  const isMade = (link: string): boolean =>
    links.has(link) || links.has(link.replace(/^(?:meet|addslots|replicate) /, 'create '));
  return leftOut.map(({ line, why }) => {
    if (why === 'comment' || why === 'reply' || sentences.has(line)) return { line, why, matters: false };
    // Prose and forms with placeholders mostly explain a command that the text also has.
    const mayExplain = why === 'text' || !/[$%`]/.test(line);
    return { line, why, matters: linksIn(line).some((link) => !mayExplain || !isMade(link)) };
  });
}

/** The first two cells of a row, whatever separates them. */
const CELLS = /^[\s#|*-]*([\w.:-]+)[\s|:：=>[(（]+([\w.:-]+)/;

const ADDRESS = /^(\d{1,3}(?:\.\d{1,3}){3})(?::(\d+))?$/;

/** Reads the rows that give an address to a machine or container in which commands run, as in a table, a heading or /etc/hosts. */
function addressesOfNames(lines: readonly string[], commands: readonly PastedCommand[]): Fact[] {
  const names = new Set(commands.map(({ server }) => server));
  const facts = new Map<string, Fact>();
  for (const line of lines) {
    // Without a number, a role may stand for several servers.
    const heading = /^(?:replica|slave)-?\d$/.exec(headingAlias(line) ?? '')?.[0];
    const cells = heading
      ? [heading, /[(（]([\d.:]+)/.exec(line)?.[1] ?? '']
      : (CELLS.exec(line)?.slice(1) ?? []).map((cell) => cell.replace(/:$/, ''));
    const subject = cells.find((cell) => names.has(cell) && !cell.includes(':'));
    const [, host, port = DEFAULT_PORT] = cells.map((cell) => ADDRESS.exec(cell)).find(Boolean) ?? [];
    if (subject && !isLocal(host) && !facts.has(subject))
      facts.set(subject, { subject, aliases: [addressAlias(host, port)] });
  }
  return [...facts.values()];
}
