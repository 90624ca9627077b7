import type { Command } from 'commander';
import { Failure, raceWithCancellation } from '../../core/model/failure';
import type { NodeSnapshot, TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { isRedisCommandName } from '../../core/redis/open-client';
import { selectNode } from '../../core/select-node';
import { type RedisCliRun, runKeepingTopologyOnWrite } from '../../learn/redis-cli/keep-topology-on-write';
import { cliLoginOf, runRedisCli } from '../../learn/redis-cli/redis-cli';
import { RedisCliTerminalSession } from '../../learn/redis-cli/session';
import { hasTopology } from '../../topologies/find-topologies';
import { parseCommandLineParts } from '../core/arguments/typed-line';
import { EXIT_FAILED } from '../core/exit-codes';
import { type CliInvocation, runCliCommand } from '../core/invocation';
import { addReadOnlyTopologyCommand, allowNodeAsFirstArgument } from '../core/options';
import { runNodeCommandHandler } from '../topologies/arguments/node-arguments';

export function addCommands(program: Command): void {
  allowNodeAsFirstArgument(
    addReadOnlyTopologyCommand(
      program,
      'cli shop --node replica INFO replication',
      'run redis-cli in a node’s container, logged in',
    ),
  )
    .argument('[arguments...]', 'options and a command for redis-cli; it reads commands if there is none')
    .option('--node <node>', 'its name, or master, replica or sentinel (default: the first master)')
    .allowUnknownOption()
    .action((name: string | undefined, args: string[], { node }: { node?: string }, command: Command) =>
      runCliCommand(command, name, async (invocation) => {
        const isNameRedisCliArg = name !== undefined && (await isRedisCliOperand(invocation, name));
        const operands = { name: isNameRedisCliArg ? undefined : name, nodeNames: [node ?? []].flat() };
        return runNodeCommandHandler(invocation, operands, (_, topology, [nodeArg]) => {
          if (isNameRedisCliArg) invocation.setTopologyNameForErrorHints(topology.name);
          const cliArgs = isNameRedisCliArg ? [name, ...args] : args;
          return runCliOnNode(invocation, topology, selectNode(topology, nodeArg), cliArgs);
        });
      }),
    );
}

/**
 * Whether the first operand is meant for redis-cli, as in `cli --node NAME ROLE`. A mistyped topology must fail
 * instead: redis-cli would send it to the server, and exit with 0.
 */
async function isRedisCliOperand({ app, command }: CliInvocation, word: string): Promise<boolean> {
  const firstPart = parseCommandLineParts(command).find(({ flag, option }) => flag === '--node' || !option);
  if (firstPart?.flag !== '--node' || (await hasTopology(app, word))) return false;
  // The commands of modules are in no list.
  return /^-|^[A-Z]+\.[A-Z_]+$/.test(word) || isRedisCommandName(word);
}

/** @returns the exit code of redis-cli */
async function runCliOnNode(
  invocation: CliInvocation,
  topology: TopologySnapshot,
  node: NodeSnapshot,
  cliArgs: readonly string[],
): Promise<number> {
  const { app, out, operation, options } = invocation;
  const { stdin, stdout, stderr } = process;
  if (node.container?.state !== 'running')
    throw new Failure(text('{0} is not running', node.name), { why: node.container?.state });
  const args = options.json ? ['--json', ...cliArgs] : cliArgs;
  const isTerminal = stdin.isTTY && stdout.isTTY;
  // A plain command must not consume the input of the shell loop that it runs in.
  const mayReadStdin = !isTerminal && (cliArgs[0]?.startsWith('-') ?? true);
  const call = { topology, node, args, input: mayReadStdin ? stdin : undefined };
  return runKeepingTopologyOnWrite(app, call, operation, (input) => {
    out.stopHeartbeat();
    out.clearProgress();
    if (isTerminal) return runInteractiveCli(invocation, call);
    const streams = {
      stdin: input,
      stdout,
      stderr,
      signal: AbortSignal.any([operation.signal, out.stdoutClosedSignal]),
    };
    return runRedisCli(app.monitor, topology, node, stdout.isTTY ? ['--no-raw', ...args] : args, streams);
  });
}

async function runInteractiveCli(
  { app: { monitor, log }, operation }: CliInvocation,
  call: RedisCliRun,
): Promise<number> {
  const { stdin, stdout } = process;
  const engine = await monitor.connect();
  const cliLogin = await cliLoginOf(monitor, call.topology, call.node);
  const { promise: ended, resolve: onEnd } = Promise.withResolvers<number | undefined>();
  const onData = (data: string) => stdout.write(data);
  const session = new RedisCliTerminalSession({ ...call, engine, log, cliLogin, onData, onEnd });
  const terminalSize = () => ({ columns: stdout.columns || 80, rows: stdout.rows || 24 });
  stdin.setRawMode(true);
  try {
    await session.open(terminalSize());
    stdout.on('resize', () => session.setDimensions(terminalSize()));
    stdin.setEncoding('utf8').on('data', (data: string) => session.handleInput(data));
    return (await raceWithCancellation(ended, operation.signal)) ?? EXIT_FAILED;
  } finally {
    stdin.setRawMode(false).pause();
    await session.close();
  }
}
