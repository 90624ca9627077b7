import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import type { Application } from '../../core/application';
import { isUrl } from '../../core/model/addresses/server-url';
import { assertPossible, concernOf } from '../../core/model/conditions';
import { Failure, isFailure, warnOf } from '../../core/model/failure';
import { shellWord } from '../../core/model/quoting';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { readOnlyFailure } from '../../core/model/sources';
import { type Text, text } from '../../core/model/text';
import { unlockTopology } from '../../diagnosis/discovery/enter-password';
import { nameMembers, recallMembers } from '../../diagnosis/discovery/name-members';
import {
  interruptedDrillNotes,
  NodeInsteadOfTopology,
  openTopology,
  readTopology,
  StoppedContainer,
} from '../../topologies/find-topologies';
import { loadedTopology } from '../../topologies/loaded-topology';
import { isTopologyFile } from '../../topologies/topology-file/topology-file-name';
import { workByAddress } from '../diagnosis/addresses';
import { podQueryOf, withKubernetes, withPods } from '../diagnosis/kubernetes';
import { topologyNeeded } from '../topologies/arguments/wrong-nodes';
import { failureLines } from './advice';
import { type Invocation, perform, type Traits } from './invocation';
import { isReadingCommand } from './options';
import { SIGNS } from './output';

/** For commands that need containers. @throws Failure */
export function assertNoUrl(wanted: string | undefined): void {
  if (isUrl(wanted)) throw readOnlyFailure(text('Use {0}.', '“status”, “diagnose” or “verify --no-write”'));
}

/** The name or id that an argument stands for, which may be a topology file. @throws Failure */
export async function nameOf(wanted: string | undefined): Promise<string | undefined> {
  assertNoUrl(wanted);
  if (wanted !== undefined && /\.ya?ml$/i.test(wanted) && existsSync(wanted))
    throw new Failure(text('{0} is a file, not a topology', wanted), {
      next: text(
        'For a running project, give the name that “ls” shows. To check a Compose file: {0}',
        `redis-topology-lab lint ${shellWord(wanted)}`,
      ),
    });
  if (wanted === undefined || !isTopologyFile(wanted)) return wanted;
  const { loadTopologyFile } = await import('../../topologies/on-demand');
  return (await loadTopologyFile(wanted)).spec.name;
}

/** Like {@link nameOf}; a list of names becomes one topology. @throws Failure */
async function resolveName(app: Application, wanted: string | undefined): Promise<string | undefined> {
  const name = await nameOf(wanted);
  if (name?.includes(',')) await nameMembers(app, name);
  return name;
}

/** Like {@link resolveName}, and takes the user's word that the topology has no other nodes. @throws Failure */
async function resolveComplete(app: Application, wanted: string | undefined): Promise<string> {
  const given = await resolveName(app, wanted);
  const { name, origin } = await readTopology(app, given);
  // The labels of our own topologies say what belongs to them.
  if (origin !== 'created') await nameMembers(app, given ?? name);
  return given ?? name;
}

/** Finds a topology by name, id or file, and queries its nodes. @throws Failure that lists the existing ones */
export async function resolveTopology(
  app: Application,
  wanted: string | undefined,
): Promise<TopologySnapshot> {
  return readTopology(app, await resolveName(app, wanted));
}

/**
 * Finds the topology that a command is about, logs in if a password was given, undoes interrupted drills, and checks
 * that its state allows the command.
 * @param wanted undefined for the only one
 * @throws Failure, Cancelled
 */
export async function topologyFor(
  invocation: Invocation,
  wanted: string | undefined,
): Promise<TopologySnapshot> {
  const recalled =
    invocation.activity === 'start' && wanted ? await recallMembers(invocation.app, wanted) : undefined;
  try {
    return await prepareTopology(invocation, recalled ?? wanted);
  } catch (error) {
    if (error instanceof Failure && wanted && (await rejoin(invocation.app, wanted)))
      return prepareTopology(invocation, wanted);
    if (!(error instanceof StoppedContainer) || invocation.activity !== 'start' || !wanted) throw error;
    await nameMembers(invocation.app, wanted);
    return prepareTopology(invocation, wanted);
  }
}

/** Makes the name of a Compose project that has fallen apart stand for all its parts. @returns whether it is one */
async function rejoin(app: Application, name: string): Promise<boolean> {
  const { topologies } = app.monitor.store;
  const [first, ...others] = topologies.filter((one) => one.name.startsWith(`${name} (`));
  if (!first || others.length === 0 || topologies.some((one) => one.name === name)) return false;
  const { rejoinProject } = await import('../../compose/projects/read-next-start');
  // After a failure, the user is told the names of the parts instead.
  const unread = warnOf(app.log, `the files of ${name}`, isFailure);
  return (await rejoinProject(app, name, [first, ...others]).catch(unread)) ?? false;
}

async function prepareTopology(
  { app, out, operation, options, login, activity = 'inspect' }: Invocation,
  wanted: string | undefined,
): Promise<TopologySnapshot> {
  let name = await (options.complete ? resolveComplete : resolveName)(app, wanted);
  if (login) name = (await unlockTopology(app.monitor, await readTopology(app, name), login, operation)).id;
  const warn = (note: Text): void => out.warn(note);
  const found = await (options.dryRun ? readTopology(app, name) : openTopology(app, name, operation, warn));
  if (options.dryRun) interruptedDrillNotes(app, found.id).forEach(warn);
  const topology = await loadedTopology(app, found, activity, operation);
  assertPossible(topology, activity);
  const concern = concernOf(topology, activity);
  if (concern) out.note(`${SIGNS.warning} ${failureLines(concern, wanted ?? topology.name).join('\n')}`);
  return topology;
}

const takesUrl = new WeakSet<Command>();

/** Lets a command that only reads take a URL or a Kubernetes namespace in place of a topology. */
export function withUrl(command: Command): Command {
  takesUrl.add(command);
  for (const argument of command.registeredArguments)
    argument.description =
      'its name, id or file, one of its nodes, several names with commas, or the redis:// or rediss:// URL of one of its servers';
  return withKubernetes(command)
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

/** Like {@link topologyFor}. A command that does no harm also takes a node for its topology. @returns its name, too */
async function topologyOrHome(
  invocation: Invocation,
  wanted: string | undefined,
): Promise<[TopologySnapshot, string | undefined]> {
  const { command } = invocation;
  try {
    return [await topologyFor(invocation, wanted), wanted];
  } catch (error) {
    if (!(error instanceof NodeInsteadOfTopology)) throw error;
    const [{ name, topology }, another] = error.homes;
    // Without its network, such a container looks like a topology of its own to whoever wants it reconnected.
    const isCutOff = topology.nodes.some((node) => node.name === wanted && node.container?.cutOffFrom);
    if (!isReadingCommand(command) && !(command.name() === 'repair' && isCutOff)) throw error;
    if (another) throw topologyNeeded(error, command, 'instead');
    invocation.adviseOn(name);
    return [await topologyFor(invocation, name), name];
  }
}

/** Like {@link perform}, for a command about one topology. @param work also gets what the user could call it */
export function performOn(
  command: Command,
  wanted: string | undefined,
  work: (invocation: Invocation, topology: TopologySnapshot, name?: string) => Promise<unknown>,
  traits: Traits = {},
): Promise<void> {
  return perform(
    command,
    wanted,
    async (invocation) => {
      const query = takesUrl.has(command) ? podQueryOf(command) : undefined;
      if (query)
        return withPods(invocation, query, async (found) =>
          work({ ...invocation, app: found.app }, await found.one(wanted, invocation.login), wanted),
        );
      return isUrl(wanted) && takesUrl.has(command)
        ? workByAddress(wanted, invocation, (...found) => work(...found, wanted))
        : work(invocation, ...(await topologyOrHome(invocation, wanted)));
    },
    traits,
  );
}

/** The action of a command whose only argument is a topology. */
export const onTopology =
  <Options>(
    work: (invocation: Invocation, topology: TopologySnapshot, options: Options) => Promise<unknown>,
    traits?: Traits,
  ) =>
  (name: string | undefined, options: Options, command: Command): Promise<void> =>
    performOn(command, name, (invocation, topology) => work(invocation, topology, options), traits);
