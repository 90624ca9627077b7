import { join } from 'node:path';
import { type Command, Option } from 'commander';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { START_COMMAND } from '../../topologies/export/compose';
import { blueprintNow, composeFolder, type ExportForm, specForFile } from '../../topologies/export/export';
import { shellScript } from '../../topologies/export/shell-script';
import { topologyFile } from '../../topologies/topology-file/topology-file';
import { toTopologyName } from '../../topologies/topology-file/topology-file-name';
import { writeNewFolder, writeText } from '../core/files';
import { onTopology } from '../core/find-topology';
import type { Invocation } from '../core/invocation';
import { readingCommand } from '../core/options';
import { say } from '../core/output';

interface ExportOptions {
  readonly format: ExportForm | 'topology';
  readonly output?: string;
  readonly withPassword?: true;
}

export function addCommands(program: Command): void {
  readingCommand(
    program,
    'export shop --output deploy/redis',
    'write files that create the same topology, without its data',
  )
    .addOption(
      new Option('--format <format>', 'a folder for Docker Compose, a shell script, or a topology file')
        .choices(['compose', 'script', 'topology'])
        .default('compose'),
    )
    .option(
      '-o, --output <path>',
      'a new folder or file (default: a folder named like the topology, or standard output)',
    )
    .option('--with-password', 'put the passwords into the folder for Docker Compose')
    .action(
      onTopology((invocation, topology, options: ExportOptions) =>
        (options.format === 'compose' ? exportFolder : exportFile)(invocation, topology, options),
      ),
    );
}

async function exportFolder(
  { app: { monitor }, out, operation }: Invocation,
  topology: TopologySnapshot,
  { output, withPassword }: ExportOptions,
): Promise<void> {
  const blueprint = await blueprintNow(monitor, topology.id, operation.signal);
  for (const remark of blueprint.remarks) out.warn(remark);
  const withSecrets = blueprint.password && withPassword === true;
  const files = await composeFolder(monitor, topology, blueprint, withSecrets);
  const folder = output ?? blueprint.name;
  await writeNewFolder(folder, files);
  const ports = blueprint.nodes.flatMap(({ published }) => published ?? []);
  const first =
    blueprint.password && !withSecrets
      ? 'Replace @PASSWORD@ in the files in secrets/ with a password, then run'
      : 'Run';
  out.result({ files: files.map(({ path }) => join(folder, path)) }, [
    `Exported to ${folder}. ${first} “${START_COMMAND}” in that folder.`,
    ...(ports.length > 0
      ? [`It publishes ports that are free now, so that it can run beside the original: ${ports.join(', ')}`]
      : []),
  ]);
  if (process.platform === 'win32' && (withSecrets || blueprint.tls))
    out.warn(
      text('Restrict access to the folder: the permissions of its secret files could not be set there.'),
    );
}

async function exportFile(
  { app, out, operation }: Invocation,
  topology: TopologySnapshot,
  { format, output }: ExportOptions,
): Promise<void> {
  const isScript = format === 'script';
  const made = isScript
    ? await blueprintNow(app.monitor, topology.id, operation.signal, format)
    : await specForFile(app.monitor, topology, operation);
  for (const remark of made.remarks) out.warn(remark);
  const content =
    'spec' in made
      ? topologyFile({ ...made.spec, name: toTopologyName(topology.name) })
      : shellScript(made, say);
  if (output === undefined) return out.result({ content }, content.trimEnd());
  await writeText(output, content, { flag: 'wx', mode: isScript ? 0o755 : 0o644 });
  out.result({ files: [output] }, `Exported to ${output}.`);
}
