import { join } from 'node:path';
import { type Command, Option } from 'commander';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { text } from '../../core/model/text';
import { COMPOSE_UP_COMMAND } from '../../topologies/export/compose';
import {
  createComposeExport,
  type ExportFormat,
  readExportBlueprint,
  specWithRunningSettings,
} from '../../topologies/export/export';
import { generateShellScript } from '../../topologies/export/shell-script';
import { formatTopologyFile } from '../../topologies/topology-file/topology-file';
import { toTopologyName } from '../../topologies/topology-file/topology-file-name';
import { writeFilesToNewFolder, writeTextFile } from '../core/files';
import { createTopologyCommandAction } from '../core/find-topology';
import type { CliInvocation } from '../core/invocation';
import { addReadOnlyTopologyCommand } from '../core/options';
import { renderForCli } from '../core/output';

interface ExportOptions {
  readonly format: ExportFormat | 'topology';
  readonly output?: string;
  readonly withPassword?: true;
}

export function addCommands(program: Command): void {
  addReadOnlyTopologyCommand(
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
      createTopologyCommandAction((invocation, topology, options: ExportOptions) =>
        (options.format === 'compose' ? exportComposeFolder : exportScriptOrTopologyFile)(
          invocation,
          topology,
          options,
        ),
      ),
    );
}

async function exportComposeFolder(
  { app: { monitor }, out, operation }: CliInvocation,
  topology: TopologySnapshot,
  { output, withPassword }: ExportOptions,
): Promise<void> {
  const blueprint = await readExportBlueprint(monitor, topology.id, operation.signal);
  for (const remark of blueprint.remarks) out.warn(remark);
  const withSecrets = blueprint.requiresPassword && withPassword === true;
  const files = await createComposeExport(monitor, topology, blueprint, withSecrets);
  const folder = output ?? blueprint.name;
  await writeFilesToNewFolder(folder, files);
  const ports = blueprint.nodes.flatMap(({ publishedPort }) => publishedPort ?? []);
  const instruction =
    blueprint.requiresPassword && !withSecrets
      ? 'Replace @PASSWORD@ in the files in secrets/ with a password, then run'
      : 'Run';
  out.printResult({ files: files.map(({ path }) => join(folder, path)) }, [
    `Exported to ${folder}. ${instruction} “${COMPOSE_UP_COMMAND}” in that folder.`,
    ...(ports.length > 0
      ? [`It publishes ports that are free now, so that it can run beside the original: ${ports.join(', ')}`]
      : []),
  ]);
  if (process.platform === 'win32' && (withSecrets || blueprint.tls))
    out.warn(
      text('Restrict access to the folder: the permissions of its secret files could not be set there.'),
    );
}

async function exportScriptOrTopologyFile(
  { app, out, operation }: CliInvocation,
  topology: TopologySnapshot,
  { format, output }: ExportOptions,
): Promise<void> {
  const isScript = format === 'script';
  const exportSource = isScript
    ? await readExportBlueprint(app.monitor, topology.id, operation.signal, format)
    : await specWithRunningSettings({ monitor: app.monitor, topology, operation });
  for (const remark of exportSource.remarks) out.warn(remark);
  const content =
    'spec' in exportSource
      ? formatTopologyFile({ ...exportSource.spec, name: toTopologyName(topology.name) })
      : generateShellScript(exportSource, renderForCli);
  if (output === undefined) return out.printResult({ content }, content.trimEnd());
  await writeTextFile(output, content, { flag: 'wx', mode: isScript ? 0o755 : 0o644 });
  out.printResult({ files: [output] }, `Exported to ${output}.`);
}
