import { type Command, Option } from 'commander';
import { CA_FILE_VARIABLE, PASSWORD_VARIABLE } from '../../core/model/client-environment';
import type { ClientLocation } from '../../core/model/connection-info';
import { quoteShellArg } from '../../core/model/quoting';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { requiresClientCertificates } from '../../core/model/topology';
import {
  CONNECTION_CODE_GENERATORS_BY_ID,
  generateConnectionCode,
} from '../../topologies/connection-code/clients';
import { prepareProgramConnectionSettings } from '../../topologies/connection-code/program-access';
import { caCertificateFolder } from '../core/application';
import { createTopologyCommandAction } from '../core/find-topology';
import { type CliInvocation, READ_ONLY_RUN_OPTIONS } from '../core/invocation';
import { addReadOnlyTopologyCommand } from '../core/options';
import { ENV_FORMATS, type EnvFormat, envAssignmentLines, envUnsetLines } from '../user-program/env-formats';
import { SPRING_OPTION, type SpringOptions, withSpringVariables } from '../user-program/spring-variables';
import { staleTopologyVariableNames } from '../user-program/stale-variables';

interface EnvOptions extends SpringOptions {
  readonly format: EnvFormat;
}

interface CodeOptions {
  readonly library: string;
  readonly clients: ClientLocation;
}

export function addCommands(program: Command): void {
  addReadOnlyTopologyCommand(
    program,
    'env shop --format dotenv > .env',
    'print how programs on this machine connect',
  )
    .addOption(new Option('--format <format>', 'for which shell or file').choices(ENV_FORMATS).default('sh'))
    .option(...SPRING_OPTION)
    .action(createTopologyCommandAction(printEnv, READ_ONLY_RUN_OPTIONS));

  addReadOnlyTopologyCommand(
    program,
    'code shop --library redis-py',
    'print code that connects to a topology, without its password',
  )
    .addOption(
      new Option('--library <library>', 'the client library')
        .choices([...CONNECTION_CODE_GENERATORS_BY_ID.keys()])
        .default('ioredis'),
    )
    .addOption(
      new Option('--clients <location>', 'where the code runs')
        .choices(['host', 'containers'])
        .default('host'),
    )
    .action(createTopologyCommandAction(printCode, READ_ONLY_RUN_OPTIONS));
}

async function printEnv(
  { app, out, options }: CliInvocation,
  { id }: TopologySnapshot,
  envOptions: EnvOptions,
): Promise<void> {
  const access = await prepareProgramConnectionSettings(app.monitor, id, caCertificateFolder());
  const variables = withSpringVariables(access.variables, envOptions);
  const unsetCommands = envUnsetLines(staleTopologyVariableNames(variables), envOptions.format);
  out.printResult(
    variables,
    options.json ? [] : [...unsetCommands, ...envAssignmentLines(variables, envOptions.format)],
  );
}

async function printCode(
  { app, out }: CliInvocation,
  topology: TopologySnapshot,
  { library, clients }: CodeOptions,
): Promise<void> {
  const generator = CONNECTION_CODE_GENERATORS_BY_ID.get(library);
  if (!generator) throw new Error(`unknown library ${library}`);
  const { code, info } = await generateConnectionCode(app, topology, generator, clients);
  const requiredVariables = [PASSWORD_VARIABLE, CA_FILE_VARIABLE].filter((name) => code.includes(name));
  out.printResult({ language: generator.languageId, code, variables: requiredVariables }, code.trimEnd());
  if (requiredVariables.length > 0)
    out.printNote(
      `For ${requiredVariables.join(' and ')}: redis-topology-lab env ${quoteShellArg(topology.name)}`,
    );
  const { sharedNetwork, networkName } = topology.nodes[0]?.container ?? {};
  const network = sharedNetwork ? `container:${sharedNetwork.holderName}` : networkName;
  if (clients === 'containers' && network) out.printNote(`Run it in a container with --network ${network}`);
  if (info.onlyOnMachine) out.warn(text('This code works only on {0}.', info.onlyOnMachine));
  if (requiresClientCertificates(topology))
    out.warn(text('The servers also require a client certificate: add one to the code.'));
}
