import { readdirSync, readFileSync } from 'node:fs';
import { renderMarkdown } from '../../../../src/core/document';
import { clientEnvironmentOf } from '../../../../src/core/model/client-environment';
import { buildConnectionInfo } from '../../../../src/core/model/connection-info';
import type { TopologySnapshot } from '../../../../src/core/model/snapshot';
import { render } from '../../../../src/core/model/text';
import { LABEL } from '../../../../src/core/stored/labels';
import { nodeReportDocument, readNodeDetails } from '../../../../src/diagnosis/reports/node-report';
import { verificationDocument } from '../../../../src/diagnosis/reports/verify-report';
import { CONNECTION_CODE_GENERATORS } from '../../../../src/topologies/connection-code/clients';
import { composeExportFiles } from '../../../../src/topologies/export/compose';
import { currentSpecOf } from '../../../../src/topologies/export/current-spec';
import { readExportBlueprint } from '../../../../src/topologies/export/export';
import { generateShellScript } from '../../../../src/topologies/export/shell-script';
import { formatTopologyFile } from '../../../../src/topologies/topology-file/topology-file';
import { verifyTopology } from '../../../../src/topologies/verify/verify-topology';
import { type Fixture, work } from '../../../fixtures/fixture';

/**
 * What the engine reveals of a topology: its containers with their logs and processes, its volumes and its networks.
 */
export async function toldByEngine(fixture: Fixture, topologyId: string): Promise<string[]> {
  const { docker } = await fixture.engine();
  const filters = { label: [`${LABEL.topology}=${topologyId}`] };
  const containers = await docker.listContainers({ all: true, filters });
  const each = containers.map(async ({ Id, State }) => {
    const container = docker.getContainer(Id);
    const logs = await container.logs({ stdout: true, stderr: true, follow: false });
    const top = State === 'running' ? await container.top({ ps_args: 'auxe' }) : {};
    return [JSON.stringify(await container.inspect()), logs.toString('utf8'), JSON.stringify(top)];
  });
  return [
    JSON.stringify(containers),
    ...(await Promise.all(each)).flat(),
    JSON.stringify(await docker.listVolumes({ filters })),
    JSON.stringify(await docker.listNetworks({ filters })),
  ];
}

/** The command line and environment of every process on this machine, including those in containers. */
export function processes(): string[] {
  const read = (pid: string, file: string): string => {
    try {
      return readFileSync(`/proc/${pid}/${file}`, 'utf8').replaceAll('\0', ' ');
    } catch {
      // It has exited in the meantime, or we may not read it.
      return '';
    }
  };
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  return pids.flatMap((pid) => [read(pid, 'cmdline'), read(pid, 'environ')]);
}

/** Everything that a user can copy, export or save of a topology without asking for secrets. */
export async function givenAway(fixture: Fixture, topology: TopologySnapshot): Promise<string[]> {
  const login = await fixture.monitor.credentials.loginOf(topology.id, 'app');
  const blueprint = await readExportBlueprint(fixture.monitor, topology.id, new AbortController().signal);
  const files = composeExportFiles(blueprint, undefined, () => '0'.repeat(40), undefined);
  const ways = (['host', 'containers'] as const).map((place) =>
    buildConnectionInfo(topology, place, login !== undefined),
  );
  return [
    ...files.map((file) => file.content),
    generateShellScript(blueprint, render),
    ...ways.flatMap((info) => [
      ...CONNECTION_CODE_GENERATORS.map((client) => client.generateCode(info)),
      JSON.stringify(clientEnvironmentOf(info)),
    ]),
    formatTopologyFile(currentSpecOf(topology)),
    JSON.stringify(topology),
  ];
}

/** Every node's documents, and the Verify report. */
export async function documents(fixture: Fixture, topology: TopologySnapshot): Promise<string[]> {
  const nodes = topology.nodes.map(async (node) =>
    renderMarkdown(nodeReportDocument(node, topology, await readNodeDetails(fixture.monitor, node)), (text) =>
      render(text),
    ),
  );
  const checks = await verifyTopology({ monitor: fixture.monitor, operation: work() }, topology.id);
  return [
    ...(await Promise.all(nodes)),
    renderMarkdown(verificationDocument(topology.name, checks, fixture.monitor.now()), (text) =>
      render(text),
    ),
  ];
}
