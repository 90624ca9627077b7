import { type HelperContainer, startHelperContainer } from '../../core/docker/containers/helper-container';
import type { Engine } from '../../core/docker/engine';
import { startLoopbackRelay } from '../../core/docker/networks/loopback-relay';
import { ANNOUNCED_LOOPBACK, isLoopback } from '../../core/model/addresses/addresses';
import { myselfEntryOf } from '../../core/model/cluster-facts';
import { DATA_DIR } from '../../core/model/config/node-paths';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { requireContainer } from '../../core/model/topology';
import { SERVER_UID } from '../../topologies/servers/inspect-image';
import type { ServerCommandInfo } from '../console/command-list';
import { commandMayWrite } from '../console/precautions';

/** The container in which redis-cli runs. It is released when redis-cli has ended. */
export type RedisCliContainer = Pick<HelperContainer, 'id' | 'release'>;

/** Common commands that are never redirected. Servers accept DEBUG and MODULE only from their own container. */
export const NEVER_REDIRECTED_COMMAND_PATTERN =
  /^(acl|client|cluster|config|dbsize|debug|info|module|ping|role|shutdown)$/i;

const OPTION_WITH_VALUE_PATTERN = /^(-[adDinrtX]|--(user|pass|name|show-pushes|pattern|count|pipe-timeout))$/;

/** Options that leave redis-cli reading commands line by line. */
const INTERACTIVE_OPTION_PATTERN = /^(-[23ce]|--(raw|no-raw|csv|json|quoted-json|verbose|no-auth-warning))$/;

const withoutValueOptions = (args: readonly string[]): string[] =>
  args.filter(
    (word, i) => !OPTION_WITH_VALUE_PATTERN.test(word) && !OPTION_WITH_VALUE_PATTERN.test(args[i - 1] ?? ''),
  );

/** Whether redis-cli takes its commands from its input with these arguments. */
export const readsCommandsFromInput = (args: readonly string[]): boolean =>
  withoutValueOptions(args).every((word) => INTERACTIVE_OPTION_PATTERN.test(word));

/** Modes in which redis-cli sends commands of its own that only read. */
const READ_ONLY_MODE_PATTERN =
  /^--(scan|stat|(big|mem|hot)keys|keystats|latency(-history|-dist)?|(functions-)?rdb|help|version)$/;

/** Whether redis-cli may change anything because of these arguments. What it reads from its input is another matter. */
export function cliArgsMayWrite(args: readonly string[], commandList: readonly ServerCommandInfo[]): boolean {
  const commandArgs = withoutValueOptions(args).filter((word) => !INTERACTIVE_OPTION_PATTERN.test(word));
  const [first] = commandArgs;
  if (first === undefined) return false;
  if (!first.startsWith('-')) return commandMayWrite(commandArgs, commandList);
  return !commandArgs.every((word) => READ_ONLY_MODE_PATTERN.test(word) || !word.startsWith('-'));
}

/**
 * Whether redis-cli may be redirected to 127.0.0.1 and find nothing there. Starts the relay if the image can run it.
 * @param args those of redis-cli
 * @throws Failure, Cancelled
 */
export async function mayRedirectToUnreachableLoopback(
  engine: Engine,
  topology: TopologySnapshot,
  node: NodeSnapshot,
  args: readonly string[],
  signal: AbortSignal,
): Promise<boolean> {
  const { id, ip = '' } = requireContainer(node);
  const command = withoutValueOptions(args).find((word) => !/^(-|\d+$)/.test(word)) ?? '';
  return (
    topology.origin === 'created' &&
    topology.nodes.some((one) => myselfEntryOf(one)?.hostname === ANNOUNCED_LOOPBACK) &&
    !isLoopback(ip) &&
    !NEVER_REDIRECTED_COMMAND_PATTERN.test(command) &&
    // This mode follows no redirections.
    !args.includes('--pipe') &&
    !(await startLoopbackRelay(engine, id, signal))
  );
}

/**
 * The node's own container, or a temporary one in the network of the engine's host, where 127.0.0.1 leads to the
 * published ports. That has the node's volume for its password and certificate.
 * @throws Failure, Cancelled
 */
export async function acquireCliContainer(
  engine: Engine,
  node: NodeSnapshot,
  runsInNodeContainer: boolean,
  signal: AbortSignal,
): Promise<RedisCliContainer> {
  const {
    id,
    image,
    volumeName,
    disconnectedFromNetwork: cutOffFrom,
    publishedHostIp: publishedOn = ANNOUNCED_LOOPBACK,
  } = requireContainer(node);
  const isPublished = cutOffFrom === undefined && [ANNOUNCED_LOOPBACK, '0.0.0.0', ''].includes(publishedOn);
  if (runsInNodeContainer || !isPublished || volumeName === undefined) return { id, release: async () => {} };
  const volume = { name: volumeName, target: DATA_DIR, readOnly: false };
  const options = { image, script: 'cat >/dev/null', volume, user: String(SERVER_UID), hostNetwork: true };
  return startHelperContainer(engine, options, undefined, signal);
}
