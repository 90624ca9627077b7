import { type ConfigSaveObstacle, isConfigRewriteError } from '../../core/model/config/saving';
import { hasAllKeysOf } from '../../core/model/copies/compare-replies';
import { errorMessage, Failure } from '../../core/model/failure';
import { maskSecrets } from '../../core/model/mask';
import { parseInfo, parseReplicationFacts, parseServerFacts } from '../../core/model/parse/info';
import { flatReplyToMap } from '../../core/model/parse/sentinel';
import type { Login } from '../../core/model/secrets';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { observedRole } from '../../core/model/topology';
import { userActionTitle } from '../../core/model/user-actions';
import type { ServerAndContainerAccess } from '../../core/monitor/monitor-interfaces';
import type { NodeConnection } from '../../core/redis/connection';
import { NoReplyError, type RedisReply, ServerError } from '../../core/redis/reply';
import { timeLimits } from '../../core/time-limits';
import { PROMOTE_COMMAND, REPLICAOF_PORT_ZERO_COMMAND } from '../../topologies/failover/failover-plan';
import type { RedisCommand } from '../../topologies/nodes/commands';
import { retryableFailure } from '../../topologies/nodes/server-errors';
import { readStartConfigs, saveSettingsToConfigFile } from '../../topologies/nodes/start-config';
import {
  type CommandStep,
  formatRepairCommand,
  PASSWORD_PLACEHOLDER,
  settingChangesOf,
} from '../repair-plans/repair-step';
import type { RepairStepContext } from './repair-context';

/**
 * Sends a step's commands to its node, and saves what they change.
 * @returns why a restart may undo the changes; undefined if no obstacle was found
 * @throws Failure with the node, the command and the server's reply; connection errors
 */
export async function sendStepCommands(
  context: RepairStepContext,
  step: CommandStep,
): Promise<ConfigSaveObstacle | undefined> {
  const { monitor, topology, writeBlocks } = context;
  const logins = await loginsFor(monitor, topology, step);
  const plannedCommands = [...step.commands, ...(logins.sentinel ? (step.commandsIfPasswordSet ?? []) : [])];
  const commands = plannedCommands.map((command) => {
    const completeCommand = fillInLogin(command, logins);
    if (!completeCommand) throw unknownPasswordFailure(step);
    return completeCommand;
  });
  const startConfig = step.configFilePath && (await readStartConfigs(monitor, topology)).get(step.node.id);
  const connection = await monitor.connectionTo(step.node.id);
  await stopWritesBeforeDemotion(connection, step, topology);
  const [prefixCommands, suffixCommands] = commands.some(([name]) => name === 'FLUSHALL')
    ? writeBlocks.commandsAroundExemptWrite(step.node)
    : [[], []];
  const pendingReplies = connection.runAllSettled(
    [...prefixCommands, ...commands, ...suffixCommands],
    timeLimits.batchReply,
  );
  const replies = await pendingReplies
    .then((allReplies) => allReplies.slice(prefixCommands.length, allReplies.length - suffixCommands.length))
    .catch(async (error: unknown) => {
      if (await areSettingsInEffect(connection, commands)) return [];
      const what =
        error instanceof NoReplyError
          ? text('{0} did not reply, and may or may not have executed the commands', step.node.name)
          : text('Commands could not be sent to {0}', step.node.name);
      throw retryableFailure(what, error);
    });
  const errors = replies.map(errorInReply);
  let obstacle: ConfigSaveObstacle | undefined;
  for (const [i, message] of errors.entries()) {
    if (
      message === undefined ||
      step.ignoredErrorPrefixes?.some((beginning) => message.startsWith(beginning))
    )
      continue;
    monitor.log.warn(`${step.node.name}: ${maskSecrets(message)}`);
    if (isConfigRewriteError(message)) obstacle = 'readOnly';
    else if (!(await areSettingsInEffect(connection, commands.slice(i, i + 1)))) {
      // The server has gone on with the rest of the pipeline.
      const executedCommands = plannedCommands
        .filter((command, n) => replies[n] === 'OK' && command[0] !== 'MULTI')
        .map(formatRepairCommand);
      throw new Failure(
        text('{0} rejects {1}', step.node.name, formatRepairCommand(plannedCommands[i] ?? [])),
        {
          why: message,
          ...(executedCommands.length > 0 && {
            next: text('The node has already executed these commands: {0}.', executedCommands.join('; ')),
          }),
          remedies: ['retry', 'showLog'],
        },
      );
    }
  }
  return startConfig ? saveSettingsToConfigFile(monitor, startConfig, settingChangesOf(commands)) : obstacle;
}

/** Servers that were created elsewhere get only the password that the plan has chosen. */
async function loginsFor(
  { credentials }: ServerAndContainerAccess,
  { id, origin, spec }: TopologySnapshot,
  step: CommandStep,
): Promise<InternalLogins> {
  const chosenLogin = step.getPassword && { password: step.getPassword() };
  if (origin !== 'created') return { replication: chosenLogin, sentinel: chosenLogin };
  // A master without a password rejects a replica that sends one.
  const emptyLogin = spec?.auth === 'none' ? { password: '' } : undefined;
  return {
    replication: (await credentials.loginOf(id, 'replication')) ?? emptyLogin,
    sentinel: await credentials.loginOf(id, 'sentinel'),
  };
}

/** Whether a server reports the settings that these commands were to make. False if that cannot be told. */
async function areSettingsInEffect(
  connection: NodeConnection,
  commands: readonly RedisCommand[],
): Promise<boolean> {
  const changes = settingChangesOf(commands);
  if (changes.length < commands.length) return false;
  // The caller reports the first error, which says more than this one.
  const replies = await connection
    .runAllSettled(changes.map(({ name }) => ['CONFIG', 'GET', name]))
    .catch(() => []);
  return changes.every(({ name, value }, i) => flatReplyToMap(replies[i])?.get(name) === value);
}

/** The error in a reply. A transaction returns the errors of its commands inside its reply. */
function errorInReply(reply: RedisReply | ServerError): string | undefined {
  if (reply instanceof ServerError) return reply.message;
  const nestedError = Array.isArray(reply) ? reply.find((part: unknown) => part instanceof Error) : undefined;
  return nestedError === undefined ? undefined : errorMessage(nestedError);
}

const unknownPasswordFailure = (step: CommandStep) =>
  new Failure(text('The password of {0} is unknown', step.node.name), {
    next: text('Enter it first, then use {0} again.', userActionTitle('repair')),
    remedies: ['enterPassword'],
  });

/** How servers log in to each other. */
interface InternalLogins {
  readonly replication: Login | undefined;
  readonly sentinel: Login | undefined;
}

/** For each option that takes a password: whose password it is, and the option for the user name. */
const PASSWORD_OPTIONS: Readonly<
  Record<string, { readonly loginKind: keyof InternalLogins; readonly userOption: string }>
> = {
  masterauth: { loginKind: 'replication', userOption: 'masteruser' },
  'auth-pass': { loginKind: 'sentinel', userOption: 'auth-user' },
};

/**
 * Replaces the password placeholder of a command, and adds the user name if there is one.
 * @returns undefined when the login is unknown
 */
export function fillInLogin(command: RedisCommand, logins: InternalLogins): RedisCommand | undefined {
  const passwordIndex = command.indexOf(PASSWORD_PLACEHOLDER);
  if (passwordIndex < 0) return command;
  const option = PASSWORD_OPTIONS[command[passwordIndex - 1] ?? ''];
  const login = option && logins[option.loginKind];
  if (!login) return undefined;
  const userArgs = login.user === undefined ? [] : [option.userOption, login.user];
  return command.with(passwordIndex, login.password).toSpliced(passwordIndex - 1, 0, ...userArgs);
}

/**
 * Ends the writes on a master that a step is about to make a replica because it has no data of its own, and checks that
 * this is still true. As a replica of nobody, it rejects writes for as long as it takes; a pause could expire between
 * the check and the step. A master whose data the user has given up is left to the step.
 * @param checkedTopology the topology in which the step was found to be safe
 * @throws Failure if a client has written to it, after making it a master again; NoRouteError, NoReplyError
 */
async function stopWritesBeforeDemotion(
  connection: NodeConnection,
  step: CommandStep,
  checkedTopology: TopologySnapshot,
): Promise<void> {
  const [node, master] = [step.node.id, step.newMasterId].map((id) =>
    checkedTopology.nodes.find((n) => n.id === id),
  );
  if (!master || node?.pollResult.kind !== 'data' || observedRole(node) !== 'master') return;
  if (!hasAllKeysOf(master, node)) return;
  const [followReply, reply] = await connection.runAllSettled(
    [REPLICAOF_PORT_ZERO_COMMAND, ['INFO']],
    timeLimits.batchReply,
  );
  if (followReply instanceof ServerError)
    throw new Failure(text('{0} rejects {1}', node.name, 'REPLICAOF'), {
      why: followReply.message,
      remedies: ['retry', 'showLog'],
    });
  const info = parseInfo(String(reply));
  const replication = parseReplicationFacts(info);
  // It has been a replica for only this one command, so no client has written to it as one.
  const pollResult = replication && {
    ...node.pollResult,
    server: parseServerFacts(info),
    replication: { ...replication, readOnly: true },
  };
  if (pollResult && hasAllKeysOf(master, { ...node, pollResult })) return;
  await connection.run(PROMOTE_COMMAND, timeLimits.batchReply);
  throw new Failure(
    text('{0} is itself a master and has keys that {1} may not have', node.name, master.name),
    {
      next: text(
        'A client has just written to it, so it stays a master. Use {0} again to see the current plan.',
        userActionTitle('repair'),
      ),
    },
  );
}
