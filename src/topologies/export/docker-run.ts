import { serverSupports } from '../../core/model/images/server-capabilities';
import type { ServerVersion } from '../../core/model/images/server-version';
import { quoteShellArg } from '../../core/model/quoting';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { hasContainer } from '../../core/model/topology';
import { DISABLE_BUS_PROTECTION_LINE } from '../server-config/cluster-bus';

/**
 * The commands that create the containers of a topology, unconnected, with the same names and addresses. They need no
 * files, and use only double quotes, which Bash, PowerShell and cmd all take.
 * @param subnet undefined if it is not known, in which case Docker chooses the addresses
 */
export function dockerRunLines(
  { name, nodes, spec }: TopologySnapshot,
  server: ServerVersion,
  subnet: string | undefined,
): string[] {
  const commandLine = (...args: string[]): string => args.map(quoteShellArg).join(' ');
  const { product } = server;
  const busOption = serverSupports(server, 'clusterBusProtectedMode')
    ? ` --${DISABLE_BUS_PROTECTION_LINE}`
    : '';
  const clusterOptions =
    spec?.shape === 'cluster'
      ? ` --cluster-enabled yes --cluster-node-timeout ${spec.nodeTimeoutMs}${busOption}`
      : '';
  return [
    commandLine('docker', 'network', 'create', ...(subnet ? ['--subnet', subnet] : []), name),
    ...nodes.filter(hasContainer).map(({ container, port, intendedRole: intended }) => {
      const { ip, image, publishedPort = port } = container;
      const networkArgs = [
        '--network',
        name,
        ...(subnet && ip ? ['--ip', ip] : []),
        '-p',
        `127.0.0.1:${publishedPort}:${port}`,
      ];
      const options = `--port ${port} --protected-mode no`;
      // A sentinel does not start without a file that it can write to.
      const command =
        intended === 'sentinel'
          ? `sh -c "touch /data/sentinel.conf && exec ${product}-sentinel /data/sentinel.conf ${options}"`
          : `${product}-server ${options}${clusterOptions}`;
      return `${commandLine('docker', 'run', '-d', '--name', container.name, ...networkArgs, image)} ${command}`;
    }),
  ];
}
