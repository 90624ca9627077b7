import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import type { Application } from '../../core/application';
import { isUrl } from '../../core/model/addresses/server-url';
import { assertActionPossible, findActionWarning } from '../../core/model/conditions';
import { Failure, isFailure, warnOnError } from '../../core/model/failure';
import { findNodesByName } from '../../core/model/node-names';
import { quoteShellArg } from '../../core/model/quoting';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { readOnlyFailure } from '../../core/model/sources';
import { type Text, text } from '../../core/model/text';
import { logInToTopology } from '../../diagnosis/discovery/enter-password';
import { groupAsOneTopology, regroupStoppedTopology } from '../../diagnosis/discovery/explicit-groups';
import {
  interruptedDrillRemarks,
  NodeInsteadOfTopologyFailure,
  readTopology,
  StoppedContainerFailure,
  undoInterruptedChangesAndReadTopology,
} from '../../topologies/find-topologies';
import { waitForLoadedTopology } from '../../topologies/loaded-topology';
import { isTopologyFile } from '../../topologies/topology-file/topology-file-name';
import { runOnServersAtUrl } from './addresses';
import { failureLines } from './advice';
import { exampleArgsOf, isOperand, parseCommandLineParts } from './arguments/typed-line';
import { UsageError } from './arguments/usage-error';
import { type CliInvocation, type CommandRunOptions, runCliCommand } from './invocation';
import { podQueryOf, withKubernetesOptions, withPodTopologies } from './kubernetes';
import { isReadOnlyTopologyCommand } from './options';
import { STATUS_SYMBOLS } from './output';

/** For commands that need containers. @throws Failure */
export function assertTopologyArgIsNotUrl(topologyArg: string | undefined): void {
  if (isUrl(topologyArg))
    throw readOnlyFailure(text('Use {0}.', '“status”, “diagnose” or “verify --no-write”'));
}

/** The name or id that an argument stands for, which may be a topology file. @throws Failure */
export async function topologyNameFromArg(topologyArg: string | undefined): Promise<string | undefined> {
  assertTopologyArgIsNotUrl(topologyArg);
  if (topologyArg !== undefined && /\.ya?ml$/i.test(topologyArg) && existsSync(topologyArg))
    throw new Failure(text('{0} is a file, not a topology', topologyArg), {
      next: text(
        'For a running project, give the name that “ls” shows. To check a Compose file: {0}',
        `redis-topology-lab lint ${quoteShellArg(topologyArg)}`,
      ),
    });
  if (topologyArg === undefined || !isTopologyFile(topologyArg)) return topologyArg;
  const { loadTopologyFile } = await import('../../topologies/on-demand');
  return (await loadTopologyFile(topologyArg)).spec.name;
}

/** Like {@link topologyNameFromArg}; a list of names becomes one topology. @throws Failure */
async function resolveTopologyName(
  app: Application,
  topologyArg: string | undefined,
): Promise<string | undefined> {
  const name = await topologyNameFromArg(topologyArg);
  if (name?.includes(',')) await groupAsOneTopology(app, name);
  return name;
}

/**
 * Like {@link resolveTopologyName}, and takes the user's word that the topology has no other nodes.
 * @throws Failure
 */
async function resolveNameAssumingNoOtherNodes(
  app: Application,
  topologyArg: string | undefined,
): Promise<string> {
  const resolvedName = await resolveTopologyName(app, topologyArg);
  const { name, origin } = await readTopology(app, resolvedName);
  // The labels of our own topologies say what belongs to them.
  if (origin !== 'created') await groupAsOneTopology(app, resolvedName ?? name);
  return resolvedName ?? name;
}

/** Finds a topology by name, id or file, and queries its nodes. @throws Failure that lists the existing ones */
export async function resolveTopology(
  app: Application,
  topologyArg: string | undefined,
): Promise<TopologySnapshot> {
  return readTopology(app, await resolveTopologyName(app, topologyArg));
}

/**
 * Finds the topology that a command is about, logs in if a password was given, undoes interrupted drills, and checks
 * that its state allows the command.
 * @param topologyArg undefined for the only topology
 * @throws Failure, Cancelled
 */
export async function openTopologyForCommand(
  invocation: CliInvocation,
  topologyArg: string | undefined,
): Promise<TopologySnapshot> {
  const regroupedName =
    invocation.actionToPrecheck === 'start' && topologyArg
      ? await regroupStoppedTopology(invocation.app, topologyArg)
      : undefined;
  try {
    return await prepareTopology(invocation, regroupedName ?? topologyArg);
  } catch (error) {
    if (error instanceof Failure && topologyArg && (await rejoinSplitProject(invocation.app, topologyArg)))
      return prepareTopology(invocation, topologyArg);
    if (
      !(error instanceof StoppedContainerFailure) ||
      invocation.actionToPrecheck !== 'start' ||
      !topologyArg
    )
      throw error;
    await groupAsOneTopology(invocation.app, topologyArg);
    return prepareTopology(invocation, topologyArg);
  }
}

/** Makes the name of a Compose project that has fallen apart stand for all its parts. @returns whether it is one */
async function rejoinSplitProject(app: Application, name: string): Promise<boolean> {
  const { topologies } = app.monitor.store;
  const [first, ...others] = topologies.filter((one) => one.name.startsWith(`${name} (`));
  if (!first || others.length === 0 || topologies.some((one) => one.name === name)) return false;
  const { regroupSplitProject } = await import('../../compose/projects/read-next-start');
  // After a failure, the user is told the names of the parts instead.
  const logUnreadFiles = warnOnError(app.log, `the files of ${name}`, isFailure);
  return (await regroupSplitProject(app, name, [first, ...others]).catch(logUnreadFiles)) ?? false;
}

async function prepareTopology(
  { app, out, operation, options, login, actionToPrecheck = 'inspect' }: CliInvocation,
  topologyArg: string | undefined,
): Promise<TopologySnapshot> {
  let name = await (options.complete ? resolveNameAssumingNoOtherNodes : resolveTopologyName)(
    app,
    topologyArg,
  );
  if (login)
    name = (
      await logInToTopology(
        { monitor: app.monitor, topology: await readTopology(app, name), operation },
        login,
      )
    ).id;
  const warn = (note: Text): void => out.warn(note);
  const openedTopology = await (options.dryRun
    ? readTopology(app, name)
    : undoInterruptedChangesAndReadTopology(app, name, operation, warn));
  if (options.dryRun) interruptedDrillRemarks(app, openedTopology.id).forEach(warn);
  const topology = await waitForLoadedTopology(app, openedTopology, actionToPrecheck, operation);
  assertActionPossible(topology, actionToPrecheck);
  const stateWarning = findActionWarning(topology, actionToPrecheck);
  if (stateWarning)
    out.printNote(
      `${STATUS_SYMBOLS.warning} ${failureLines(stateWarning, topologyArg ?? topology.name).join('\n')}`,
    );
  return topology;
}

const commandsTakingUrl = new WeakSet<Command>();

/** Lets a command that only reads take a URL or a Kubernetes namespace in place of a topology. */
export function withUrlOptions(command: Command): Command {
  commandsTakingUrl.add(command);
  for (const argument of command.registeredArguments)
    argument.description =
      'its name, id or file, one of its nodes, several names with commas, or the redis:// or rediss:// URL of one of its servers';
  return withKubernetesOptions(command)
    .option(
      '--trust-announced',
      'with a URL: also send the password to the addresses that the server announces',
    )
    .option(
      '--sentinel-password-env <variable>',
      'with a URL: read the sentinels’ own password from this variable',
    )
    .option('--cacert <file>', 'with a URL: the authority that issued the servers’ certificates')
    .option('--cert <file>', 'with a URL: your client certificate')
    .option('--key <file>', 'with a URL: its private key')
    .option('--sni <name>', 'with a URL: the name in the servers’ certificates, if it is not the host');
}

/**
 * Like {@link openTopologyForCommand}. A command that does no harm also takes a node for its topology.
 * @returns the topology and its name
 */
async function openByTopologyOrNodeName(
  invocation: CliInvocation,
  topologyArg: string | undefined,
): Promise<[TopologySnapshot, string | undefined]> {
  const { command } = invocation;
  try {
    return [await openTopologyForCommand(invocation, topologyArg), topologyArg];
  } catch (error) {
    if (!(error instanceof NodeInsteadOfTopologyFailure)) throw error;
    const [{ name, topology }, secondMatch] = error.owningTopologies;
    // Without its network, such a container looks like a topology of its own to a user who wants it reconnected.
    const isCutOff = topology.nodes.some(
      (node) => node.name === topologyArg && node.container?.disconnectedFromNetwork,
    );
    if (!isReadOnlyTopologyCommand(command) && !(command.name() === 'repair' && isCutOff)) throw error;
    if (secondMatch) throw ambiguousNodeError(error, command, 'instead');
    invocation.setTopologyNameForErrorHints(name);
    return [await openTopologyForCommand(invocation, name), name];
  }
}

/**
 * Like {@link runCliCommand}, for a command about one topology.
 * @param callback also gets a name by which the user can refer to the topology
 */
export function runCliCommandOnTopology(
  command: Command,
  topologyArg: string | undefined,
  callback: (invocation: CliInvocation, topology: TopologySnapshot, name?: string) => Promise<unknown>,
  runOptions: CommandRunOptions = {},
): Promise<void> {
  return runCliCommand(
    command,
    topologyArg,
    async (invocation) => {
      const query = commandsTakingUrl.has(command) ? podQueryOf(command) : undefined;
      if (query)
        return withPodTopologies(invocation, query, async (podTopologies) =>
          callback(
            { ...invocation, app: podTopologies.app },
            await podTopologies.selectTopology(topologyArg, invocation.login),
            topologyArg,
          ),
        );
      return isUrl(topologyArg) && commandsTakingUrl.has(command)
        ? runOnServersAtUrl(topologyArg, invocation, (...args) => callback(...args, topologyArg))
        : callback(invocation, ...(await openByTopologyOrNodeName(invocation, topologyArg)));
    },
    runOptions,
  );
}

/** The action of a command whose only argument is a topology. */
export const createTopologyCommandAction =
  <Options>(
    callback: (invocation: CliInvocation, topology: TopologySnapshot, options: Options) => Promise<unknown>,
    runOptions?: CommandRunOptions,
  ) =>
  (topologyArg: string | undefined, options: Options, command: Command): Promise<void> =>
    runCliCommandOnTopology(
      command,
      topologyArg,
      (invocation, topology) => callback(invocation, topology, options),
      runOptions,
    );

/**
 * The error for a node's name that several topologies have.
 * @param topologyPosition whether the example names the topology before the node, or in its place
 */
export function ambiguousNodeError(
  { what, next, owningTopologies }: NodeInsteadOfTopologyFailure,
  command: Command,
  topologyPosition: 'before' | 'instead',
): UsageError {
  const parts = parseCommandLineParts(command);
  const otherOperands = parts.filter(isOperand).slice(1);
  const bestMatch =
    owningTopologies.find(({ topology }) =>
      otherOperands.every(({ value = '' }) => findNodesByName(topology.nodes, value).length > 0),
    ) ?? owningTopologies[0];
  const rest = topologyPosition === 'before' ? parts : parts.toSpliced(parts.findIndex(isOperand), 1);
  return new UsageError(what, {
    choices: next,
    exampleArgs: exampleArgsOf(command, [{ value: bestMatch.name }, ...rest]),
  });
}
