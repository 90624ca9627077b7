// Projects of any size, as their files by name.
export type Files = Readonly<Record<string, string>> & { readonly 'compose.yaml': string };

const address = (i: number): string => `10.5.0.${10 + i}`;

const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

const node = (name: string, i: number, command: string, volume: string): string => `  ${name}:
    image: redis:8.0
    command: ${command}
    volumes:
      - ${volume}
    networks:
      default:
        ipv4_address: ${address(i)}
`;

const composeFile = (services: readonly string[], volumes: number): string => `services:
${services.join('')}networks:
  default:
    ipam:
      config:
        - subnet: 10.5.0.0/24
volumes:
${numbers(volumes)
  .map((i) => `  data-${i}:\n`)
  .join('')}`;

/** Half of the nodes are sentinels. If it is broken, every node but the master has a problem. */
export function sentinelProject(nodes: number, isBroken: boolean): Files {
  const master = isBroken ? '127.0.0.1' : address(0);
  const half = nodes / 2;
  const server = 'redis-server --appendonly yes --requirepass $PASSWORD --masterauth $PASSWORD';
  const sentinel = 'sh -c "cp /s.conf /tmp/s.conf && exec redis-sentinel /tmp/s.conf"';
  const services = numbers(nodes).map((i) =>
    i < half
      ? node(`redis-${i}`, i, i === 0 ? server : `${server} --replicaof ${master} 6379`, `data-${i}:/data`)
      : node(`sentinel-${i}`, i, sentinel, './sentinel.conf:/s.conf:ro'),
  );
  return {
    'compose.yaml': composeFile(services, half),
    '.env': 'PASSWORD=benchmark\n',
    'sentinel.conf': `sentinel monitor main ${master} 6379 2\nsentinel auth-pass main benchmark\n`,
  };
}

/** If it is broken, every node announces an address at which the others cannot reach it. */
export function clusterProject(nodes: number, isBroken: boolean): Files {
  const announce = isBroken ? ' --cluster-announce-ip 10.9.9.9' : '';
  const command = `redis-server --cluster-enabled yes --appendonly yes${announce}`;
  const all = numbers(nodes).map((i) => `${address(i)}:6379`);
  const creator = `  create:
    image: redis:8.0
    depends_on: [${numbers(nodes).map((i) => `redis-${i}`)}]
    networks:
      default:
        ipv4_address: ${address(nodes)}
    command: >
      sh -c "sleep 5; redis-cli -h ${address(0)} cluster info | grep -q cluster_state:ok ||
      redis-cli --cluster create ${all.join(' ')} --cluster-replicas 1 --cluster-yes"
`;
  const services = numbers(nodes).map((i) => node(`redis-${i}`, i, command, `data-${i}:/data`));
  return { 'compose.yaml': composeFile([...services, creator], nodes) };
}

/** Ten topologies of six nodes whose sentinels may not resolve their master's name, among a hundred applications. */
export function crowdedProject(): Files {
  const redis = (name: string, command: string): string =>
    `  ${name}:\n    image: redis:8.0\n    command: ${command}\n`;
  const nodes = numbers(10).flatMap((n) => [
    redis(`master-${n}`, 'redis-server'),
    ...numbers(2).map((i) => redis(`replica-${n}-${i}`, `redis-server --replicaof master-${n} 6379`)),
    ...numbers(3).map((i) =>
      redis(
        `sentinel-${n}-${i}`,
        `sh -c 'echo sentinel monitor main${n} master-${n} 6379 2 >/tmp/s.conf; exec redis-sentinel /tmp/s.conf'`,
      ),
    ),
  ]);
  const variables = numbers(15)
    .map((i) => `      OPTION_${i}: value\n`)
    .join('');
  const applications = numbers(100).map(
    (i) => `  web-${i}:\n    image: node\n    environment:\n${variables}`,
  );
  return { 'compose.yaml': ['services:\n', ...nodes, ...applications].join('') };
}
