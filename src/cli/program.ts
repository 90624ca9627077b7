import { Command, Option } from 'commander';
import { version } from '../../package.json';
import { BUILT_IN_ENGINE_SETTING, SWARM_PREFIX } from '../core/docker/endpoint';
import { explainParserError } from './core/arguments/parser-errors';
import { formatRootHelp, HELP_CONFIGURATION } from './core/help';
import { commandAndDescendants, parseDurationMs, parseRegistryPrefixOption } from './core/options';

type LazyCommandModule = readonly [
  commands: string,
  load: () => Promise<{ addCommands(program: Command): void }>,
];

const loadFromOtherCommands =
  (name: keyof typeof import('./other-commands') & `${string}Commands`): LazyCommandModule[1] =>
  async () =>
    (await import('./other-commands'))[name];

/** The file that adds each feature's commands. */
const LAZY_COMMAND_MODULES: readonly LazyCommandModule[] = [
  ['run', () => import('./run/run')],
  ['up down remove-engine', loadFromOtherCommands('lifecycleCommands')],
  ['apply', loadFromOtherCommands('applyCommands')],
  ['ls', () => import('./topologies/ls')],
  ['status diagnose', () => import('./diagnosis/status')],
  ['verify repair', loadFromOtherCommands('repairCommands')],
  ['lint', () => import('./compose/lint')],
  ['env code', loadFromOtherCommands('connectCommands')],
  ['cli', loadFromOtherCommands('redisCliCommands')],
  ['logs', loadFromOtherCommands('logsCommands')],
  ['start stop restart kill pause unpause', loadFromOtherCommands('nodesCommands')],
  ['partition heal', loadFromOtherCommands('partitionCommands')],
  ['lost-writes', loadFromOtherCommands('lostWritesCommands')],
  ['failover', loadFromOtherCommands('failoverCommands')],
  ['reshard rebalance', loadFromOtherCommands('migrationCommands')],
  ['add remove-node', loadFromOtherCommands('scalingCommands')],
  ['traffic', loadFromOtherCommands('trafficCommands')],
  ['drill', loadFromOtherCommands('drillCommands')],
  ['backup backups restore import export-backup remove-backup', loadFromOtherCommands('backupCommands')],
  ['diff', loadFromOtherCommands('diffCommands')],
  ['export', loadFromOtherCommands('exportCommands')],
  ['explain report', loadFromOtherCommands('reportCommands')],
  ['exercise', loadFromOtherCommands('exerciseCommands')],
  ['completion', loadFromOtherCommands('completionCommands')],
  ['mcp', () => import('./core/mcp')],
];

/**
 * Creates the command line.
 * @param args only the features that they mention are added, so that a command starts quickly; all if there are none
 */
export async function createCliProgram(args: readonly string[] = []): Promise<Command> {
  const program = createRootCommand();
  const mentionedModules = LAZY_COMMAND_MODULES.filter(([commands]) =>
    commands.split(' ').some((name) => args.includes(name)),
  );
  const needsAll = mentionedModules.length === 0 || args.includes('--candidates');
  const commandModules = await Promise.all(
    (needsAll ? LAZY_COMMAND_MODULES : mentionedModules).map(([, load]) => load()),
  );
  for (const { addCommands } of commandModules) addCommands(program);
  for (const command of commandAndDescendants(program))
    command.configureOutput({ outputError: (message, write) => write(explainParserError(message, command)) });
  // This comes last, because commands inherit the configuration when they are added.
  return program.configureHelp({ ...HELP_CONFIGURATION, formatHelp: formatRootHelp });
}

const createRootCommand = (): Command =>
  new Command('redis-topology-lab')
    .description('Creates, breaks and repairs Redis and Valkey topologies in containers.')
    .version(version)
    .option(
      '--engine <engine>',
      `Docker context, address, “${BUILT_IN_ENGINE_SETTING}”, or “${SWARM_PREFIX}” and a context (default: as docker does)`,
    )
    .option(
      '--registry-prefix <host>',
      'pull the images of Docker Hub from this mirror',
      parseRegistryPrefixOption,
    )
    .option('--publish-on <address>', 'address on which ports are published (default: 127.0.0.1)')
    .option('--encrypt-network', 'encrypt the traffic between the machines of a Swarm')
    .addOption(
      new Option(
        '--password-env <variable>',
        'read the password of a new topology, or of servers created elsewhere, from this variable',
      ).conflicts(['passwordFile', 'askPassword']),
    )
    .addOption(
      new Option('--password-file <file>', 'read it from this file; - for standard input').conflicts(
        'askPassword',
      ),
    )
    .option('--ask-password', 'ask for it')
    .option('--user <name>', 'the ACL user of servers created elsewhere')
    .option('--complete', 'confirm that a topology that was created elsewhere has no other nodes')
    .option('--json', 'print results as JSON')
    .option('--verbose', 'print every step and the log to standard error')
    .option('--timeout <duration>', 'give up after this time, such as 90s or 10m', parseDurationMs)
    .configureHelp(HELP_CONFIGURATION)
    .exitOverride();
