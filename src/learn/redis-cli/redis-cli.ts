import type { Readable } from 'node:stream';
import { type ExecStreams, execWithStreams } from '../../core/docker/exec/exec-streams';
import type { Login } from '../../core/model/secrets';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import { type TlsFilePaths, tlsWords } from '../../core/startup/configuration';
import { cliCommand } from '../../topologies/nodes/cli-command';
import { cliContainerOf, isRedirectedToLoopback, readsCommands } from './container';
import { runInTurns } from './piped-redirections';

/** Printed by a program just before it reads the password; echo is already off by then. */
export const READY_FOR_PASSWORD = '\u0006password\u0006';

/** The terminal types the password, so it does not appear in what the engine reports about the process. */
const ASKING = String.raw`
stty -echo || exit 1
printf '\006password\006'
IFS= read -r REDISCLI_AUTH
export REDISCLI_AUTH
stty echo
`;

/** Without a terminal, the password is the first line of the input. */
const READING = 'IFS= read -r REDISCLI_AUTH; export REDISCLI_AUTH';

const FOUND_SCRIPT = `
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
 * Like {@link cliCommand}, for a discovered server. If that requires a password, the program waits for it; see
 * {@link READY_FOR_PASSWORD}. Certificates and keys are files in the container already and stay there.
 */
export function foundCliCommand(
  { port }: NodeSnapshot,
  cluster: boolean,
  { login, tls }: CliLogin,
  readPassword: string = ASKING,
): string[] {
  const as = login?.user === undefined ? [] : ['--user', login.user];
  const script = login ? readPassword + FOUND_SCRIPT : FOUND_SCRIPT;
  const words = ['redis-cli', '-p', String(port), ...as, ...(tls ? tlsWords(tls) : [])];
  return ['sh', '-c', script, ...words, ...(cluster ? ['-c'] : [])];
}

/** How redis-cli connects to a node; undefined if the node's own files say it all. */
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
  const cluster = topology.shape === 'cluster';
  const entrance = await cliLoginOf(monitor, topology, node);
  const command = entrance ? foundCliCommand(node, cluster, entrance, READING) : cliCommand(node, cluster);
  const words = [...command, ...args];
  const firstInput = entrance?.login && `${entrance.login.password}\n`;
  const engine = await monitor.connect();
  const { stdin, signal } = streams;
  const run = async (isLocal: boolean, input: Readable | undefined): Promise<number> => {
    const { id, release } = await cliContainerOf(engine, node, isLocal, signal);
    return execWithStreams(engine, id, words, { ...streams, stdin: input }, firstInput).finally(release);
  };
  const misled = !staysInContainer && (await isRedirectedToLoopback(engine, topology, node, args, signal));
  return misled && stdin && readsCommands(args) ? runInTurns(stdin, signal, run) : run(!misled, stdin);
}
