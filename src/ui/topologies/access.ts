import { posix } from 'node:path';
import { commands, env, type QuickPickItem, window, workspace } from 'vscode';
import { discoveredCapabilities } from '../../core/model/capabilities';
import { CA_VARIABLE, environmentOf, PASSWORD_VARIABLE } from '../../core/model/client-environment';
import {
  type Address,
  announcedFor,
  type ClientLocation,
  type ConnectionInfo,
  connectionInfo,
  hostPort,
} from '../../core/model/connection-info';
import { Cancelled, Failure } from '../../core/model/failure';
import { describeNode } from '../../core/model/health/describe';
import type { Login } from '../../core/model/secrets';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { USER_NAMES, type UserName } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { requiresClientCertificates } from '../../core/model/topology';
import { enterPassword } from '../../diagnosis/discovery/enter-password';
import { CLIENTS, type Client, connectionCode } from '../../topologies/connection-code/clients';
import { announceEndpoints, endpointCommands } from '../../topologies/connection-code/endpoints';
import { assertConnectable, trustedFile } from '../../topologies/connection-code/program-access';
import type { ChosenNode } from '../../topologies/start-stop/node-actions';
import type { Command, CommandContext } from '../core/command-context';
import { setContextKey } from '../core/context-keys';
import { chooseFileToSave, writeChosenFile } from '../core/dialogs/chosen-files';
import { confirm } from '../core/dialogs/confirm';
import { inform, offerCommand, offerPassword } from '../core/dialogs/inform';
import { pickDiscoveredNodes, pickTopology } from '../core/dialogs/pick';
import { withNotificationProgress, withViewProgress } from '../core/dialogs/progress';
import { inputBox, quickPick } from '../core/dialogs/quick-pick';
import { joinNames, localize, t } from '../core/localize';
import { openedEndpoint } from '../drills/endpoint';

/**
 * Copies code that connects a client to a topology. The code reads the password from the environment instead of
 * containing it.
 */
export const copyConnectionCode: Command = async (from, args) => {
  const which = text('Select a topology for the connection code');
  const { context, topology: chosen } = await pickTopology(from, args, which, 'verifiable');
  const { monitor, log } = context;
  const topology = await monitor.query(chosen.id);
  const items = CLIENTS.map((client) => ({ label: client.name, client }));
  const { client } = await quickPick(items, { placeHolder: t('Select a client library') });
  const { location, endpoint } = await choosePlace(topology, connectionInfo(topology, 'host', false).onlyOn);
  const { code, info } = await connectionCode(context, topology, client, location, endpoint);
  await env.clipboard.writeText(code);
  const getCertificate =
    location === 'host' && !info.onlyOn
      ? offerCommand(t('Set in New Terminals…'), 'redisTopologyLab.runWith', topology.id)
      : offerCommand(t('Export CA Certificate…'), 'redisTopologyLab.exportCa', topology.id);
  inform(
    log,
    copiedNote(client, code, info, requiresClientCertificates(topology)),
    ...(info.password ? [offerPassword(topology.id)] : []),
    ...(code.includes(CA_VARIABLE) ? [getCertificate] : []),
    { title: t('Open in Editor'), run: () => showDocument(code, client.language) },
  );
};

interface Place {
  readonly location: ClientLocation;
  readonly endpoint?: Address;
}

/** @param machine the only machine on which published ports are reachable; undefined if it is this one */
async function choosePlace(topology: TopologySnapshot, machine: string | undefined): Promise<Place> {
  const { sharedNetwork, networkName = '' } = topology.nodes[0]?.container ?? {};
  const here = machine === undefined ? t('On this machine') : t('On {0}', machine);
  const endpoint = openedEndpoint(topology.id)?.address;
  const items: (QuickPickItem & Place)[] = [
    { label: here, description: t('through published ports'), location: 'host' },
    {
      label: t('In a container'),
      description: sharedNetwork
        ? t('with {0}', `--network container:${sharedNetwork.holder}`)
        : t('on the network {0}', networkName),
      location: 'containers',
    },
  ];
  if (endpoint) {
    const description = t('through the endpoint {0}', hostPort(endpoint));
    items.unshift({ label: t('On this machine'), description, location: 'host', endpoint });
  }
  return quickPick(items, { placeHolder: t('Where does the client run?') });
}

/** What was copied, and what else the code needs to work. */
function copiedNote(
  client: Client,
  code: string,
  { password, onlyOn }: ConnectionInfo,
  certificates: boolean,
): string {
  const read = [PASSWORD_VARIABLE, CA_VARIABLE].filter((name) => code.includes(name));
  return [
    read.length > 0
      ? t('Copied code for {0}. It reads {1} from the environment.', client.name, read.join(', '))
      : t('Copied code for {0}.', client.name),
    ...(read.includes(CA_VARIABLE)
      ? [t('{0} is the path of the topology’s CA certificate.', CA_VARIABLE)]
      : []),
    ...(password && !read.includes(PASSWORD_VARIABLE) ? [t('The code does not contain the password.')] : []),
    ...(onlyOn ? [t('This code works only on {0}.', onlyOn)] : []),
    ...(certificates ? [t('The servers also require a client certificate: add one to the code.')] : []),
  ].join(' ');
}

async function showDocument(content: string, language: string): Promise<void> {
  await window.showTextDocument(await workspace.openTextDocument({ content, language }));
}

/** Copies a topology's password without showing it. The second argument may name the user whose password is wanted. */
export const copyPassword: Command = async (from, args) => {
  const which = text('Select a topology to copy its password');
  const { context, topology } = await pickTopology(from, args, which, 'secret');
  const wanted = USER_NAMES.find((user) => user === args[1]);
  const user = wanted ?? (topology.spec?.auth === 'users' ? await chooseUser(topology) : 'app');
  const login = await context.monitor.credentials.loginOf(topology.id, user);
  if (!login) throw new Failure(text('{0} has no password', topology.name));
  await env.clipboard.writeText(login.password);
  const note = login.user
    ? t('Copied the password of the user {0} in {1}', login.user, topology.name)
    : t('Copied the password of {0}', topology.name);
  window.setStatusBarMessage(note, 3000);
};

async function chooseUser({ shape }: TopologySnapshot): Promise<UserName> {
  const items = USER_NAMES.filter((user) => user !== 'sentinel' || shape !== 'cluster')
    .map((user) => ({ label: user, description: localize(PURPOSES[user]), user }))
    // The applications' user first: it is wanted most often.
    .sort((a, b) => Number(b.user === 'app') - Number(a.user === 'app'));
  const picked = await quickPick(items, { placeHolder: t('Select a user') });
  return picked.user;
}

const PURPOSES: Readonly<Record<UserName, Text>> = {
  app: text('for programs'),
  admin: text('full access'),
  replication: text('for replicas that connect to their master'),
  sentinel: text('for sentinels that connect to data nodes and each other'),
};

/** The user that a server assumes if a client sends only a password (ACL). */
const DEFAULT_USER = 'default';

/** Asks once for the password of discovered servers, and keeps it in VS Code's secret storage. */
export const enterPasswordCommand: Command = async (from, args) => {
  const which = text('Select the servers to enter a password for');
  const { context, chosen } = await pickDiscoveredNodes(from, args, which, 'locked');
  const { monitor, log } = context;
  const nodes = await alsoFor(monitor, chosen);
  const login = await askForLogin(joinNames(nodes.map(({ node }) => node.name)));
  const ids = nodes.map(({ node }) => node.id);
  await withViewProgress(log, (operation) => enterPassword(monitor, ids, login, operation));
};

async function askForLogin(whose: string): Promise<Login> {
  const user = await inputBox({
    title: t('User of {0}', whose),
    prompt: t('If the server has only a password, keep the user “default”.'),
    value: DEFAULT_USER,
  });
  if (!user) throw new Cancelled();
  const password = await inputBox({
    title: t('Password of {0}', whose),
    prompt: t('Stored in the editor’s secret storage and sent only to these servers.'),
    password: true,
  });
  if (!password) throw new Cancelled();
  // Servers before version 6 have no users.
  return user === DEFAULT_USER ? { password } : { user, password };
}

const isLocked = ({ node, topology }: ChosenNode) =>
  discoveredCapabilities(node, topology).includes('locked');

/** Locked servers do not reveal what belongs together, so the user chooses which others have the same password. */
async function alsoFor(
  monitor: CommandContext['monitor'],
  chosen: readonly ChosenNode[],
): Promise<readonly ChosenNode[]> {
  const all = monitor.store.topologies
    .flatMap((topology) => topology.nodes.map((node) => ({ node, topology })))
    .filter(isLocked);
  if (all.length <= chosen.length) return chosen;
  const items = all.map((one) => ({
    label: one.node.name,
    description: localize(describeNode(one.node, one.topology)),
    picked: chosen.some(({ topology }) => topology.id === one.topology.id),
    one,
  }));
  const picked = await window.showQuickPick(items, {
    canPickMany: true,
    placeHolder: t('Select the servers that use the same password'),
  });
  if (!picked || picked.length === 0) throw new Cancelled();
  return picked.map(({ one }) => one);
}

/**
 * Asks where a cluster's clients run, and makes its nodes announce addresses that can be reached from there. Nothing is
 * restarted.
 */
export const chooseClientPlace: Command = async (from, args) => {
  const which = text('Select a cluster to choose where its clients run');
  const { context, topology: chosen } = await pickTopology(from, args, which, 'announceable');
  const topology = await context.monitor.query(chosen.id);
  const now = announcedFor(topology);
  const item = (location: ClientLocation, label: string, detail: string) => ({
    label,
    detail,
    place: location,
    description: location === now ? t('current') : '',
  });
  const items = [
    item('host', t('On this machine'), t('Nodes redirect clients to 127.0.0.1 and their published ports.')),
    item('containers', t('In containers'), t('Nodes redirect clients to the addresses of their containers.')),
  ];
  const picked = await quickPick(items, { placeHolder: t('Where do your clients run?') });
  if (topology.origin === 'discovered') await confirmChange(topology, picked.place);
  const title = t('Updating the endpoints of {0}', topology.name);
  const forgetful = await withNotificationProgress(context.log, title, true, (operation) =>
    announceEndpoints(context, topology, picked.place, operation),
  );
  window.setStatusBarMessage(
    t('Clients of {0} are now redirected to the addresses that you chose', topology.name),
    5000,
  );
  if (forgetful.length > 0)
    inform(
      context.log,
      t(
        'These nodes have no configuration file and lose the setting when they restart: {0}',
        joinNames(forgetful),
      ),
    );
};

/** Before discovered servers are changed, the user sees what will be sent to them. */
async function confirmChange({ name, nodes }: TopologySnapshot, location: ClientLocation): Promise<void> {
  const title = text('Change the endpoints that the nodes of {0} announce?', name);
  const remarks = [
    text('{0} was not created by this extension. All {1} nodes are changed.', name, nodes.length),
  ];
  const lines = endpointCommands(location).map((command) => text('{0}', command));
  await confirm({ title, remarks, lines }, t('Change'));
}

/**
 * Sets REDIS_URL and related variables in terminals opened from now on, so that programs on this machine reach the
 * topology.
 */
export const runWith: Command = async (from, args) => {
  const which = text('Select a topology for new terminals');
  const { context, topology: chosen } = await pickTopology(from, args, which, 'verifiable');
  const { monitor, log, terminalEnvironment, storageFolder } = context;
  const topology = await monitor.query(chosen.id);
  const password = (await monitor.credentials.loginOf(topology.id, 'app'))?.password;
  const info = connectionInfo(topology, 'host', password !== undefined);
  await assertConnectable(monitor, topology, info);
  const withPassword = password !== undefined && (await wantsPassword());
  const variables = environmentOf(info, withPassword ? password : undefined);
  const trusted = await trustedFile(monitor, topology.id, storageFolder);
  if (trusted !== undefined) variables[CA_VARIABLE] = trusted;
  terminalEnvironment.clear();
  terminalEnvironment.description = t('Programs connect to the topology {0}', topology.name);
  for (const [name, value] of Object.entries(variables)) terminalEnvironment.replace(name, value);
  setContextKey('inTerminals', true);
  const have = t('Set in new terminals: {0}.', joinNames(Object.keys(variables)));
  const missing = password !== undefined && !withPassword;
  const open = { title: t('Open Terminal'), run: () => window.createTerminal().show() };
  inform(log, have, open, ...(missing ? [offerPassword(topology.id)] : []));
};

async function wantsPassword(): Promise<boolean> {
  const items = [
    {
      label: t('With the password'),
      detail: t(
        'Every program in the terminal can read the password from {0}.',
        `REDIS_URL, ${PASSWORD_VARIABLE}`,
      ),
      with: true,
    },
    { label: t('Without the password'), with: false },
  ];
  const picked = await quickPick(items, { placeHolder: t('Include the password?') });
  return picked.with;
}

/** Removes these variables from terminals opened from now on. */
export const runWithout: Command = async ({ terminalEnvironment }) => {
  terminalEnvironment.clear();
  setContextKey('inTerminals', false);
  window.setStatusBarMessage(t('REDIS_URL is no longer set in new terminals'), 5000);
};

/**
 * Exports the certificate of a topology's authority, which its clients have to trust. The authority's private key stays
 * where it is.
 */
export const exportCa: Command = async (from, args) => {
  const which = text('Select a topology to export its CA certificate');
  const { context, topology } = await pickTopology(from, args, which, 'certified');
  const certificate = await context.monitor.credentials.authorityOf(topology.id);
  if (certificate === undefined) throw new Failure(text('{0} does not use TLS', topology.name));
  const target = await chooseFileToSave(`${topology.name}-ca.crt`, {
    title: t('Export CA Certificate'),
    filters: { [t('Certificates')]: ['crt', 'pem'] },
  });
  await writeChosenFile(target, certificate, 0o600);
  const name = posix.basename(target.path);
  const note = requiresClientCertificates(topology)
    ? t('Exported to {0}. Each client also needs a client certificate.', name)
    : t('Exported to {0}. Clients only need to trust this certificate.', name);
  inform(context.log, note, { title: t('Open'), run: () => commands.executeCommand('vscode.open', target) });
};
