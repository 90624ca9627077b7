import type { Readable } from 'node:stream';
import { type ExecStreams, execWithStreams } from '../../core/docker/exec/exec-streams';
import type { Login } from '../../core/model/secrets';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { type TlsFilePaths, tlsCliArgs } from '../../core/startup/configuration';
import { interactiveRedisCliCommand } from '../../topologies/nodes/cli-command';
import { acquireCliContainer, mayRedirectToUnreachableLoopback, readsCommandsFromInput } from './container';
import { runPipedCommandsAcrossContainers } from './piped-redirections';

/** Printed by a program just before it reads the password; echo is already off by then. */
export const PASSWORD_PROMPT_MARKER = '\u0006password\u0006';

/** The terminal types the password, so it does not appear in what the engine reports about the process. */
const READ_PASSWORD_FROM_TERMINAL_SCRIPT = String.raw`
stty -echo || exit 1
printf '\006password\006'
IFS= read -r REDISCLI_AUTH
export REDISCLI_AUTH
stty echo
`;

/** Without a terminal, the password is the first line of the input. */
const READ_PASSWORD_FROM_STDIN_SCRIPT = 'IFS= read -r REDISCLI_AUTH; export REDISCLI_AUTH';

const EXEC_CLI_SCRIPT = `
for cli in redis-cli valkey-cli; do
  if command -v "$cli" >/dev/null; then exec "$cli" "$@"; fi
done
echo "This image contains neither redis-cli nor valkey-cli."
exit 127
`;

/** How to connect to a discovered server. */
export interface CliLogin {
  /** Undefined if the server requires no password. */
  readonly login: Login | undefined;
  /** Undefined if the connection does not use TLS. */
  readonly tls: TlsFilePaths | undefined;
}

/**
 * Like {@link interactiveRedisCliCommand}, for a discovered server. If that requires a password, the program waits for it; see
 * {@link PASSWORD_PROMPT_MARKER}. Certificates and keys are files in the container already and stay there.
 */
export function cliCommandForDiscoveredNode(
  { port }: NodeSnapshot,
  isCluster: boolean,
  { login, tls }: CliLogin,
  readPasswordScript: string = READ_PASSWORD_FROM_TERMINAL_SCRIPT,
): string[] {
  const userArgs = login?.user === undefined ? [] : ['--user', login.user];
  const script = login ? readPasswordScript + EXEC_CLI_SCRIPT : EXEC_CLI_SCRIPT;
  const args = ['redis-cli', '-p', String(port), ...userArgs, ...(tls ? tlsCliArgs(tls) : [])];
  return ['sh', '-c', script, ...args, ...(isCluster ? ['-c'] : [])];
}

/** Returns how redis-cli logs in to a node; undefined if the node's own files have all that it needs. */
export async function cliLoginOf(
  { discovery }: EngineMonitor,
  { origin }: TopologySnapshot,
  node: NodeSnapshot,
): Promise<CliLogin | undefined> {
  if (origin !== 'discovered') return undefined;
  const login = await discovery.loginOf(node);
  const tls = discovery.tlsFilesOf(node);
  return login || tls ? { login, tls } : undefined;
}

/**
 * Runs redis-cli without a terminal in a node's container, connected to the node and logged in.
 * @param staysInContainer set if the arguments name nodes by their addresses in the topology's network
 * @returns its exit code
 * @throws Failure, Cancelled
 */
export async function runRedisCli(
  monitor: EngineMonitor,
  topology: TopologySnapshot,
  node: NodeSnapshot,
  args: readonly string[],
  streams: ExecStreams,
  { staysInContainer = false } = {},
): Promise<number> {
  const isCluster = topology.shape === 'cluster';
  const cliLogin = await cliLoginOf(monitor, topology, node);
  const command = cliLogin
    ? cliCommandForDiscoveredNode(node, isCluster, cliLogin, READ_PASSWORD_FROM_STDIN_SCRIPT)
    : interactiveRedisCliCommand(node, isCluster);
  const argv = [...command, ...args];
  const passwordLine = cliLogin?.login && `${cliLogin.login.password}\n`;
  const engine = await monitor.connect();
  const { stdin, signal } = streams;
  const run = async (runsInNodeContainer: boolean, input: Readable | undefined): Promise<number> => {
    const { id, release } = await acquireCliContainer(engine, node, runsInNodeContainer, signal);
    return execWithStreams(engine, id, argv, { ...streams, stdin: input }, passwordLine).finally(release);
  };
  const redirectsToLoopback =
    !staysInContainer && (await mayRedirectToUnreachableLoopback(engine, topology, node, args, signal));
  return redirectsToLoopback && stdin && readsCommandsFromInput(args)
    ? runPipedCommandsAcrossContainers(stdin, signal, run)
    : run(!redirectsToLoopback, stdin);
}
