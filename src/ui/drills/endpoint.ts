import { env, StatusBarAlignment, window } from 'vscode';
import { type Address, hostPort } from '../../core/model/connection-info';
import { NEVER } from '../../core/model/operation-context';
import { text } from '../../core/model/text';
import type { DrilledEndpoint } from '../../drills/drill/with-programs/drill-observers';
import { assertEndpointPossible, openEndpoint } from '../../drills/programs/master-endpoint';
import { accessForPrograms } from '../../topologies/connection-code/program-access';
import type { CommandId } from '../command-ids';
import type { Command } from '../core/command-context';
import { inform, offerCommand } from '../core/dialogs/inform';
import { pickTopology } from '../core/dialogs/pick';
import { t } from '../core/localize';

const COMMAND: CommandId = 'redisTopologyLab.openEndpoint';

/** How often it is checked that an endpoint's topology still exists, ms. */
const CHECK_MS = 1000;

interface Shown extends Pick<DrilledEndpoint, 'endpoint'> {
  readonly address: Address;
  readonly variables: Readonly<Record<string, string>>;
  /** Shows its address, and what can be done with it. */
  announce(): void;
}

/** The endpoints of this window, by topology id. */
const endpoints = new Map<string, Shown>();

/** Opens an address that follows a topology's master, or shows the one that is open. It has an item in the status bar. */
export const openEndpointCommand: Command = async (from, args) => {
  // An endpoint can also be closed while its topology cannot be found.
  const clicked = endpoints.get(String(args[0]));
  if (clicked) return clicked.announce();
  const which = text('Select a topology for the endpoint');
  const { context, topology } = await pickTopology(from, args, which, 'verifiable');
  const { monitor, log, storageFolder } = context;
  const { id, name, shape } = topology;
  if (endpoints.has(id)) return endpoints.get(id)?.announce();
  assertEndpointPossible(shape, {});
  const access = await accessForPrograms(monitor, id, storageFolder);
  const operation = { signal: NEVER, step() {} };
  const { endpoint, address, variables } = await openEndpoint(context, { id, access }, {}, operation);
  // The command may have been run twice at once.
  if (endpoints.has(id)) return endpoint.close();
  const message = t(
    '{0} forwards connections to the current master of {1} while this window is open.',
    hostPort(address),
    name,
  );
  const item = window.createStatusBarItem(`${COMMAND}.${id}`, StatusBarAlignment.Left);
  item.name = t('Endpoint of {0}', name);
  item.text = `$(plug) ${hostPort(address)}`;
  item.tooltip = message;
  item.command = { command: COMMAND, title: item.name, arguments: [id] };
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
  }, CHECK_MS);
  const announce = (): void =>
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
  endpoints.set(id, { endpoint, address, variables, announce });
  announce();
};

/** The endpoint that this window has opened for a topology, if programs work through it. */
export function endpointInUse(topologyId: string): Shown['endpoint'] | undefined {
  const endpoint = endpoints.get(topologyId)?.endpoint;
  return endpoint?.traffic.isSteady(Date.now()) ? endpoint : undefined;
}

/** The endpoint that this window has opened for a topology, with the variables that lead a program to it. */
export const openedEndpoint = (topologyId: string): Shown | undefined => endpoints.get(topologyId);
