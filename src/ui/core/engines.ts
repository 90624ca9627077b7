import { homedir } from 'node:os';
import { type QuickPickItem, QuickPickItemKind } from 'vscode';
import {
  builtInEngineFolder,
  builtInEngineSocket,
  removeBuiltInEngine,
  startBuiltInEngine,
} from '../../core/docker/built-in-engine';
import { listDockerContexts } from '../../core/docker/contexts';
import {
  BUILT_IN_ENGINE_SETTING,
  existingSockets,
  SWARM_PREFIX,
  wellKnownSockets,
} from '../../core/docker/endpoint';
import { readSwarmSize } from '../../core/docker/swarm/swarm-machines';
import { debugOnError, Failure } from '../../core/model/failure';
import { text } from '../../core/model/text';
import type { EngineMonitor } from '../../core/monitor/engine-monitor';
import type { CommandContext, CommandHandler } from './command-context';
import { confirmInDialog } from './dialogs/confirm';
import { withViewProgress } from './dialogs/progress';
import { inputBox, quickPick, quickPickWhileLoading } from './dialogs/quick-pick';
import { BUILT_IN_ENGINE_COMMAND_LINE } from './docker-contexts';
import { t } from './localize';
import { settings } from './settings';
import { getSelectedRowId, sortSelectedFirst } from './tree/selection';

/** Asks for the Docker engine: a context of the docker command, or an address. Changing the setting reconnects. */
export const chooseDockerContextCommand: CommandHandler = async ({ monitor }) => {
  const currentSetting = settings.dockerContext();
  const describeChoice = (value: string) => (value === currentSetting ? t('in use') : '');
  const cliContextChoice: EngineChoice = {
    label: t('Use the docker CLI’s context'),
    description: describeChoice(''),
    detail: t('DOCKER_HOST, DOCKER_CONTEXT, or the context selected with “docker context use”'),
    value: '',
  };
  const engines = await engineChoices(describeChoice);
  const title = t('Use Docker Context');
  // The engine in use may be slow or gone, which is often why the user is here, so the list does not wait for it.
  const choice = await quickPickWhileLoading(
    [cliContextChoice, ...engines],
    swarmChoice(monitor, describeChoice).then((swarm) => [cliContextChoice, ...swarm, ...engines]),
    { title, placeHolder: t('Select the Docker engine for your topologies'), matchOnDetail: true },
  );
  await settings.setDockerContext(choice.value ?? (await askForEngineAddress(title, currentSetting)));
};

/** An engine to choose from: a context's name or an address; undefined to enter another address. */
interface EngineChoice extends QuickPickItem {
  readonly value?: string | undefined;
}

/** The machines of the Swarm that the engine in use manages, if there are several. */
async function swarmChoice(
  monitor: EngineMonitor,
  describeChoice: (value: string) => string,
): Promise<EngineChoice[]> {
  // The tree already reports an engine that does not respond.
  const logFailure = debugOnError(monitor.log, 'cannot tell whether the engine manages a Swarm');
  const machineCount = (await readSwarmSize(monitor.connect()).catch(logFailure)) ?? 0;
  const { endpoint } = monitor;
  if (machineCount < 2 || !endpoint || endpoint.swarmCandidates) return [];
  const contexts = await listDockerContexts(process.env, homedir());
  const isContext = contexts.some(({ name }) => name === endpoint.name);
  const value = `${SWARM_PREFIX}${isContext ? endpoint.name : endpoint.host}`;
  const detail = t('Uses {0} machines as one engine; each machine needs a Docker context', machineCount);
  return [{ label: t('Swarm of {0}', endpoint.name), description: describeChoice(value), detail, value }];
}

/** The docker command's contexts, the sockets of engines on this machine, the built-in engine, and any other address. */
async function engineChoices(describeChoice: (value: string) => string): Promise<EngineChoice[]> {
  const home = homedir();
  const contexts = await listDockerContexts(process.env, home);
  const builtInHost = `unix://${builtInEngineSocket(builtInEngineFolder(process.env, home))}`;
  const listedHosts = new Set([...contexts.map(({ host }) => host), builtInHost]);
  const sockets = (await existingSockets(wellKnownSockets(process.env, home)))
    .map(({ name, path }) => ({ name, host: `unix://${path}` }))
    .filter(({ host }) => !listedHosts.has(host));
  const toChoices = (engines: readonly { name: string; host: string }[], valueKey: 'name' | 'host') =>
    engines.map((one) => ({
      label: one.name,
      description: describeChoice(one[valueKey]),
      detail: one.host,
      value: one[valueKey],
    }));
  const separator = (label: string) => ({ label, kind: QuickPickItemKind.Separator });
  const builtInChoice = {
    label: t('Built-in engine'),
    description: describeChoice(BUILT_IN_ENGINE_SETTING),
    detail: t('Runs servers as ordinary processes, without Docker'),
    value: BUILT_IN_ENGINE_SETTING,
  };
  return [
    ...(contexts.length > 0 ? [separator(t('Contexts')), ...toChoices(contexts, 'name')] : []),
    ...(sockets.length > 0 ? [separator(t('Sockets')), ...toChoices(sockets, 'host')] : []),
    separator(''),
    ...(process.platform === 'linux' ? [builtInChoice] : []),
    { label: t('Enter an address…'), detail: 'unix:///…, tcp://…, ssh://…', value: undefined },
  ];
}

/** @throws Cancelled */
async function askForEngineAddress(title: string, value: string): Promise<string> {
  const address = await inputBox({
    title,
    prompt: t('Address of the Docker engine'),
    value: value.includes('://') ? value : 'unix:///var/run/docker.sock',
    validateInput: (input) =>
      /^(unix|npipe|tcp|http|https|ssh):\/\/.+/.test(input.trim())
        ? undefined
        : t('Enter an address that starts with unix://, npipe://, tcp://, http://, https:// or ssh://.'),
  });
  return address.trim();
}

/** Shows another engine in addition to those already shown; its row reports whether it can be reached. */
export const showAnotherEngineCommand: CommandHandler = async ({ engineSessions: sessions }) => {
  const additionalEngines = settings.additionalEngines();
  const shownEngines = new Set([...additionalEngines, sessions.main.name]);
  const choices = await engineChoices(() => '');
  const title = t('Show Another Engine');
  const choice = await quickPick(
    choices.filter(({ value }) => value === undefined || !shownEngines.has(value)),
    { title, placeHolder: t('Select another Docker engine to show'), matchOnDetail: true },
  );
  const value = choice.value ?? (await askForEngineAddress(title, ''));
  await settings.setAdditionalEngines([...new Set([...additionalEngines, value])]);
};

/** Stops showing an engine; nothing changes on the engine itself. */
export const hideEngineCommand: CommandHandler = async ({ engineSessions: sessions }, args) => {
  const choice =
    sessions.all.find(({ id }) => id === args[0])?.requestedEngine ?? (await pickEngineToHide(sessions));
  await settings.setAdditionalEngines(settings.additionalEngines().filter((one) => one !== choice));
};

async function pickEngineToHide(sessions: CommandContext['engineSessions']): Promise<string> {
  const selectedSession = sessions.sessionOf(getSelectedRowId());
  const items = sortSelectedFirst(sessions.all, (session) => session === selectedSession).flatMap(
    ({ requestedEngine, name }) =>
      requestedEngine === undefined
        ? []
        : [
            {
              label: name,
              description: requestedEngine === name ? '' : requestedEngine,
              asked: requestedEngine,
            },
          ],
  );
  if (items.length === 0) throw new Failure(text('No additional engine is shown.'));
  const choice = await quickPick(items, { placeHolder: t('Select an engine to hide') });
  return choice.asked;
}

/**
 * Starts the built-in engine, which needs no Docker, and uses it from now on. It keeps running when the window is
 * closed.
 */
export const startBuiltInEngineCommand: CommandHandler = async ({ monitor, log }) => {
  await withViewProgress(log, async (operation) => {
    operation.reportStep(text('Starting the built-in engine'));
    await startBuiltInEngine(BUILT_IN_ENGINE_COMMAND_LINE, builtInEngineFolder(process.env, homedir()));
  });
  // If the settings name no other engine, it is found automatically. Otherwise changing the setting connects to it.
  if ((await settings.endpoint()).source === BUILT_IN_ENGINE_SETTING) await monitor.reconnect();
  else await settings.setDockerContext(BUILT_IN_ENGINE_SETTING);
};

/** Stops the built-in engine and deletes everything on it, after confirmation. */
export const removeBuiltInEngineCommand: CommandHandler = async ({ monitor, log }) => {
  const remarks = [
    text('All topologies on this engine will be removed with their data, as will its backups and images.'),
  ];
  await confirmInDialog({ title: text('Remove the built-in engine?'), remarks, stepLines: [] }, t('Remove'));
  // First, because a window whose settings name it would start it again.
  if (settings.dockerContext() === BUILT_IN_ENGINE_SETTING) await settings.setDockerContext('');
  await settings.setAdditionalEngines(
    settings.additionalEngines().filter((one) => one !== BUILT_IN_ENGINE_SETTING),
  );
  await withViewProgress(log, async (operation) => {
    operation.reportStep(text('Removing the built-in engine'));
    await removeBuiltInEngine(BUILT_IN_ENGINE_COMMAND_LINE, builtInEngineFolder(process.env, homedir()));
  });
  await monitor.reconnect();
};
