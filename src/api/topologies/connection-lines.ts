import type { Application } from '../../core/application';
import {
  CA_FILE_VARIABLE,
  clientEnvironmentOf,
  natMapEnvironment,
  PASSWORD_VARIABLE,
} from '../../core/model/client-environment';
import { buildConnectionInfo } from '../../core/model/connection-info';
import { formatFailure } from '../../core/model/failure';
import { quoteShellArg } from '../../core/model/quoting';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { render, type Translate } from '../../core/model/text';
import { type UserAction, userActionTitle } from '../../core/model/user-actions';
import {
  CONNECTION_CODE_GENERATORS_BY_ID,
  generateConnectionCode,
} from '../../topologies/connection-code/clients';
import {
  assertReachableFromThisMachine,
  NotConnectableFailure,
} from '../../topologies/connection-code/program-access';

/** How a program on this machine connects, as Markdown. The password is in none of it. @throws Failure */
export async function connectionGuideMarkdown(
  app: Application,
  topology: TopologySnapshot,
  library: string,
  translate: Translate | undefined,
): Promise<string[]> {
  const heading = ['## Connecting', ''];
  const codeGenerator = CONNECTION_CODE_GENERATORS_BY_ID.get(library.toLowerCase());
  if (!codeGenerator)
    return [
      ...heading,
      `Set library to one of ${[...CONNECTION_CODE_GENERATORS_BY_ID.keys()].join(', ')}.`,
      '',
    ];
  const hasPassword = (await app.monitor.credentials.loginOf(topology.id, 'app')) !== undefined;
  const info = buildConnectionInfo(topology, 'host', hasPassword);
  try {
    await assertReachableFromThisMachine(app.monitor, topology, info);
  } catch (error) {
    if (!(error instanceof NotConnectableFailure)) throw error;
    return [...heading, formatFailure(error, translate), ''];
  }
  const { code } = await generateConnectionCode(app, topology, codeGenerator, 'host');
  const variables = { ...clientEnvironmentOf(info), ...natMapEnvironment(info) };
  const actionName = (action: UserAction): string => render(userActionTitle(action), translate);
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
    `Code for ${codeGenerator.name}:`,
    '',
    code.trimEnd().replace(/^/gm, '    '),
    '',
  ];
}
