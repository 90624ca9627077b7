import type { ListedCommand } from '../console/command-list';
import { type AliasFact, addressAlias, DEFAULT_REDIS_PORT, isLocalOrNoHost } from './aliases';
import { AuthorTracker } from './author-session';
import { ConfigFileTracker } from './config-file';
import { headingAlias } from './headings';
import { mergeInterruptions } from './interruptions';
import { hasCodeBlocks, hasRootPrompts, hasSeveralMachines, WIRING_PATTERN } from './line-patterns';
import { isTooLarge, PASTE_LIMITS, splitPastedLines } from './lines';
import { doubtFromCommandList } from './looks-like-command';
import type { LeftOutLine, Paste } from './paste';
import { masterNamedBy, type PastedCommand } from './pasted-command';
import { readPastedLine } from './read-line';
import { readComposeService } from './read-shell-lines';
import type { PasteReaderState } from './reader-state';
import { placeSentinelFiles } from './sentinel-files';
import { flattenService } from './server-start';
import { countWordsInRanges } from './shell-line';
import { TutorialTranscript } from './transcript';
import { findSharedAliases, placeUnnamedCommands } from './unnamed-servers';
import { variablesIn } from './variables';

const TOO_LARGE_PASTE: Paste = {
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
  if (isTooLarge(text) || countWordsInRanges(text) > PASTE_LIMITS.words) return TOO_LARGE_PASTE;
  const lines = splitPastedLines(text);
  const textLines = lines.filter((line) => typeof line === 'string');
  const state: PasteReaderState = {
    hasRootPrompts: hasRootPrompts(textLines),
    isOutsideCode: hasCodeBlocks(textLines) || undefined,
    commandList: list,
    variables: variablesIn(text),
    author: new AuthorTracker(hasSeveralMachines(textLines)),
    file: new ConfigFileTracker(),
    transcript: new TutorialTranscript(),
  };
  const leftOut = lines.flatMap((item) => {
    const isLine = typeof item === 'string';
    const why = isLine ? readPastedLine(state, item) : readComposeService(state, item);
    return why ? { why, line: isLine ? item : `${item.name}: ${flattenService(item)}` } : [];
  });
  return finishPaste(state, leftOut);
}

/** Decides what only the whole text can tell. */
function finishPaste(
  {
    author,
    commandList,
    transcript: { commands: rawCommands, facts, interruptions: rawInterruptions },
  }: PasteReaderState,
  leftOut: readonly Omit<LeftOutLine, 'matters'>[],
): Paste {
  if (rawInterruptions.length > PASTE_LIMITS.servers) return TOO_LARGE_PASTE;
  const shortAliases = author.shortAliases();
  // If the text has a REPLICAOF on a line of its own, one in a sentence only explains it.
  const hasOwnReplicaOfLine = rawCommands.some((one) => !one.quotedIn && masterNamedBy(one));
  const placed = placeSentinelFiles(rawCommands).map((one) =>
    hasOwnReplicaOfLine && one?.quotedIn ? undefined : one,
  );
  const commands = placed.flatMap((one) =>
    one
      ? {
          ...one,
          server: shortAliases.get(one.server ?? '') ?? one.server,
          doubt: doubtFromCommandList(one.args, commandList) ?? one.doubt,
        }
      : [],
  );
  const interruptions = mergeInterruptions(
    rawInterruptions.map((one) => ({ ...one, before: placed.slice(0, one.before).filter(Boolean).length })),
    commands,
  );
  const prose = leftOut.flatMap(({ line, why }) => (why === 'text' || why === 'comment' ? line : []));
  const firstInterruptionIndex = interruptions[0]?.before ?? commands.length;
  const sharedAliases = findSharedAliases(commands, firstInterruptionIndex);
  return {
    commands: placeUnnamedCommands(
      commands.map((one) => (sharedAliases.has(one.server) ? { ...one, mayHaveMoved: true } : one)),
      facts,
      firstInterruptionIndex,
    ),
    interruptions: interruptions.map((one) =>
      sharedAliases.has(one.server) ? { ...one, server: undefined } : one,
    ),
    leftOut: withMissingWiring(leftOut, commands),
    facts: [...facts, ...addressesOfNames(prose, commands)],
    replicaCount: Math.max(
      0,
      ...leftOut.map(({ line }) => Number(/^(?:#\s+)?connected_slaves:(\d+)/.exec(line)?.[1] ?? 0)),
    ),
  };
}

/** The way in which a line connects servers: by itself, and with each port and address that the line has. */
function wiringKeysIn(line: string): string[] {
  const wiringText = WIRING_PATTERN.exec(line)?.[0].toLowerCase();
  if (!wiringText) return [];
  const method = /^(?:cluster +)?(meet|addslots|replicate|sentinel)|(create|add-node)$/.exec(wiringText);
  const portsAndAddresses = line.match(/\b(?!127\.)(?:\d{1,3}\.){3}\d{1,3}|(?<!\d)[2-9]\d{3,4}(?!\d)/g) ?? [];
  return ['', ...portsAndAddresses].map(
    (portOrAddress) => `${method?.[1] ?? method?.[2] ?? 'replicaof'} ${portOrAddress}`,
  );
}

/** Marks the lines that connect servers in a way that none of the commands does. */
function withMissingWiring(
  leftOut: readonly Omit<LeftOutLine, 'matters'>[],
  commands: readonly PastedCommand[],
): LeftOutLine[] {
  const wiringKeys = new Set(commands.flatMap(({ line, server = '' }) => wiringKeysIn(`${line} ${server}`)));
  const sentences = new Set(commands.map(({ quotedIn }) => quotedIn));
  // `--cluster create` meets, assigns slots and replicates.
  const isCovered = (link: string): boolean =>
    wiringKeys.has(link) || wiringKeys.has(link.replace(/^(?:meet|addslots|replicate) /, 'create '));
  return leftOut.map(({ line, why }) => {
    if (why === 'comment' || why === 'reply' || sentences.has(line)) return { line, why, matters: false };
    // Prose and forms with placeholders mostly explain a command that the text also has.
    const mayExplain = why === 'text' || !/[$%`]/.test(line);
    return { line, why, matters: wiringKeysIn(line).some((link) => !mayExplain || !isCovered(link)) };
  });
}

/** The first two cells of a row, whatever separates them. */
const ROW_CELLS_PATTERN = /^[\s#|*-]*([\w.:-]+)[\s|:：=>[(（]+([\w.:-]+)/;

const IP_ADDRESS_PATTERN = /^(\d{1,3}(?:\.\d{1,3}){3})(?::(\d+))?$/;

/** Reads the rows that give an address to a machine or container in which commands run, as in a table, a heading or /etc/hosts. */
function addressesOfNames(lines: readonly string[], commands: readonly PastedCommand[]): AliasFact[] {
  const names = new Set(commands.map(({ server }) => server));
  const facts = new Map<string, AliasFact>();
  for (const line of lines) {
    // Without a number, a role may stand for several servers.
    const heading = /^(?:replica|slave)-?\d$/.exec(headingAlias(line) ?? '')?.[0];
    const cells = heading
      ? [heading, /[(（]([\d.:]+)/.exec(line)?.[1] ?? '']
      : (ROW_CELLS_PATTERN.exec(line)?.slice(1) ?? []).map((cell) => cell.replace(/:$/, ''));
    const subject = cells.find((cell) => names.has(cell) && !cell.includes(':'));
    const [, host, port = DEFAULT_REDIS_PORT] =
      cells.map((cell) => IP_ADDRESS_PATTERN.exec(cell)).find(Boolean) ?? [];
    if (subject && !isLocalOrNoHost(host) && !facts.has(subject))
      facts.set(subject, { subject, aliases: [addressAlias(host, port)] });
  }
  return [...facts.values()];
}
