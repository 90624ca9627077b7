import type { Application } from '../../core/application';
import {
  CA_FILE_VARIABLE,
  clientEnvironmentOf,
  natMapVariable,
  PASSWORD_VARIABLE,
} from '../../core/model/client-environment';
import { connectionInfo } from '../../core/model/connection-info';
import { formatFailure } from '../../core/model/failure';
import { quoteShellArg } from '../../core/model/quoting';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { render, type Translate } from '../../core/model/text';
import { type UserAction, userAction } from '../../core/model/user-actions';
import { CODE_GENERATORS_BY_ID, connectionCode } from '../../topologies/connection-code/clients';
import { assertConnectable, NotConnectableFailure } from '../../topologies/connection-code/program-access';

/** How a program on this machine connects, as Markdown. The password is in none of it. @throws Failure */
export async function connectionLines(
  app: Application,
  topology: TopologySnapshot,
  library: string,
  translate: Translate | undefined,
): Promise<string[]> {
  const heading = ['## Connecting', ''];
  const client = CODE_GENERATORS_BY_ID.get(library.toLowerCase());
  if (!client)
    return [...heading, `Set library to one of ${[...CODE_GENERATORS_BY_ID.keys()].join(', ')}.`, ''];
  const hasPassword = (await app.monitor.credentials.loginOf(topology.id, 'app')) !== undefined;
  const info = connectionInfo(topology, 'host', hasPassword);
  try {
    await assertConnectable(app.monitor, topology, info);
  } catch (error) {
    if (!(error instanceof NotConnectableFailure)) throw error;
    return [...heading, formatFailure(error, translate), ''];
  }
  const { code } = await connectionCode(app, topology, client, 'host');
  const variables = { ...clientEnvironmentOf(info), ...natMapVariable(info) };
  const actionName = (action: UserAction): string => render(userAction(action), translate);
  return [
    ...heading,
    ...Object.entries(variables).map(([name, value]) => `    ${name}=${quoteShellArg(value)}`),
    '',
    ...(hasPassword
      ? [
          `The password is left out, also of REDIS_URL. The user gets it with ${actionName('getPassword')}, and sets ${PASSWORD_VARIABLE}.`,
        ]
      : []),
    ...(info.tls
      ? [
          `${CA_FILE_VARIABLE} must name a file with the certificate that ${actionName('getCaCertificate')} gives.`,
        ]
      : []),
    `Code for ${client.name}:`,
    '',
    code.trimEnd().replace(/^/gm, '    '),
    '',
  ];
}
