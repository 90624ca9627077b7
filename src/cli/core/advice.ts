import { Failure, type FailureRemedy, formatFailure } from '../../core/model/failure';
import { UntestedVersionFailure } from '../../core/model/images/untested-version';
import { maskSecrets } from '../../core/model/mask';
import { quoteShellArg } from '../../core/model/quoting';
import type { Translate } from '../../core/model/text';
import type { UserAction } from '../../core/model/user-actions';
import { StrategyNeededFailure } from '../../diagnosis/repair-plans/strategy';
import { PASSWORD_OPTIONS_TEXT } from './arguments/password';
import { UsageError } from './arguments/usage-error';
import { connectionOptionsToRepeat } from './options';

/** The command or option for each action. */
export const CLI_ACTION_NAMES: Readonly<Record<UserAction, string>> = {
  acceptLoss: '--accept-loss',
  addReplica: '“add replica”',
  addSentinel: '“add sentinels”',
  addShard: '“add shard”',
  backUp: '“backup”',
  belongsTo: '“status” or “repair” with the list of their names',
  chooseStrategy: '--strategy',
  compareBackup: '“diff”',
  connectionCode: '“code”',
  convertToSentinel: '“add sentinels”',
  drill: '“drill”',
  enableTls: '--tls',
  enterPassword: '--ask-password',
  failover: '“failover”',
  getCaCertificate: '“redis-topology-lab env”',
  getPassword: '“redis-topology-lab env”',
  heal: '“heal”',
  openEndpoint: '“run --endpoint --drill freeze -- PROGRAM”',
  publishOn: '--publish-on',
  readSecrets: '--read-secrets',
  rebalance: '“rebalance”',
  registryPrefix: '--registry-prefix or TOPOLOGY_LAB_REGISTRY_PREFIX',
  removeNode: '“remove-node”',
  removeTopology: '“down”',
  repair: '“repair”',
  reshard: '“reshard”',
  restartNode: '“restart”',
  restore: '“restore”',
  restoreKeys: '“restore --missing” or “restore --match”',
  showLog: '--verbose',
  showNodeLogs: '“logs”',
  showStatus: '“status”',
  standsAlone: '--complete',
  startAll: '“start”',
  startNode: '“start”',
  unpauseNode: '“unpause”',
  verify: '“verify”',
};

/** Names actions by their commands. Stored texts may have actions of a later version, which keep their titles. */
export const translateForCli: Translate = (template, action) =>
  CLI_ACTION_NAMES[action as UserAction] ?? template;

/** The arguments that name a topology in a suggested command, with the options that lead to it. */
export const topologyArgsForSuggestion = (name: string): string =>
  maskSecrets([name, ...connectionOptionsToRepeat()].map(quoteShellArg).join(' '));

/** Ends a result with the one command that the user will probably want. @param lead says what the command is for */
export const suggestedCommandLines = (
  lead: string,
  command: string,
  topologyName: string,
  ...extraArgs: string[]
): string[] => [
  '',
  `${lead}: ${['redis-topology-lab', command, topologyArgsForSuggestion(topologyName), ...extraArgs].join(' ')}`,
];

/** What failed and why, what to do next, and the commands or options that help. */
export function failureLines(error: unknown, topologyName: string | undefined): string[] {
  // Anything but a Failure is a defect: whoever reports it needs to know where it arose.
  if (!(error instanceof Failure)) return [maskSecrets(String(error instanceof Error ? error.stack : error))];
  if (error instanceof UntestedVersionFailure)
    return [
      formatFailure(error, translateForCli),
      `To use it: ${commandLineWithTestedImage(process.argv.slice(2), error)}`,
    ];
  if (error instanceof UsageError) return [formatFailure(error, translateForCli), error.exampleLine];
  const quotedTopologyArgs = topologyArgsForSuggestion(topologyName ?? 'NAME');
  return [
    formatFailure(error, translateForCli),
    ...(error instanceof StrategyNeededFailure ? strategyLines(error, quotedTopologyArgs) : []),
    ...error.remedies.flatMap((action) => REMEDY_HINTS[action]?.(quotedTopologyArgs) ?? []),
  ];
}

const strategyLines = ({ strategies }: StrategyNeededFailure, topology: string): string[] => [
  'Choose one with --strategy. To see its plan:',
  ...strategies.map(({ name }) => `  redis-topology-lab repair ${topology} --strategy ${name}`),
];

/** The user's command, with the newest tested image in place of the one that did not start. */
export function commandLineWithTestedImage(
  args: readonly string[],
  { image, testedImage }: UntestedVersionFailure,
): string {
  const commandIndex = args.findIndex((word) => ['up', 'run', 'apply'].includes(word));
  const namesImage = (arg: string, i: number): boolean =>
    arg === `--image=${image}` ||
    arg === `--set=image=${image}` ||
    (arg === image && args[i - 1] === '--image') ||
    (arg === `image=${image}` && args[i - 1] === '--set');
  const imageIndex = args.findIndex(namesImage);
  const imageArg = args[imageIndex];
  const newArgs =
    imageArg === undefined
      ? args.toSpliced(commandIndex + 1, 0, '--image', testedImage)
      : args.with(imageIndex, imageArg.slice(0, -image.length) + testedImage);
  return maskSecrets(['redis-topology-lab', ...newArgs].map(quoteShellArg).join(' '));
}

/** The hints that take the place of the editor's buttons. The topology's name is quoted for a shell. */
const REMEDY_HINTS: Readonly<Partial<Record<FailureRemedy, (topology: string) => string>>> = {
  acceptLoss: () => 'To do it anyway, add --accept-loss.',
  chooseContext: () =>
    'Choose another engine with --engine: a Docker context, an address, or “built-in”, which needs no Docker.',
  chooseImage: () => 'Choose another image with --image.',
  choosePorts: () => 'Choose another first port with --port.',
  finishTopology: (name) => `To finish it: redis-topology-lab up ${name}`,
  startTopology: (name) => `To start it: redis-topology-lab start ${name}`,
  finishMigration: (name) => `To finish it: redis-topology-lab repair ${name} --strategy finish --yes`,
  removeTopology: (name) => `To remove it and delete its data: redis-topology-lab down ${name}`,
  openDashboard: (name) => `To see its state: redis-topology-lab status ${name}`,
  enterPassword: () => `Give the password with ${PASSWORD_OPTIONS_TEXT}.`,
};

/** A failure for the library and the tools, which have neither buttons nor flags. */
export const failureMessageForApiCallers = (failure: Failure): string =>
  formatFailure(failure, translateForCli) +
  (failure.remedies.includes('acceptLoss') ? ' To do it anyway, set acceptLoss.' : '');
