import { homedir } from 'node:os';
import { type QuickPickItem, QuickPickItemKind } from 'vscode';
import {
  builtInFolder,
  builtInSocket,
  removeBuiltInEngine,
  startBuiltInEngine,
} from '../../core/docker/connection/built-in-engine';
import { listContexts } from '../../core/docker/connection/contexts';
import { BUILT_IN, presentSockets, SWARM, wellKnownSockets } from '../../core/docker/connection/endpoint';
import { swarmSize } from '../../core/docker/swarm/swarm-machines';
import { debugOf, Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import type { Command, CommandContext } from './command-context';
import { confirm } from './dialogs/confirm';
import { withViewProgress } from './dialogs/progress';
import { growingQuickPick, inputBox, quickPick } from './dialogs/quick-pick';
import { BUILT_IN_COMMAND } from './docker-contexts';
import { t } from './localize';
import { settings } from './settings';
import { selectedFirst, selectedRow } from './tree/selection';

/** Asks for the Docker engine: a context of the docker command, or an address. Changing the setting reconnects. */
export const chooseContext: Command = async ({ monitor }) => {
  const now = settings.dockerContext();
  const mark = (value: string) => (value === now ? t('in use') : '');
  const cliContext: EngineChoice = {
    label: t('Use the docker CLI’s context'),
    description: mark(''),
    detail: t('DOCKER_HOST, DOCKER_CONTEXT, or the context selected with “docker context use”'),
    value: '',
  };
  const engines = await engineChoices(mark);
  const title = t('Use Docker Context');
  // The engine in use may be slow or gone, which is often why the user is here, so the list does not wait for it.
  const chosen = await growingQuickPick(
    [cliContext, ...engines],
    swarmChoice(monitor, mark).then((swarm) => [cliContext, ...swarm, ...engines]),
    { title, placeHolder: t('Select the Docker engine for your topologies'), matchOnDetail: true },
  );
  await settings.setDockerContext(chosen.value ?? (await askForAddress(title, now)));
};

/** An engine to choose from: a context's name or an address; undefined to enter another address. */
interface EngineChoice extends QuickPickItem {
  readonly value?: string | undefined;
}

/** The machines of the Swarm that the engine in use manages, if there are several. */
async function swarmChoice(monitor: EngineMonitor, mark: (value: string) => string): Promise<EngineChoice[]> {
  // The tree already reports an engine that does not respond.
  const unknown = debugOf(monitor.log, 'cannot tell whether the engine manages a Swarm');
  const size = (await swarmSize(monitor.connect()).catch(unknown)) ?? 0;
  const { endpoint } = monitor;
  if (size < 2 || !endpoint || endpoint.members) return [];
  const contexts = await listContexts(process.env, homedir());
  const isContext = contexts.some(({ name }) => name === endpoint.name);
  const value = `${SWARM}${isContext ? endpoint.name : endpoint.host}`;
  const detail = t('Uses {0} machines as one engine; each machine needs a Docker context', size);
  return [{ label: t('Swarm of {0}', endpoint.name), description: mark(value), detail, value }];
}

/** The docker command's contexts, the sockets of engines on this machine, the built-in engine, and any other address. */
async function engineChoices(mark: (value: string) => string): Promise<EngineChoice[]> {
  const home = homedir();
  const contexts = await listContexts(process.env, home);
  const builtIn = `unix://${builtInSocket(builtInFolder(process.env, home))}`;
  const hosts = new Set([...contexts.map(({ host }) => host), builtIn]);
  const sockets = (await presentSockets(wellKnownSockets(process.env, home)))
    .map(({ name, path }) => ({ name, host: `unix://${path}` }))
    .filter(({ host }) => !hosts.has(host));
  const rows = (some: readonly { name: string; host: string }[], by: 'name' | 'host') =>
    some.map((one) => ({ label: one.name, description: mark(one[by]), detail: one.host, value: one[by] }));
  const line = (label: string) => ({ label, kind: QuickPickItemKind.Separator });
  const withoutDocker = {
    label: t('Built-in engine'),
    description: mark(BUILT_IN),
    detail: t('Runs servers as ordinary processes, without Docker'),
    value: BUILT_IN,
  };
  return [
    ...(contexts.length > 0 ? [line(t('Contexts')), ...rows(contexts, 'name')] : []),
    ...(sockets.length > 0 ? [line(t('Sockets')), ...rows(sockets, 'host')] : []),
    line(''),
    ...(process.platform === 'linux' ? [withoutDocker] : []),
    { label: t('Enter an address…'), detail: 'unix:///…, tcp://…, ssh://…', value: undefined },
  ];
}

/** @throws Cancelled */
async function askForAddress(title: string, value: string): Promise<string> {
  const address = await inputBox({
    title,
    prompt: t('Address of the Docker engine'),
    value: value.includes('://') ? value : 'unix:///var/run/docker.sock',
    validateInput: (typed) =>
      /^(unix|npipe|tcp|http|https|ssh):\/\/.+/.test(typed.trim())
        ? undefined
        : t('Enter an address that starts with unix://, npipe://, tcp://, http://, https:// or ssh://.'),
  });
  return address.trim();
}

/** Shows another engine in addition to those already shown; its row reports whether it can be reached. */
export const showAnotherEngine: Command = async ({ sessions }) => {
  const beside = settings.enginesBeside();
  const shown = new Set([...beside, sessions.main.name]);
  const choices = await engineChoices(() => '');
  const title = t('Show Another Engine');
  const chosen = await quickPick(
    choices.filter(({ value }) => value === undefined || !shown.has(value)),
    { title, placeHolder: t('Select another Docker engine to show'), matchOnDetail: true },
  );
  const value = chosen.value ?? (await askForAddress(title, ''));
  await settings.setEnginesBeside([...new Set([...beside, value])]);
};

/** Stops showing an engine; nothing changes on the engine itself. */
export const hideEngine: Command = async ({ sessions }, args) => {
  const chosen = sessions.all.find(({ id }) => id === args[0])?.asked ?? (await pick(sessions));
  await settings.setEnginesBeside(settings.enginesBeside().filter((one) => one !== chosen));
};

async function pick(sessions: CommandContext['sessions']): Promise<string> {
  const selected = sessions.of(selectedRow());
  const items = selectedFirst(sessions.all, (session) => session === selected).flatMap(({ asked, name }) =>
    asked === undefined ? [] : [{ label: name, description: asked === name ? '' : asked, asked }],
  );
  if (items.length === 0) throw new Failure(text('No additional engine is shown.'));
  const chosen = await quickPick(items, { placeHolder: t('Select an engine to hide') });
  return chosen.asked;
}

/**
 * Starts the built-in engine, which needs no Docker, and uses it from now on. It keeps running when the window is
 * closed.
 */
export const startBuiltIn: Command = async ({ monitor, log }) => {
  await withViewProgress(log, async (operation) => {
    operation.step(text('Starting the built-in engine'));
    await startBuiltInEngine(BUILT_IN_COMMAND, builtInFolder(process.env, homedir()));
  });
  // If the settings name no other engine, it is found automatically. Otherwise changing the setting connects to it.
  if ((await settings.endpoint()).source === BUILT_IN) await monitor.reconnect();
  else await settings.setDockerContext(BUILT_IN);
};

/** Stops the built-in engine and deletes everything on it, after confirmation. */
export const removeBuiltIn: Command = async ({ monitor, log }) => {
  const remarks = [
    text('All topologies on this engine will be removed with their data, as will its backups and images.'),
  ];
  await confirm({ title: text('Remove the built-in engine?'), remarks, lines: [] }, t('Remove'));
  // First, because a window whose settings name it would start it again.
  if (settings.dockerContext() === BUILT_IN) await settings.setDockerContext('');
  await settings.setEnginesBeside(settings.enginesBeside().filter((one) => one !== BUILT_IN));
  await withViewProgress(log, async (operation) => {
    operation.step(text('Removing the built-in engine'));
    await removeBuiltInEngine(BUILT_IN_COMMAND, builtInFolder(process.env, homedir()));
  });
  await monitor.reconnect();
};
