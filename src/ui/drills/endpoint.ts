import { env, StatusBarAlignment, window } from 'vscode';
import { type Address, formatHostPort } from '../../core/model/connection-info';
import { NEVER_ABORTED } from '../../core/model/operation-context';
import { text } from '../../core/model/text';
import type { DrilledEndpoint } from '../../drills/drill/with-programs/drill-observers';
import { assertEndpointPossible, openEndpoint } from '../../drills/programs/master-endpoint';
import { prepareProgramAccess } from '../../topologies/connection-code/program-access';
import type { CommandId } from '../command-ids';
import type { CommandHandler } from '../core/command-context';
import { inform, offerCommand } from '../core/dialogs/inform';
import { pickTopology } from '../core/dialogs/pick';
import { t } from '../core/localize';

const OPEN_ENDPOINT_COMMAND: CommandId = 'redisTopologyLab.openEndpoint';

/** How often it is checked that an endpoint's topology still exists, ms. */
const CHECK_INTERVAL_MS = 1000;

interface WindowEndpoint extends Pick<DrilledEndpoint, 'endpoint'> {
  readonly address: Address;
  readonly variables: Readonly<Record<string, string>>;
  /** Shows a notification with the endpoint's address and its actions. */
  showNotification(): void;
}

/** The endpoints of this window, by topology id. */
const endpoints = new Map<string, WindowEndpoint>();

/** Opens an address that follows a topology's master, or shows the one that is open. It has an item in the status bar. */
export const openEndpointCommand: CommandHandler = async (baseContext, args) => {
  // An endpoint can also be closed while its topology cannot be found.
  const clickedEndpoint = endpoints.get(String(args[0]));
  if (clickedEndpoint) return clickedEndpoint.showNotification();
  const prompt = text('Select a topology for the endpoint');
  const { context, topology } = await pickTopology(baseContext, args, prompt, 'verifiable');
  const { monitor, log, storageFolder } = context;
  const { id, name, shape } = topology;
  if (endpoints.has(id)) return endpoints.get(id)?.showNotification();
  assertEndpointPossible(shape, {});
  const access = await prepareProgramAccess(monitor, id, storageFolder);
  const operation = { signal: NEVER_ABORTED, step() {} };
  const { endpoint, address, variables } = await openEndpoint(context, { id, access }, {}, operation);
  // The command may have been run twice at once.
  if (endpoints.has(id)) return endpoint.close();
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
    if (endpoints.get(id)?.endpoint !== endpoint) return;
    endpoints.delete(id);
    clearInterval(timer);
    item.dispose();
    await endpoint.close();
  };
  const timer = setInterval(() => {
    if (monitor.store.listed && !monitor.store.get(id)) void close();
  }, CHECK_INTERVAL_MS);
  const showNotification = (): void =>
    inform(
      log,
      message,
      {
        title: access.password === undefined ? t('Copy URL') : t('Copy URL with Password'),
        run: () => env.clipboard.writeText(variables.REDIS_URL ?? ''),
      },
      offerCommand(t('Copy Connection Code…'), 'redisTopologyLab.copyConnectionCode', id),
      { title: t('Close Endpoint'), run: close },
    );
  endpoints.set(id, { endpoint, address, variables, showNotification });
  showNotification();
};

/** The endpoint that this window has opened for a topology, if programs work through it. */
export function endpointInUse(topologyId: string): WindowEndpoint['endpoint'] | undefined {
  const endpoint = endpoints.get(topologyId)?.endpoint;
  return endpoint?.traffic.hasSteadyProgram(Date.now()) ? endpoint : undefined;
}

/** The endpoint that this window has opened for a topology, with the variables that lead a program to it. */
export const openedEndpoint = (topologyId: string): WindowEndpoint | undefined => endpoints.get(topologyId);
