import type { ServerCommandInfo } from '../console/command-list';
import { DEFAULT_REDIS_PORT, isLocalOrNoHost, type ServerAliasGroup, serverAliasForAddress } from './aliases';
import { AuthorLocationTracker } from './author-tracker';
import { ConfigFileTracker } from './config-file';
import { serverAliasInHeading } from './headings';
import { mergeLifecycleSteps } from './lifecycle-steps';
import {
  hasCodeBlocks,
  hasRootPrompts,
  hasSeveralMachines,
  TOPOLOGY_SETUP_COMMAND_PATTERN,
} from './line-patterns';
import { isPasteTooLarge, PASTE_LIMITS, splitPastedLines } from './lines';
import { whyCommandMayBeUnknown } from './looks-like-command';
import type { ParsedPaste, SkippedPasteLine } from './paste';
import { type PastedCommand, replicaOfMasterAlias } from './pasted-command';
import { readPastedLine } from './read-line';
import { readPastedComposeService } from './read-shell-lines';
import type { PasteReaderState } from './reader-state';
import { assignSentinelConfigLines } from './sentinel-files';
import { composeServiceToOneLine } from './server-start';
import { countWordsInBraceRanges } from './shell-line';
import { TutorialCommandCollector } from './transcript';
import { assignServersToUnnamedCommands, findAliasesOfSeveralServers } from './unnamed-servers';
import { findShellVariables } from './variables';

const TOO_LARGE_PASTE: ParsedPaste = {
  commands: [],
  lifecycleSteps: [],
  skippedLines: [],
  aliasGroups: [],
  maxShownReplicaCount: 0,
  isTooLarge: true,
};

/**
 * Finds the commands for Redis in text from a tutorial.
 * @param commandList the commands of a data node, which tell a command from prose
 */
export function parsePastedText(text: string, commandList: readonly ServerCommandInfo[]): ParsedPaste {
  if (isPasteTooLarge(text) || countWordsInBraceRanges(text) > PASTE_LIMITS.words) return TOO_LARGE_PASTE;
  const lines = splitPastedLines(text);
  const textLines = lines.filter((line) => typeof line === 'string');
  const state: PasteReaderState = {
    hasRootPrompts: hasRootPrompts(textLines),
    isOutsideCodeBlock: hasCodeBlocks(textLines) || undefined,
    commandList,
    variables: findShellVariables(text),
    authorLocation: new AuthorLocationTracker(hasSeveralMachines(textLines)),
    configFileTracker: new ConfigFileTracker(),
    commandCollector: new TutorialCommandCollector(),
  };
  const skippedLines = lines.flatMap((item) => {
    const isLine = typeof item === 'string';
    const why = isLine ? readPastedLine(state, item) : readPastedComposeService(state, item);
    return why ? { why, line: isLine ? item : `${item.name}: ${composeServiceToOneLine(item)}` } : [];
  });
  return finishPaste(state, skippedLines);
}

/** Decides what only the whole text can tell. */
function finishPaste(
  {
    authorLocation,
    commandList,
    commandCollector: { commands: rawCommands, aliasGroups, lifecycleSteps: rawInterruptions },
  }: PasteReaderState,
  skippedLines: readonly Omit<SkippedPasteLine, 'affectsTopology'>[],
): ParsedPaste {
  if (rawInterruptions.length > PASTE_LIMITS.servers) return TOO_LARGE_PASTE;
  const shortAliases = authorLocation.portOnlyAliasByMachineAlias();
  // If the text has a REPLICAOF on a line of its own, one in a sentence only explains it.
  const hasStandaloneReplicaOf = rawCommands.some(
    (one) => !one.enclosingSentence && replicaOfMasterAlias(one),
  );
  const commandsWithGaps = assignSentinelConfigLines(rawCommands).map((one) =>
    hasStandaloneReplicaOf && one?.enclosingSentence ? undefined : one,
  );
  const commands = commandsWithGaps.flatMap((one) =>
    one
      ? {
          ...one,
          server: shortAliases.get(one.server ?? '') ?? one.server,
          uncertainty: whyCommandMayBeUnknown(one.args, commandList) ?? one.uncertainty,
        }
      : [],
  );
  const lifecycleSteps = mergeLifecycleSteps(
    rawInterruptions.map((one) => ({
      ...one,
      nextCommandIndex: commandsWithGaps.slice(0, one.nextCommandIndex).filter(Boolean).length,
    })),
    commands,
  );
  const prose = skippedLines.flatMap(({ line, why }) => (why === 'text' || why === 'comment' ? line : []));
  const firstInterruptionIndex = lifecycleSteps[0]?.nextCommandIndex ?? commands.length;
  const sharedAliases = findAliasesOfSeveralServers(commands, firstInterruptionIndex);
  return {
    commands: assignServersToUnnamedCommands(
      commands.map((one) => (sharedAliases.has(one.server) ? { ...one, mayHaveSwitchedServer: true } : one)),
      aliasGroups,
      firstInterruptionIndex,
    ),
    lifecycleSteps: lifecycleSteps.map((one) =>
      sharedAliases.has(one.server) ? { ...one, server: undefined } : one,
    ),
    skippedLines: flagSkippedSetupLines(skippedLines, commands),
    aliasGroups: [...aliasGroups, ...aliasGroupsFromAddressRows(prose, commands)],
    maxShownReplicaCount: Math.max(
      0,
      ...skippedLines.map(({ line }) => Number(/^(?:#\s+)?connected_slaves:(\d+)/.exec(line)?.[1] ?? 0)),
    ),
  };
}

/** The way in which a line connects servers: by itself, and with each port and address that the line has. */
function setupCommandKeysIn(line: string): string[] {
  const setupCommandText = TOPOLOGY_SETUP_COMMAND_PATTERN.exec(line)?.[0].toLowerCase();
  if (!setupCommandText) return [];
  const method = /^(?:cluster +)?(meet|addslots|replicate|sentinel)|(create|add-node)$/.exec(
    setupCommandText,
  );
  const portsAndAddresses = line.match(/\b(?!127\.)(?:\d{1,3}\.){3}\d{1,3}|(?<!\d)[2-9]\d{3,4}(?!\d)/g) ?? [];
  return ['', ...portsAndAddresses].map(
    (portOrAddress) => `${method?.[1] ?? method?.[2] ?? 'replicaof'} ${portOrAddress}`,
  );
}

/** Marks the lines that connect servers in a way that none of the commands does. */
function flagSkippedSetupLines(
  skippedLines: readonly Omit<SkippedPasteLine, 'affectsTopology'>[],
  commands: readonly PastedCommand[],
): SkippedPasteLine[] {
  const setupCommandKeys = new Set(
    commands.flatMap(({ line, server = '' }) => setupCommandKeysIn(`${line} ${server}`)),
  );
  const sentences = new Set(commands.map(({ enclosingSentence }) => enclosingSentence));
  // `--cluster create` meets, assigns slots and replicates.
  const isCovered = (setupKey: string): boolean =>
    setupCommandKeys.has(setupKey) ||
    setupCommandKeys.has(setupKey.replace(/^(?:meet|addslots|replicate) /, 'create '));
  return skippedLines.map(({ line, why }) => {
    if (why === 'comment' || why === 'reply' || sentences.has(line))
      return { line, why, affectsTopology: false };
    // Prose and forms with placeholders mostly explain a command that the text also has.
    const mayExplain = why === 'text' || !/[$%`]/.test(line);
    return {
      line,
      why,
      affectsTopology: setupCommandKeysIn(line).some((setupKey) => !mayExplain || !isCovered(setupKey)),
    };
  });
}

/** The first two cells of a row, whatever separates them. */
const ROW_CELLS_PATTERN = /^[\s#|*-]*([\w.:-]+)[\s|:：=>[(（]+([\w.:-]+)/;

const IP_ADDRESS_PATTERN = /^(\d{1,3}(?:\.\d{1,3}){3})(?::(\d+))?$/;

/** Reads the rows that give an address to a machine or container in which commands run, as in a table, a heading or /etc/hosts. */
function aliasGroupsFromAddressRows(
  lines: readonly string[],
  commands: readonly PastedCommand[],
): ServerAliasGroup[] {
  const names = new Set(commands.map(({ server }) => server));
  const groupByAlias = new Map<string, ServerAliasGroup>();
  for (const line of lines) {
    // Without a number, a role may stand for several servers.
    const heading = /^(?:replica|slave)-?\d$/.exec(serverAliasInHeading(line) ?? '')?.[0];
    const cells = heading
      ? [heading, /[(（]([\d.:]+)/.exec(line)?.[1] ?? '']
      : (ROW_CELLS_PATTERN.exec(line)?.slice(1) ?? []).map((cell) => cell.replace(/:$/, ''));
    const primaryAlias = cells.find((cell) => names.has(cell) && !cell.includes(':'));
    const [, host, port = DEFAULT_REDIS_PORT] =
      cells.map((cell) => IP_ADDRESS_PATTERN.exec(cell)).find(Boolean) ?? [];
    if (primaryAlias && !isLocalOrNoHost(host) && !groupByAlias.has(primaryAlias))
      groupByAlias.set(primaryAlias, { primaryAlias, aliases: [serverAliasForAddress(host, port)] });
  }
  return [...groupByAlias.values()];
}
