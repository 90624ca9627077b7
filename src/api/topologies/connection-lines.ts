import type { Application } from '../../core/application';
import {
  CA_VARIABLE,
  environmentOf,
  natMapVariable,
  PASSWORD_VARIABLE,
} from '../../core/model/client-environment';
import { connectionInfo } from '../../core/model/connection-info';
import { failureSentence } from '../../core/model/failure';
import { shellWord } from '../../core/model/quoting';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { render, type Translate } from '../../core/model/text';
import { type UserAction, userAction } from '../../core/model/user-actions';
import { CLIENTS_BY_ID, connectionCode } from '../../topologies/connection-code/clients';
import { assertConnectable, NoWayIn } from '../../topologies/connection-code/program-access';

/** How a program on this machine connects, as Markdown. The password is in none of it. @throws Failure */
export async function connectionLines(
  app: Application,
  topology: TopologySnapshot,
  library: string,
  translate: Translate | undefined,
): Promise<string[]> {
  const heading = ['## Connecting', ''];
  const client = CLIENTS_BY_ID.get(library.toLowerCase());
  if (!client) return [...heading, `Set library to one of ${[...CLIENTS_BY_ID.keys()].join(', ')}.`, ''];
  const hasPassword = (await app.monitor.credentials.loginOf(topology.id, 'app')) !== undefined;
  const info = connectionInfo(topology, 'host', hasPassword);
  try {
    await assertConnectable(app.monitor, topology, info);
  } catch (error) {
    if (!(error instanceof NoWayIn)) throw error;
    return [...heading, failureSentence(error, translate), ''];
  }
  const { code } = await connectionCode(app, topology, client, 'host');
  const variables = { ...environmentOf(info), ...natMapVariable(info) };
  const named = (action: UserAction): string => render(userAction(action), translate);
  return [
    ...heading,
    ...Object.entries(variables).map(([name, value]) => `    ${name}=${shellWord(value)}`),
    '',
    ...(hasPassword
      ? [
          `The password is left out, also of REDIS_URL. The user gets it with ${named('getPassword')}, and sets ${PASSWORD_VARIABLE}.`,
        ]
      : []),
    ...(info.tls
      ? [`${CA_VARIABLE} must name a file with the certificate that ${named('getCaCertificate')} gives.`]
      : []),
    `Code for ${client.name}:`,
    '',
    code.trimEnd().replace(/^/gm, '    '),
    '',
  ];
}
