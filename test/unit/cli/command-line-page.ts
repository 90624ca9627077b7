import type { Command } from 'commander';
import { COMMAND_NAMES } from '../../../src/cli/core/help';
import { commandAndDescendants, commandPathOf } from '../../../src/cli/core/options';
import { createCliProgram } from '../../../src/cli/program';

/** An argument or option in a help text: its term, and its description on one or more lines. */
const ENTRY = /^ {2}([^\s$].*?) {2,}(\S.*(?:\n {4,}.*)*)\n/gm;

const oneLine = (text: string): string => text.replace(/\s+/g, ' ');

/** The help of every command, as Markdown. What several commands share is described once. */
export async function commandLinePage(): Promise<string> {
  const program = await createCliProgram();
  const commands = COMMAND_NAMES.flatMap((name) => program.commands.filter((one) => one.name() === name));
  const leavesOf = (command: Command) =>
    commandAndDescendants(command).filter((one) => one.commands.length === 0);
  const helpOfOwn = (command: Command) => helpOf(command).replace(/^ {2}-h, --help .*\n/m, '');
  const shared = sharedEntries(
    commands.flatMap(leavesOf).map((command) => [commandPathOf(command).join(' '), helpOfOwn(command)]),
  );
  return `${[
    '# Command line',
    '<!-- Generated from the commands’ own help: `npx vitest run --project unit cli/reference -u` -->',
    'See also [Tests and CI](ci.md) and [JSON results](json.md).',
    '## Overview',
    ...overview(helpOf(program)),
    'On a slow machine, `TOPOLOGY_LAB_TIMEOUT_SCALE` (1 to 10) multiplies the [time limits](faq.md#topology-lab) for servers,\nDocker and locks.',
    '## Shared arguments and options',
    'These have the same meaning wherever a command names them without a description.',
    shared.map(sharedItem).join('\n'),
    'Each section below has a command’s usage, its arguments and options, and an example.',
    ...commands.flatMap((command) => [
      `## ${command.name()}`,
      ...leavesOf(command).map((leaf) => fenced(withoutLabels(withoutShared(helpOfOwn(leaf), shared)))),
    ]),
  ].join('\n\n')}\n`;
}

const fenced = (help: string): string => `\`\`\`text\n${help.trim()}\n\`\`\``;

/** Each command has a section with its description, so the groups of the help become links to those. */
function overview(help: string): string[] {
  const blocks = `${help}\n`.split(/(?<=\n)\n/);
  const namesIn = (block: string) => [...block.matchAll(ENTRY)].map(([, term = '']) => term);
  const groups = blocks.filter((block) => namesIn(block).some((term) => !term.startsWith('-')));
  const links = (group: string) =>
    namesIn(group)
      .filter((name) => name !== 'help')
      .map((name) => `[${name}](#${name})`);
  return [
    groups.map((group) => `- ${group.split('\n')[0]} ${links(group).join(', ')}`).join('\n'),
    fenced(blocks.filter((block) => !groups.includes(block)).join('\n')),
  ];
}

/** Global options are listed once. */
function helpOf(command: Command): string {
  let help = '';
  command.configureOutput({ writeOut: (words) => (help += words), getOutHelpWidth: () => 100 });
  command.outputHelp();
  return help.replace(/\nGlobal Options:\n(?: .*\n)+/, '');
}

interface SharedEntry {
  readonly term: string;
  readonly meaning: string;
  /** Set if more commands share another meaning of the term. */
  readonly onlyFor: readonly string[] | undefined;
}

const longName = (term: string): string => term.replace(/^-\w, /, '');

/** The descriptions that several commands have. For each term, the most frequent one comes first. */
function sharedEntries(helps: readonly (readonly [command: string, help: string])[]): SharedEntry[] {
  const entries = helps.flatMap(([command, help]) =>
    [...help.matchAll(ENTRY)].map(([, term = '', meaning = '']) => ({
      command,
      term,
      meaning: oneLine(meaning),
    })),
  );
  return [...Map.groupBy(entries, ({ term, meaning }) => `${term} ${meaning}`).values()]
    .filter((same) => same.length > 1)
    .flatMap((same) =>
      same.slice(0, 1).map((entry) => ({ ...entry, commands: same.map((one) => one.command) })),
    )
    .sort(
      (a, b) =>
        longName(a.term).localeCompare(longName(b.term), 'en') || b.commands.length - a.commands.length,
    )
    .map(({ term, meaning, commands }, i, all) => ({
      term,
      meaning,
      onlyFor: all[i - 1]?.term === term ? commands : undefined,
    }));
}

const sharedItem = ({ term, meaning, onlyFor }: SharedEntry): string =>
  `- \`${term}\`${onlyFor ? ` of ${onlyFor.map((name) => `\`${name}\``).join(', ')}` : ''}: ${meaning}`;

/** A shared option keeps its name. The usage line names the arguments, so a shared one is left out. */
function withoutShared(help: string, shared: readonly SharedEntry[]): string {
  return help
    .replace(ENTRY, (entry: string, term: string, meaning: string) => {
      if (!shared.some((one) => one.term === term && one.meaning === oneLine(meaning))) return entry;
      return term.startsWith('-') ? `  ${longName(term).split(' ')[0]}\n` : '';
    })
    .replace(/^(?:Arguments|Options):\n(?:\n|$(?!\n))/gm, '');
}

/** The page would repeat these labels for each command, and the lines are clear without them. */
const withoutLabels = (help: string): string =>
  help
    .replace(/^Usage: redis-topology-lab (.+?) \[options\]/, '$1')
    .replace(/^(?:Arguments|Options|Example):\n/gm, '')
    .replace(/^ {2}\$ /gm, '');
