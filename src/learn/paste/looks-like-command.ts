/** Tells a sentence that begins with the name of a command from that command. */

import { parseClusterToolLine } from '../console/cluster-tool-command';
import { findServerCommandInfo, type ServerCommandInfo } from '../console/command-list';
import { normalizeFullWidthSyntax } from '../console/full-width';
import { matchesCommandName } from '../console/typed-command';
import { CONFIG_DIRECTIVE_PATTERN, PROSE_PATTERN, SENTINEL_COMMAND_PATTERN } from './line-patterns';
import { matchesArity, splitCommandAndComment, TRAILING_PARENTHETICAL_PATTERN } from './split-comment';

/** Whether a line that stands behind no prompt of redis-cli is a command. */
export function looksLikeCommand(line: string, commandList: readonly ServerCommandInfo[]): boolean {
  const cleaned = normalizeFullWidthSyntax(line)
    .replace(TRAILING_PARENTHETICAL_PATTERN, '')
    .replace(/;$/, '');
  const args = cleaned.split(' ');
  // Its address may be a placeholder in any language.
  if (/^(?:replicaof|slaveof) \S+ (?:\d+|\S*(?:端口号?|port)>?)(?: +#.*)?$/i.test(cleaned)) return true;
  if (PROSE_PATTERN.test(cleaned.replace(/(?:["'#＃]| \/\/| -- ).*/, ''))) return false;
  if (matchesCommandName(args, 'EXIT') || /^connect \S+ \d+$/i.test(cleaned)) return true;
  if (matchesCommandName(args, 'SENTINEL'))
    return SENTINEL_COMMAND_PATTERN.test(cleaned) && /^(?:[a-z-]+|[A-Z-]+)$/.test(args[1] ?? '');
  if (/^info \w*[:<[]/i.test(cleaned)) return false;
  if (looksLikeProse(cleaned) === 'yes') return false;
  const listedCommand = findListedCommand(args, commandList);
  if (!listedCommand)
    return (
      commandList.length === 0 &&
      /^[a-z][\w.]*$/i.test(args[0] ?? '') &&
      !CONFIG_DIRECTIVE_PATTERN.test(cleaned)
    );
  return matchesArity(listedCommand, splitCommandAndComment(cleaned, commandList).args);
}

/** Undefined also if the server has only the command, but not that subcommand. */
function findListedCommand(
  args: readonly string[],
  commandList: readonly ServerCommandInfo[],
): ServerCommandInfo | undefined {
  const command = findServerCommandInfo(commandList, args);
  const lacksSubcommand =
    command && args.length > 1 && commandList.some(({ name }) => name.startsWith(`${command.name} `));
  return lacksSubcommand ? undefined : command;
}

/** Why the server may not know a command. A data node lists neither the commands of sentinels nor those of redis-cli. */
export function whyCommandMayBeUnknown(
  args: readonly string[],
  commandList: readonly ServerCommandInfo[],
): 'unchecked' | 'unlisted' | undefined {
  if (parseClusterToolLine(args)) return undefined;
  if (commandList.length === 0) return 'unchecked';
  return findListedCommand(args, commandList) || SENTINEL_COMMAND_PATTERN.test(args.join(' '))
    ? undefined
    : 'unlisted';
}

const ENGLISH_FUNCTION_WORD_PATTERN =
  /(?<= )(?:an|and|are|as|by|each|every|for|from|in|into|is|it|its|of|on|or|that|then|this|to|will|with|your?)(?= |$)/g;

/** Marks of emphasis and closing quotes may follow the punctuation. */
const SENTENCE_END_PATTERN = /[.!?:。！？：][\s*_`)）"”]*$/;

/** Whether a line of prose goes on in the next. */
export const isUnfinishedSentence = (prose: string): boolean => !SENTENCE_END_PATTERN.test(prose.slice(-20));

/** A dot by itself is a path in JSON. */
const SENTENCE_PUNCTUATION_PATTERN = /\S[.!?][)*"”]*(?: |$)|[。！？]|[,:，：、]$/;

/** Removes the quoted parts and the comment from a line. */
const withoutQuotesAndComment = (line: string): string =>
  line.replace(/(?<!\S)(?:"[^"]*"|'[^']*')/g, '_').replace(/ (?:[#＃]|\/\/|-- ).*/, '');

export const hasSentencePunctuation = (line: string): boolean =>
  SENTENCE_PUNCTUATION_PATTERN.test(withoutQuotesAndComment(line).trimEnd());

/** `maybe`: it is a valid command, but people rarely write one that way. */
export function looksLikeProse(line: string): 'yes' | 'maybe' | 'no' {
  const bareText = withoutQuotesAndComment(line);
  // In `client tracking on` or `bitop and dest a b`, "on" and "and" are options, not signs of an English sentence.
  const hasOptions = /^(?:acl|client|bitop|failover|sort(?:_ro)? \S+ by|\w+\.\w+) /.test(bareText);
  const functionWordCount = hasOptions ? 0 : (bareText.match(ENGLISH_FUNCTION_WORD_PATTERN)?.length ?? 0);
  const isCapitalized = /^[A-Z][a-z]+ /.test(bareText);
  if (/ `[^`]+`/.test(bareText) || functionWordCount + Number(isCapitalized) > 1) return 'yes';
  const isEnglishIdiom = /^\w+ (?:started|ready|going|help|up|out|yes)(?: [a-z]+)*$/.test(bareText);
  return isCapitalized ||
    isEnglishIdiom ||
    hasSentencePunctuation(line) ||
    (functionWordCount > 0 && bareText.split(' ').length > 3)
    ? 'maybe'
    : 'no';
}
