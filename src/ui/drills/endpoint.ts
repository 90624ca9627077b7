import { env, StatusBarAlignment, window } from 'vscode';
import { type Address, formatHostPort } from '../../core/model/connection-info';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import { text } from '../../core/model/text';
import type { EndpointUnderDrill } from '../../drills/drill/with-programs/drill-observers';
import { assertValidEndpointOptions, openMasterEndpoint } from '../../drills/programs/master-endpoint';
import { prepareProgramConnectionSettings } from '../../topologies/connection-code/program-access';
import type { CommandId } from '../command-ids';
import type { CommandHandler } from '../core/command-context';
import { commandButton, showInfoNotification } from '../core/dialogs/inform';
import { pickTopology } from '../core/dialogs/pick';
import { t } from '../core/localize';

const OPEN_ENDPOINT_COMMAND: CommandId = 'redisTopologyLab.openEndpoint';

/** How often it is checked that an endpoint's topology still exists, ms. */
const TOPOLOGY_CHECK_INTERVAL_MS = 1000;

interface OpenMasterEndpoint extends Pick<EndpointUnderDrill, 'endpoint'> {
  readonly address: Address;
  readonly envVariables: Readonly<Record<string, string>>;
  /** Shows a notification with the endpoint's address and its actions. */
  showNotification(): void;
}

/** The endpoints of this window, by topology id. */
const endpointsByTopologyId = new Map<string, OpenMasterEndpoint>();

/** Opens an address that follows a topology's master, or shows the one that is open. It has an item in the status bar. */
export const openEndpointCommand: CommandHandler = async (baseContext, args) => {
  // An endpoint can also be closed while its topology cannot be found.
  const clickedEndpoint = endpointsByTopologyId.get(String(args[0]));
  if (clickedEndpoint) return clickedEndpoint.showNotification();
  const prompt = text('Select a topology for the endpoint');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'running');
  const { monitor, log, storageFolder } = context;
  const { id, name, shape } = topology;
  if (endpointsByTopologyId.has(id)) return endpointsByTopologyId.get(id)?.showNotification();
  assertValidEndpointOptions(shape, {});
  const access = await prepareProgramConnectionSettings(monitor, id, storageFolder);
  const operation = { signal: NEVER_ABORTED, reportStep() {} };
  const {
    endpoint,
    address,
    envVariables: variables,
  } = await openMasterEndpoint(context, { id, connectionSettings: access }, {}, operation);
  // The command may have been run twice at once.
  if (endpointsByTopologyId.has(id)) return endpoint.close();
  const message = t(
    '{0} forwards connections to the current master of {1} while this window is open.',
    formatHostPort(address),
    name,
  );
  const item = window.createStatusBarItem(`${OPEN_ENDPOINT_COMMAND}.${id}`, StatusBarAlignment.Left);
  item.name = t('Endpoint of {0}', name);
  item.text = `$(plug) ${formatHostPort(address)}`;
  item.tooltip = message;
  item.command = { command: OPEN_ENDPOINT_COMMAND, title: item.name, arguments: [id] };
  item.show();
  const close = async (): Promise<void> => {
    // An old notification may still offer to close it.
    if (endpointsByTopologyId.get(id)?.endpoint !== endpoint) return;
    endpointsByTopologyId.delete(id);
    clearInterval(timer);
    item.dispose();
    await endpoint.close();
  };
  const timer = setInterval(() => {
    if (monitor.store.hasBeenListed && !monitor.store.get(id)) void close();
  }, TOPOLOGY_CHECK_INTERVAL_MS);
  const showNotification = (): void =>
    showInfoNotification(
      log,
      message,
      {
        title: access.password === undefined ? t('Copy URL') : t('Copy URL with Password'),
        run: () => env.clipboard.writeText(variables.REDIS_URL ?? ''),
      },
      commandButton(t('Copy Connection Code…'), 'redisTopologyLab.copyConnectionCode', id),
      { title: t('Close Endpoint'), run: close },
    );
  endpointsByTopologyId.set(id, { endpoint, address, envVariables: variables, showNotification });
  showNotification();
};

/** The endpoint that this window has opened for a topology, if programs work through it. */
export function findEndpointWithPrograms(topologyId: string): OpenMasterEndpoint['endpoint'] | undefined {
  const endpoint = endpointsByTopologyId.get(topologyId)?.endpoint;
  return endpoint?.traffic.hasSteadyProgram(Date.now()) ? endpoint : undefined;
}

/** The endpoint that this window has opened for a topology, with the variables that lead a program to it. */
export const findOpenEndpoint = (topologyId: string): OpenMasterEndpoint | undefined =>
  endpointsByTopologyId.get(topologyId);
