import type { ServerVersion } from '../../core/model/images/server-version';
import { shellWord } from '../../core/model/quoting';
import type { TopologySnapshot } from '../../core/model/snapshot';
import { hasContainer } from '../../core/model/topology';
import { ALLOW_PLAIN_BUS, protectsBus } from '../create/cluster-bus';

/**
 * The commands that create the unconnected containers of an exercise, with the same names and addresses. They need no
 * files, and use only double quotes, which Bash, PowerShell and cmd all take.
 * @param subnet undefined if it is not known, in which case Docker chooses the addresses
 */
export function dockerRunLines(
  { name, nodes, spec }: TopologySnapshot,
  server: ServerVersion,
  subnet: string | undefined,
): string[] {
  const line = (...words: string[]): string => words.map(shellWord).join(' ');
  const { product } = server;
  const bus = protectsBus(server) ? ` --${ALLOW_PLAIN_BUS}` : '';
  const cluster =
    spec?.shape === 'cluster'
      ? ` --cluster-enabled yes --cluster-node-timeout ${spec.nodeTimeoutMs}${bus}`
      : '';
  return [
    line('docker', 'network', 'create', ...(subnet ? ['--subnet', subnet] : []), name),
    ...nodes.filter(hasContainer).map(({ container, port, intended }) => {
      const { ip, image, publishedPort = port } = container;
      const place = [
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
          : `${product}-server ${options}${cluster}`;
      return `${line('docker', 'run', '-d', '--name', container.name, ...place, image)} ${command}`;
    }),
  ];
}
