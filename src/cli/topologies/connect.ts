import { type Command, Option } from 'commander';
import { CA_FILE_VARIABLE, PASSWORD_VARIABLE } from '../../core/model/client-environment';
import type { ClientLocation } from '../../core/model/connection-info';
import { quoteShellArg } from '../../core/model/quoting';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { requiresClientCertificates } from '../../core/model/topology';
import { CODE_GENERATORS_BY_ID, connectionCode } from '../../topologies/connection-code/clients';
import { prepareProgramAccess } from '../../topologies/connection-code/program-access';
import { certificateFolder } from '../core/application';
import { topologyCommandHandler } from '../core/find-topology';
import { type CliInvocation, READ_ONLY_TRAITS } from '../core/invocation';
import { addReadingCommand } from '../core/options';
import { ENV_FORMATS, type EnvFormat, envLines, unsetLines } from '../user-program/env-formats';
import { SPRING_OPTION, type SpringOptions, withSpringVariables } from '../user-program/spring-variables';
import { staleVariables } from '../user-program/stale-variables';

interface EnvOptions extends SpringOptions {
  readonly format: EnvFormat;
}

interface CodeOptions {
  readonly library: string;
  readonly clients: ClientLocation;
}

export function addCommands(program: Command): void {
  addReadingCommand(program, 'env shop --format dotenv > .env', 'print how programs on this machine connect')
    .addOption(new Option('--format <format>', 'for which shell or file').choices(ENV_FORMATS).default('sh'))
    .option(...SPRING_OPTION)
    .action(topologyCommandHandler(printEnv, READ_ONLY_TRAITS));

  addReadingCommand(
    program,
    'code shop --library redis-py',
    'print code that connects to a topology, without its password',
  )
    .addOption(
      new Option('--library <library>', 'the client library')
        .choices([...CODE_GENERATORS_BY_ID.keys()])
        .default('ioredis'),
    )
    .addOption(
      new Option('--clients <location>', 'where the code runs')
        .choices(['host', 'containers'])
        .default('host'),
    )
    .action(topologyCommandHandler(printCode, READ_ONLY_TRAITS));
}

async function printEnv(
  { app, out, options }: CliInvocation,
  { id }: TopologySnapshot,
  envOptions: EnvOptions,
): Promise<void> {
  const access = await prepareProgramAccess(app.monitor, id, certificateFolder());
  const variables = withSpringVariables(access.variables, envOptions);
  const unsetCommands = unsetLines(staleVariables(variables), envOptions.format);
  out.result(variables, options.json ? [] : [...unsetCommands, ...envLines(variables, envOptions.format)]);
}

async function printCode(
  { app, out }: CliInvocation,
  topology: TopologySnapshot,
  { library, clients }: CodeOptions,
): Promise<void> {
  const client = CODE_GENERATORS_BY_ID.get(library);
  if (!client) throw new Error(`unknown library ${library}`);
  const { code, info } = await connectionCode(app, topology, client, clients);
  const variables = [PASSWORD_VARIABLE, CA_FILE_VARIABLE].filter((name) => code.includes(name));
  out.result({ language: client.language, code, variables }, code.trimEnd());
  if (variables.length > 0)
    out.note(`For ${variables.join(' and ')}: redis-topology-lab env ${quoteShellArg(topology.name)}`);
  const { sharedNetwork, networkName } = topology.nodes[0]?.container ?? {};
  const network = sharedNetwork ? `container:${sharedNetwork.holder}` : networkName;
  if (clients === 'containers' && network) out.note(`Run it in a container with --network ${network}`);
  if (info.onlyOn) out.warn(text('This code works only on {0}.', info.onlyOn));
  if (requiresClientCertificates(topology))
    out.warn(text('The servers also require a client certificate: add one to the code.'));
}
