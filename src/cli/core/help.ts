/** How the help is arranged. */
import { type Command, Help, type HelpConfiguration, type Option } from 'commander';
import { visibleChoicesOf } from './options';

/** The commands by task, each with a summary that fits one line of 80 columns. */
const COMMAND_GROUPS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'Create and change topologies:': {
    up: 'create a topology, and wait until it is ready',
    ls: 'list all topologies',
    down: 'remove topologies with their data',
    add: 'add a replica, a shard or sentinels',
    'remove-node': 'remove a node with its data',
    apply: 'change the size, settings or version of a topology',
  },
  'Connect:': {
    env: 'print the connection variables',
    code: 'print connection code for a client library',
    cli: 'run redis-cli on a node',
  },
  'Fail over, move slots and break nodes:': {
    failover: 'promote a replica without losing a write',
    reshard: 'move slots of a cluster',
    rebalance: 'give every master its share of the slots',
    start: 'start nodes',
    stop: 'stop nodes',
    restart: 'restart nodes one after another',
    kill: 'end nodes at once, like a crash',
    pause: 'freeze nodes',
    unpause: 'let paused nodes continue',
    partition: 'cut nodes off from the others, but not from clients',
    heal: 'end a partition',
    'lost-writes': 'list the writes that a replaced master has discarded',
  },
  'Test your programs:': {
    run: 'run a program with a topology of its own',
    drill: 'break a node, and report how your programs coped',
    traffic: 'read and write sample keys',
  },
  'Diagnose and repair:': {
    status: 'show the nodes, and what is wrong',
    repair: 'repair what “status” found',
    lint: 'find faults in Compose files without starting them',
    verify: 'check that a topology works',
    logs: 'print the logs of nodes',
    diagnose: 'print all that is known, as Markdown',
    explain: 'show how a topology was built',
    report: 'write up its setup, checks and failovers',
  },
  'Back up and export:': {
    backup: 'back up the data of a topology',
    backups: 'list all backups',
    diff: 'show the keys that differ from a backup',
    restore: 'bring back all data of a backup, or some keys',
    import: 'replace the data with RDB or append-only files',
    'export-backup': 'write a backup as RDB files',
    'remove-backup': 'delete backups',
    export: 'write files that create the same topology',
  },
  'Teach:': {
    exercise: 'work with exercises that you have written',
  },
  'Set up:': {
    completion: 'print the script for Tab completion',
    mcp: 'serve the tools for AI assistants',
    'remove-engine': 'delete the built-in engine with all its data',
    help: 'show the options of a command',
  },
};

/** The names of the commands, in the order of the help. */
export const COMMAND_NAMES: readonly string[] = Object.values(COMMAND_GROUPS).flatMap(Object.keys);

const EXAMPLES = `Examples:
  $ redis-topology-lab up shop --shape sentinel
  $ redis-topology-lab failover shop
  $ redis-topology-lab run --shape cluster -- npm test`;

export const HELP_CONFIGURATION: HelpConfiguration = {
  showGlobalOptions: true,
  optionDescription(this: Help, option: Option): string {
    const displayedOption: Option = Object.create(option, {
      argChoices: { value: visibleChoicesOf(option) },
    });
    return Help.prototype.optionDescription.call(this, displayedOption);
  },
};

/** The first page: examples, the commands by task, and then the options of every command. */
export function formatRootHelp(program: Command, help: Help): string {
  const formatList = (heading: string, rows: readonly (readonly [string, string])[], width: number): string =>
    [heading, ...rows.map(([term, description]) => help.formatItem(term, width, description, help))].join(
      '\n',
    );
  const nameWidth = Math.max(...COMMAND_NAMES.map((name) => name.length));
  const options = help.visibleOptions(program);
  return `${[
    `Usage: ${help.commandUsage(program)}`,
    program.description(),
    EXAMPLES,
    ...Object.entries(COMMAND_GROUPS).map(([heading, summaries]) =>
      formatList(heading, Object.entries(summaries), nameWidth),
    ),
    formatList(
      'Options of every command:',
      options.map((option) => [option.flags, help.optionDescription(option)]),
      help.longestOptionTermLength(program, help),
    ),
  ].join('\n\n')}\n`;
}

/**
 * Puts a command's options under headings, in the order of the headings.
 * @param groups the long names of the options; those that are left out come last
 */
export function groupOptionsInHelp(command: Command, groups: Readonly<Record<string, string>>): void {
  const headings = Object.keys(groups);
  for (const option of command.options) {
    const heading = headings.find((one) => groups[one]?.split(' ').includes(option.name()));
    if (heading) option.helpGroup(heading);
  }
  command.configureHelp({
    ...HELP_CONFIGURATION,
    groupItems<T extends Command | Option>(_: T[], visible: T[], groupOf: (item: T) => string) {
      const allHeadings = new Set([...headings, ...visible.map(groupOf)]);
      return new Map(
        [...allHeadings].map((heading) => [heading, visible.filter((item) => groupOf(item) === heading)]),
      );
    },
  });
}
