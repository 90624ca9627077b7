import { posix } from 'node:path';
import { commands, env, type QuickPickItem, window, workspace } from 'vscode';
import { discoveredCapabilities } from '../../core/model/capabilities';
import {
  CA_FILE_VARIABLE,
  clientEnvironmentOf,
  PASSWORD_VARIABLE,
} from '../../core/model/client-environment';
import {
  type Address,
  announcedClientLocation,
  buildConnectionInfo,
  type ClientLocation,
  type ConnectionInfo,
  formatHostPort,
} from '../../core/model/connection-info';
import { Cancelled, Failure } from '../../core/model/failure';
import { describeNode } from '../../core/model/health/describe';
import type { Login } from '../../core/model/secrets';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { USER_NAMES, type UserName } from '../../core/model/spec';
import { type Text, text } from '../../core/model/text';
import { requiresClientCertificates } from '../../core/model/topology';
import { tryAndSaveLogin } from '../../diagnosis/discovery/enter-password';
import {
  CONNECTION_CODE_GENERATORS,
  type ConnectionCodeGenerator,
  generateConnectionCode,
} from '../../topologies/connection-code/clients';
import { announceEndpointCliCommands, announceEndpoints } from '../../topologies/connection-code/endpoints';
import { assertReachableFromThisMachine, writeCaFile } from '../../topologies/connection-code/program-access';
import type { SelectedNode } from '../../topologies/node-actions/node-actions';
import type { CommandContext, CommandHandler } from '../core/command-context';
import { setContextKey } from '../core/context-keys';
import { chooseFileToSave, writeFileToUri } from '../core/dialogs/chosen-files';
import { confirmInDialog } from '../core/dialogs/confirm';
import { commandButton, copyPasswordButton, showInfoNotification } from '../core/dialogs/inform';
import { pickDiscoveredNodes, pickTopology } from '../core/dialogs/pick';
import { withNotificationProgress, withViewProgress } from '../core/dialogs/progress';
import { inputBox, quickPick } from '../core/dialogs/quick-pick';
import { joinNames, localize, t } from '../core/localize';
import { findOpenEndpoint } from '../drills/endpoint';

/**
 * Copies code that connects a client to a topology. The code reads the password from the environment instead of
 * containing it.
 */
export const copyConnectionCodeCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology for the connection code');
  const { context, topology: pickedTopology } = await pickTopology(baseContext, args, prompt, 'running');
  const { monitor, log } = context;
  const topology = await monitor.queryNodesOrThrow(pickedTopology.id);
  const items = CONNECTION_CODE_GENERATORS.map((client) => ({ label: client.name, client }));
  const { client } = await quickPick(items, { placeHolder: t('Select a client library') });
  const { location, endpoint } = await chooseClientLocation(
    topology,
    buildConnectionInfo(topology, 'host', false).onlyOnMachine,
  );
  const { code, info } = await generateConnectionCode(context, topology, client, location, endpoint);
  await env.clipboard.writeText(code);
  const certificateButton =
    location === 'host' && !info.onlyOnMachine
      ? commandButton(t('Set in New Terminals…'), 'redisTopologyLab.runWith', topology.id)
      : commandButton(t('Export CA Certificate…'), 'redisTopologyLab.exportCa', topology.id);
  showInfoNotification(
    log,
    copiedCodeMessage(client, code, info, requiresClientCertificates(topology)),
    ...(info.requiresPassword ? [copyPasswordButton(topology.id)] : []),
    ...(code.includes(CA_FILE_VARIABLE) ? [certificateButton] : []),
    { title: t('Open in Editor'), run: () => showDocument(code, client.languageId) },
  );
};

interface ClientLocationChoice {
  readonly location: ClientLocation;
  readonly endpoint?: Address;
}

/** @param machine the only machine on which published ports are reachable; undefined if it is this one */
async function chooseClientLocation(
  topology: TopologySnapshot,
  machine: string | undefined,
): Promise<ClientLocationChoice> {
  const { sharedNetwork, networkName = '' } = topology.nodes[0]?.container ?? {};
  const hostLabel = machine === undefined ? t('On this machine') : t('On {0}', machine);
  const endpoint = findOpenEndpoint(topology.id)?.address;
  const items: (QuickPickItem & ClientLocationChoice)[] = [
    { label: hostLabel, description: t('through published ports'), location: 'host' },
    {
      label: t('In a container'),
      description: sharedNetwork
        ? t('with {0}', `--network container:${sharedNetwork.holderName}`)
        : t('on the network {0}', networkName),
      location: 'containers',
    },
  ];
  if (endpoint) {
    const description = t('through the endpoint {0}', formatHostPort(endpoint));
    items.unshift({ label: t('On this machine'), description, location: 'host', endpoint });
  }
  return quickPick(items, { placeHolder: t('Where does the client run?') });
}

/** The message that says what was copied, and what else the code needs to work. */
function copiedCodeMessage(
  client: ConnectionCodeGenerator,
  code: string,
  { requiresPassword: password, onlyOnMachine: onlyOn }: ConnectionInfo,
  needsClientCertificate: boolean,
): string {
  const usedVariables = [PASSWORD_VARIABLE, CA_FILE_VARIABLE].filter((name) => code.includes(name));
  return [
    usedVariables.length > 0
      ? t('Copied code for {0}. It reads {1} from the environment.', client.name, usedVariables.join(', '))
      : t('Copied code for {0}.', client.name),
    ...(usedVariables.includes(CA_FILE_VARIABLE)
      ? [t('{0} is the path of the topology’s CA certificate.', CA_FILE_VARIABLE)]
      : []),
    ...(password && !usedVariables.includes(PASSWORD_VARIABLE)
      ? [t('The code does not contain the password.')]
      : []),
    ...(onlyOn ? [t('This code works only on {0}.', onlyOn)] : []),
    ...(needsClientCertificate
      ? [t('The servers also require a client certificate: add one to the code.')]
      : []),
  ].join(' ');
}

async function showDocument(content: string, language: string): Promise<void> {
  await window.showTextDocument(await workspace.openTextDocument({ content, language }));
}

/** Copies a topology's password without showing it. The second argument may name the user whose password is wanted. */
export const copyPasswordCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology to copy its password');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'secret');
  const requestedUser = USER_NAMES.find((user) => user === args[1]);
  const user = requestedUser ?? (topology.spec?.auth === 'users' ? await chooseUser(topology) : 'app');
  const login = await context.monitor.credentials.loginOf(topology.id, user);
  if (!login) throw new Failure(text('{0} has no password', topology.name));
  await env.clipboard.writeText(login.password);
  const message = login.user
    ? t('Copied the password of the user {0} in {1}', login.user, topology.name)
    : t('Copied the password of {0}', topology.name);
  window.setStatusBarMessage(message, 3000);
};

async function chooseUser({ shape }: TopologySnapshot): Promise<UserName> {
  const items = USER_NAMES.filter((user) => user !== 'sentinel' || shape !== 'cluster')
    .map((user) => ({ label: user, description: localize(USER_PURPOSES[user]), user }))
    // The applications' user first: it is wanted most often.
    .sort((a, b) => Number(b.user === 'app') - Number(a.user === 'app'));
  const picked = await quickPick(items, { placeHolder: t('Select a user') });
  return picked.user;
}

const USER_PURPOSES: Readonly<Record<UserName, Text>> = {
  app: text('for programs'),
  admin: text('full access'),
  replication: text('for replicas that connect to their master'),
  sentinel: text('for sentinels that connect to data nodes and each other'),
};

/** The user that a server assumes if a client sends only a password (ACL). */
const DEFAULT_USER = 'default';

/** Asks once for the password of discovered servers, and keeps it in VS Code's secret storage. */
export const enterPasswordCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select the servers to enter a password for');
  const { context, chosenNodes } = await pickDiscoveredNodes(baseContext, args, prompt, 'locked');
  const { monitor, log } = context;
  const nodes = await pickNodesWithSamePassword(monitor, chosenNodes);
  const login = await askForLogin(joinNames(nodes.map(({ node }) => node.name)));
  const ids = nodes.map(({ node }) => node.id);
  await withViewProgress(log, (operation) => tryAndSaveLogin({ monitor, operation }, ids, login));
};

async function askForLogin(nodeNames: string): Promise<Login> {
  const user = await inputBox({
    title: t('User of {0}', nodeNames),
    prompt: t('If the server has only a password, keep the user “default”.'),
    value: DEFAULT_USER,
  });
  if (!user) throw new Cancelled();
  const password = await inputBox({
    title: t('Password of {0}', nodeNames),
    prompt: t('Stored in the editor’s secret storage and sent only to these servers.'),
    password: true,
  });
  if (!password) throw new Cancelled();
  // Servers before version 6 have no users.
  return user === DEFAULT_USER ? { password } : { user, password };
}

const needsPassword = ({ node, topology }: SelectedNode) =>
  discoveredCapabilities(node, topology).includes('locked');

/** Locked servers do not reveal what belongs together, so the user chooses which others have the same password. */
async function pickNodesWithSamePassword(
  monitor: CommandContext['monitor'],
  chosenNodes: readonly SelectedNode[],
): Promise<readonly SelectedNode[]> {
  const lockedNodes = monitor.store.topologies
    .flatMap((topology) => topology.nodes.map((node) => ({ node, topology })))
    .filter(needsPassword);
  if (lockedNodes.length <= chosenNodes.length) return chosenNodes;
  const items = lockedNodes.map((lockedNode) => ({
    label: lockedNode.node.name,
    description: localize(describeNode(lockedNode.node, lockedNode.topology)),
    picked: chosenNodes.some(({ topology }) => topology.id === lockedNode.topology.id),
    lockedNode,
  }));
  const picked = await window.showQuickPick(items, {
    canPickMany: true,
    placeHolder: t('Select the servers that use the same password'),
  });
  if (!picked || picked.length === 0) throw new Cancelled();
  return picked.map(({ lockedNode }) => lockedNode);
}

/**
 * Asks where a cluster's clients run, and makes its nodes announce addresses that can be reached from there. Nothing is
 * restarted.
 */
export const chooseClientLocationCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a cluster to choose where its clients run');
  const { context, topology: pickedTopology } = await pickTopology(baseContext, args, prompt, 'announceable');
  const topology = await context.monitor.queryNodesOrThrow(pickedTopology.id);
  const currentLocation = announcedClientLocation(topology);
  const toLocationItem = (location: ClientLocation, label: string, detail: string) => ({
    label,
    detail,
    location,
    description: location === currentLocation ? t('current') : '',
  });
  const items = [
    toLocationItem(
      'host',
      t('On this machine'),
      t('Nodes redirect clients to 127.0.0.1 and their published ports.'),
    ),
    toLocationItem(
      'containers',
      t('In containers'),
      t('Nodes redirect clients to the addresses of their containers.'),
    ),
  ];
  const picked = await quickPick(items, { placeHolder: t('Where do your clients run?') });
  if (topology.origin === 'discovered') await confirmEndpointChange(topology, picked.location);
  const title = t('Updating the endpoints of {0}', topology.name);
  const nodesWithoutConfigFile = await withNotificationProgress(context.log, title, true, (operation) =>
    announceEndpoints(context, topology, picked.location, operation),
  );
  window.setStatusBarMessage(
    t('Clients of {0} are now redirected to the addresses that you chose', topology.name),
    5000,
  );
  if (nodesWithoutConfigFile.length > 0)
    showInfoNotification(
      context.log,
      t(
        'These nodes have no configuration file and lose the setting when they restart: {0}',
        joinNames(nodesWithoutConfigFile),
      ),
    );
};

/** Before discovered servers are changed, the user sees what will be sent to them. */
async function confirmEndpointChange(
  { name, nodes }: TopologySnapshot,
  location: ClientLocation,
): Promise<void> {
  const title = text('Change the endpoints that the nodes of {0} announce?', name);
  const remarks = [
    text('{0} was not created by this extension. All {1} nodes are changed.', name, nodes.length),
  ];
  const lines = announceEndpointCliCommands(location).map((command) => text('{0}', command));
  await confirmInDialog({ title, remarks, stepLines: lines }, t('Change'));
}

/**
 * Sets REDIS_URL and related variables in terminals opened from now on, so that programs on this machine reach the
 * topology.
 */
export const setTerminalVariablesCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology for new terminals');
  const { context, topology: pickedTopology } = await pickTopology(baseContext, args, prompt, 'running');
  const { monitor, log, terminalEnvironment, storageFolder } = context;
  const topology = await monitor.queryNodesOrThrow(pickedTopology.id);
  const password = (await monitor.credentials.loginOf(topology.id, 'app'))?.password;
  const info = buildConnectionInfo(topology, 'host', password !== undefined);
  await assertReachableFromThisMachine(monitor, topology, info);
  const withPassword = password !== undefined && (await askToIncludePassword());
  const variables = clientEnvironmentOf(info, withPassword ? password : undefined);
  const caFile = await writeCaFile(monitor, topology.id, storageFolder);
  if (caFile !== undefined) variables[CA_FILE_VARIABLE] = caFile;
  terminalEnvironment.clear();
  terminalEnvironment.description = t('Programs connect to the topology {0}', topology.name);
  for (const [name, value] of Object.entries(variables)) terminalEnvironment.replace(name, value);
  setContextKey('inTerminals', true);
  const message = t('Set in new terminals: {0}.', joinNames(Object.keys(variables)));
  const isPasswordOmitted = password !== undefined && !withPassword;
  const openTerminalButton = { title: t('Open Terminal'), run: () => window.createTerminal().show() };
  showInfoNotification(
    log,
    message,
    openTerminalButton,
    ...(isPasswordOmitted ? [copyPasswordButton(topology.id)] : []),
  );
};

async function askToIncludePassword(): Promise<boolean> {
  const items = [
    {
      label: t('With the password'),
      detail: t(
        'Every program in the terminal can read the password from {0}.',
        `REDIS_URL, ${PASSWORD_VARIABLE}`,
      ),
      includesPassword: true,
    },
    { label: t('Without the password'), includesPassword: false },
  ];
  const picked = await quickPick(items, { placeHolder: t('Include the password?') });
  return picked.includesPassword;
}

/** Removes these variables from terminals opened from now on. */
export const clearTerminalVariablesCommand: CommandHandler = async ({ terminalEnvironment }) => {
  terminalEnvironment.clear();
  setContextKey('inTerminals', false);
  window.setStatusBarMessage(t('REDIS_URL is no longer set in new terminals'), 5000);
};

/**
 * Exports the certificate of a topology's authority, which its clients have to trust. The authority's private key stays
 * where it is.
 */
export const exportCaCertificateCommand: CommandHandler = async (baseContext, args) => {
  const prompt = text('Select a topology to export its CA certificate');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'hasTls');
  const certificate = await context.monitor.credentials.caCertificateOf(topology.id);
  if (certificate === undefined) throw new Failure(text('{0} does not use TLS', topology.name));
  const targetFile = await chooseFileToSave(`${topology.name}-ca.crt`, {
    title: t('Export CA Certificate'),
    filters: { [t('Certificates')]: ['crt', 'pem'] },
  });
  await writeFileToUri(targetFile, certificate, 0o600);
  const name = posix.basename(targetFile.path);
  const message = requiresClientCertificates(topology)
    ? t('Exported to {0}. Each client also needs a client certificate.', name)
    : t('Exported to {0}. Clients only need to trust this certificate.', name);
  showInfoNotification(context.log, message, {
    title: t('Open'),
    run: () => commands.executeCommand('vscode.open', targetFile),
  });
};
