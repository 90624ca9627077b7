// Each row is a small broken project, what lint says about it, and what the fix writes.
import { expect, test } from 'vitest';
import { compose, type Files, fixed, found, linterOf, MASTER_AT, SENTINEL, SUBNET, server } from './project';

interface Row {
  files: Files | string;
  problems: string[];
  /** What the files contain after the fix. Without it, there is no fix. */
  fix?: string | RegExp;
  /** The problems after the fix. */
  left?: string[];
}

const pair = (replica: string | string[], master: string | string[] = '', ...top: string[]) =>
  compose({ master, replica }, ...top);

function watched(conf: string, changed: Record<string, string | string[]> = {}): Files {
  const services = {
    master: MASTER_AT,
    replica: server('--replicaof 10.5.0.10 6379'),
    s1: SENTINEL,
    s2: SENTINEL,
  };
  return { 'compose.yaml': compose({ ...services, ...changed }, SUBNET), 's.conf': `${conf}\n` };
}

const MONITOR = 'sentinel monitor main 10.5.0.10 6379 2';

const NODE = server('--cluster-enabled yes');

const CREATE = 'redis-cli --cluster create a:6379 b:6379 c:6379 --cluster-yes';

function cluster(
  init: string | string[],
  node: (name: string, i: number) => string[] = () => [NODE],
  ...top: string[]
) {
  const nodes = Object.fromEntries(['a', 'b', 'c'].map((name, i) => [name, node(name, i)]));
  return compose({ ...nodes, ...(init && { init: ['depends_on: [a, b, c]', init].flat() }) }, ...top);
}

const saving = (name: string, i: number) => [
  NODE,
  `volumes: [./${name}:/data]`,
  `networks: {default: {ipv4_address: 10.5.0.1${i}}}`,
];

const waitingApp = '  app: {image: node, depends_on: {init: {condition: service_completed_successfully}}}';

const ROWS: Record<string, Row> = {
  'a replica of 127.0.0.1': {
    files: pair(server('--replicaof 127.0.0.1 6379')),
    problems: ['error master-address replica'],
    fix: '--replicaof master 6379',
  },
  'the published port in place of the master’s own': {
    files: pair(server('--replicaof master 7001'), 'ports: ["7001:6379"]'),
    problems: ['error master-address replica'],
    fix: '--replicaof master 6379',
  },
  'a misspelled name, beside a cache that is no master': {
    files: compose({ cache: '', master: '', replica: server('--replicaof mastr 6379') }),
    problems: ['error master-address replica'],
    fix: '--replicaof master 6379',
  },
  'a misspelled name, where nothing tells which server is meant': {
    files: compose({ a: '', b: '', c: server('--replicaof boss 6379') }),
    problems: ['error master-address c'],
  },
  'replicas of each other': {
    files: compose({ a: server('--replicaof b 6379'), b: server('--replicaof a 6379') }),
    problems: ['error master-address a', 'error master-address b'],
  },
  'the address of the author’s machine': {
    files: pair(server('--replicaof 192.168.7.7 6379')),
    problems: ['warning master-address replica'],
    fix: '--replicaof master 6379',
  },
  'an address that may be that of another machine': {
    files: compose({ cache: '', copy: server('--replicaof 192.168.7.7 6379') }),
    problems: ['warning master-address copy'],
  },
  'a master that shares the file of its replica': {
    files: {
      'compose.yaml': pair(
        ['volumes: [./r.conf:/r.conf]', server('/r.conf')],
        ['volumes: [./r.conf:/r.conf]', server('/r.conf')],
      ),
      'r.conf': 'replicaof master 6379\n',
    },
    problems: ['error conflicting-master master'],
    fix: '/r.conf --replicaof no one',
  },
  'separate networks': {
    files: pair(server('--replicaof master 6379'), 'networks: [back]', 'networks: {back: {}}'),
    problems: ['error no-shared-network replica'],
    fix: '- back',
  },
  'Bitnami’s variables on the official image': {
    files: pair('environment: [REDIS_REPLICATION_MODE=slave, REDIS_MASTER_HOST=master]'),
    problems: ['error missing-replicaof replica'],
    fix: 'redis-server --replicaof master 6379',
  },
  'a service that is only called a replica': {
    files: pair(''),
    problems: ['warning missing-replicaof replica'],
  },
  'host.docker.internal': {
    files: pair(server('--replicaof host.docker.internal 7001'), 'ports: ["7001:6379"]'),
    problems: ['warning host-alias replica'],
    fix: 'host.docker.internal:host-gateway',
  },
  'no masterauth': {
    files: pair(server('--replicaof master 6379'), server('--requirepass s3cret-word')),
    problems: ['error masterauth replica'],
    fix: '6379 --masterauth s3cret-word',
  },
  'a masterauth for a master without a password': {
    files: pair(server('--replicaof master 6379 --masterauth s3cret-word')),
    problems: ['error masterauth replica'],
  },
  'a password from a variable that nothing sets': {
    files: pair(server('--replicaof 127.0.0.1 6379'), server('--requirepass "$PW"')),
    problems: ['warning missing-value master', 'error master-address replica'],
    fix: '--replicaof master 6379',
    left: ['warning missing-value master'],
  },
  'the bind line of the sample configuration': {
    files: pair(server('--replicaof master 6379'), server('--bind 127.0.0.1')),
    problems: ['error bind master'],
    fix: '--bind 0.0.0.0',
  },
  'a bind address that the container lacks': {
    files: pair(server('--replicaof master 6379'), [server('--bind 10.9.9.9'), MASTER_AT], SUBNET),
    problems: ['error bind master'],
  },
  'protected mode': {
    files: pair(server('--replicaof master 6379'), server('--protected-mode yes')),
    problems: ['error protected-mode master'],
    fix: '--protected-mode no',
  },
  daemonize: {
    files: pair(server('--replicaof master 6379 --daemonize yes')),
    problems: ['error daemonize replica'],
    fix: '--daemonize no',
  },
  'a master that would empty a replica with a volume': {
    files: pair([server('--replicaof master 6379'), 'volumes: [./r:/data]']),
    problems: ['warning data-loss master'],
  },
  'a mount of a file in a renamed folder': {
    files: {
      'compose.yaml': pair(['volumes: [./config/r.conf:/r.conf]', server('/r.conf')]),
      'conf/r.conf': 'replicaof master 6379\n',
    },
    problems: ['error missing-file replica'],
    fix: './conf/r.conf:/r.conf',
  },
  'a missing file whose namesake is the master’s': {
    files: {
      'compose.yaml': pair(
        ['volumes: [./r/x.conf:/x.conf]', server('/x.conf')],
        ['volumes: [./m/x.conf:/x.conf]', server('/x.conf')],
      ),
      'm/x.conf': 'port 6379\n',
    },
    problems: ['error missing-file replica'],
  },
  'a file that is mounted elsewhere than the command says': {
    files: {
      'compose.yaml': pair(['volumes: [./r.conf:/r.conf]', server('/etc/redis/r.conf')]),
      'r.conf': '',
    },
    problems: ['error missing-file replica'],
  },
  'a mounted file that no command names': {
    files: {
      'compose.yaml': compose({ a: '', b: 'volumes: [./r.conf:/r.conf]' }),
      'r.conf': 'replicaof a 6379\n',
    },
    problems: ['error unused-config b'],
    fix: /command:\s+- redis-server\s+- \/r.conf/,
  },
  'a comment after a setting': {
    files: {
      'compose.yaml': pair(['volumes: [./r.conf:/r.conf]', server('/r.conf')]),
      'r.conf': 'port 6379 # 端口\nsave 1 1 # a\nsave 9 9 # b\nreplicaof master 6379\nrequirepass #word\n',
    },
    problems: Array(3).fill('error invalid-setting replica'),
    fix: '# 端口\nport 6379\n# a\nsave 1 1\n# b\nsave 9 9\n',
  },
  'the data folder of a Linux package': {
    files: pair(server('--replicaof master 6379 --dir /var/lib/redis')),
    problems: ['error invalid-setting replica'],
    fix: '--dir /data',
  },
  'replicaof before Redis 5': {
    files: pair(['image: redis:4', server('--replicaof master 6379')]),
    problems: ['error invalid-setting replica'],
  },
  'Bitnami’s image without a word about the password': {
    files: pair(server('--replicaof master 6379'), 'image: bitnamilegacy/redis:7.4'),
    problems: ['error missing-value master'],
  },
  'a sentinel that may not resolve a name, and whose lookups may block': {
    files: watched('sentinel monitor main master 6379 2'),
    problems: ['warning hostname-lookup s1,s2', 'error sentinel-resolve-hostnames s1,s2'],
    fix: MONITOR,
  },
  'a name on a network whose addresses the project cannot choose': {
    files: {
      'compose.yaml': compose(
        { master: '', replica: server('--replicaof master 6379'), s1: SENTINEL, s2: SENTINEL },
        'networks: {default: {external: true}}',
      ),
      's.conf': 'sentinel resolve-hostnames yes\nsentinel monitor main master 6379 2\n',
    },
    problems: ['warning hostname-lookup s1,s2'],
  },
  'a quorum above the number of sentinels': {
    files: watched('sentinel monitor main 10.5.0.10 6379 3'),
    problems: ['error sentinel-quorum s1,s2'],
    fix: MONITOR,
  },
  'one sentinel that has to be scaled': {
    files: watched(MONITOR, { s2: 'image: node' }),
    problems: ['warning sentinel-quorum s1'],
    fix: /deploy:\s+replicas: 3/,
  },
  'a read-only sentinel file': {
    files: watched(MONITOR, { s2: ['volumes: [./s.conf:/s.conf:ro]', 'command: redis-sentinel /s.conf'] }),
    problems: ['error sentinel-file s2'],
    fix: 'cp /s.conf /tmp/sentinel.conf',
  },
  'a sentinel’s file given to a plain server': {
    files: watched('sentinel monitor main 10.5.0.10 6379 1', {
      s2: ['volumes: [./s.conf:/s.conf]', server('/s.conf')],
    }),
    problems: ['error invalid-setting s2'],
  },
  'a setting for another master': {
    files: watched(`${MONITOR}\nsentinel failover-timeout mymaster 5000`),
    problems: ['error sentinel-master-name s1,s2'],
    fix: 'sentinel failover-timeout main 5000',
  },
  'one id for two sentinels': {
    files: watched(`${MONITOR}\nsentinel myid ${'a'.repeat(40)}`),
    problems: ['error sentinel-myid s1,s2'],
    fix: /6379 2\n$/,
  },
  'no auth-pass, where the password is in another file': {
    files: watched(MONITOR, {
      master: [MASTER_AT, server('--requirepass s3cret-word')],
      replica: server('--replicaof 10.5.0.10 6379 --requirepass s3cret-word --masterauth s3cret-word'),
    }),
    problems: ['warning masterauth master', 'error sentinel-auth-pass s1,s2'],
    fix: '--sentinel auth-pass main s3cret-word',
  },
  'a sentinel that a Dockerfile builds': {
    files: {
      'compose.yaml': compose({
        master: '',
        replica: server('--replicaof master 6379'),
        s: ['build: s', 'scale: 3'],
      }),
      's/Dockerfile':
        'FROM redis:7.4\nCOPY s.conf /etc/s.conf\nENV Q 2\nCOPY go.sh /usr/local/bin/\nENTRYPOINT ["go.sh"]\n',
      's/go.sh': '#!/bin/sh\nsed -i "s/QUORUM/$Q/g" /etc/s.conf\nexec redis-server /etc/s.conf --sentinel\n',
      's/s.conf': 'sentinel monitor main 127.0.0.1 6379 QUORUM\n',
    },
    problems: ['error master-address s'],
    fix: /monitor main 10\.\d+\.\d+\.\d+ 6379 QUORUM/,
  },
  'cluster nodes that nothing joins': {
    files: cluster(''),
    problems: ['warning cluster-not-created a'],
    fix: '--cluster create a:6379 b:6379 c:6379',
  },
  'a creation that asks': {
    files: cluster(`command: ${CREATE.replace(' --cluster-yes', '')}`),
    problems: ['error cluster-create-prompt init'],
    fix: CREATE,
  },
  'a creation at 127.0.0.1': {
    files: cluster(`command: ${CREATE.replace('b:', '127.0.0.1:')}`),
    problems: ['error cluster-create-nodes init'],
    fix: CREATE,
  },
  'a creation by names before Redis 7': {
    files: cluster(['image: redis:6.2', `command: ${CREATE}`]),
    problems: Array(3).fill('error cluster-create-nodes init'),
    fix: /create (10\.[\d.]+:6379 ){3}/,
  },
  'too few nodes for the replicas': {
    files: cluster(`command: ${CREATE} --cluster-replicas 1`),
    problems: ['error cluster-create-nodes init'],
    fix: '--cluster-replicas 0',
  },
  'a creation without the password': {
    files: cluster(`command: ${CREATE}`, () => [
      `${NODE} --requirepass s3cret-word --masterauth s3cret-word`,
    ]),
    problems: ['error cluster-create-login init'],
    fix: 'REDISCLI_AUTH: s3cret-word',
  },
  'a creation that does not wait': {
    files: cluster(`command: ${CREATE}`).replace('    depends_on: [a, b, c]\n', ''),
    problems: ['warning cluster-create-early init'],
    fix: /depends_on:\s+- a/,
  },
  'a creation that line breaks cut': {
    files: cluster([
      'command: >',
      '  sh -c "sleep 2;',
      '    redis-cli --cluster create',
      '    a:6379 b:6379 c:6379',
      '    --cluster-yes"',
    ]),
    problems: ['error line-break init'],
    fix: `${CREATE}"`,
  },
  'a script that creates the cluster again, and an application that waits for it': {
    files: cluster(`command: sh -c "sleep 2; ${CREATE}"`, saving, waitingApp, SUBNET),
    problems: ['error cluster-create-again init'],
    fix: '--cluster-yes || redis-cli -h a -p 6379 cluster info | grep -q cluster_slots_assigned:16384"',
  },
  'a command that creates the cluster again': {
    files: cluster(`command: ${CREATE}`, saving, waitingApp, SUBNET),
    problems: ['error cluster-create-again init'],
    fix: '--cluster-yes || redis-cli -h a',
  },
  'saved addresses, in folders that have none yet': {
    files: cluster(`command: ${CREATE}`, (name) => [NODE, `volumes: [./${name}:/data]`]),
    problems: ['warning unstable-address a,b,c'],
    fix: 'ipv4_address',
  },
  'saved addresses, on volumes that may have a cluster': {
    files: cluster(
      `command: ${CREATE}`,
      (name) => [NODE, `volumes: [data-${name}:/data]`],
      'volumes: {data-a: {}, data-b: {}, data-c: {}}',
    ),
    problems: ['warning unstable-address a,b,c'],
  },
  'one data folder for all nodes': {
    files: cluster(`command: ${CREATE}`, (_, i) => saving('all', i), SUBNET),
    problems: ['a', 'b', 'c'].map((name) => `error shared-data ${name}`),
  },
  'a creation after “&&”, without a shell': {
    files: cluster(`command: sleep 5 && ${CREATE}`),
    problems: ['error missing-shell init'],
    fix: /- sh\s+- "?-c"?\s+- "sleep 5 && redis-cli/,
  },
  'a creation with another password': {
    files: cluster(`command: ${CREATE} -a other-word`, () => [
      `${NODE} --requirepass s3cret-word --masterauth s3cret-word`,
    ]),
    problems: ['error cluster-create-login init'],
  },
  'three of Bitnami’s nodes, which want a replica each by default': {
    files: cluster('', (name) => [
      'image: bitnamilegacy/redis-cluster:7.2',
      `environment: [ALLOW_EMPTY_PASSWORD=yes, REDIS_NODES=a b c, REDIS_CLUSTER_CREATOR=${name === 'c'}]`,
    ]),
    problems: ['error cluster-create-nodes c'],
    fix: 'REDIS_CLUSTER_REPLICAS=0',
  },
  'two servers with one port on the network of the host': {
    files: pair(['network_mode: host', server('--replicaof db.example.com 6379')], 'network_mode: host'),
    problems: ['error address-conflict replica'],
  },
  'one published port for two servers': {
    files: pair(['ports: ["6379:6379"]', server('--replicaof master 6379')], 'ports: ["6379:6379"]'),
    problems: ['error address-conflict replica'],
  },
  'a mounted data folder for Bitnami’s user': {
    files: pair(server('--replicaof master 6379'), [
      'image: bitnamilegacy/redis:7.4',
      'environment: [ALLOW_EMPTY_PASSWORD=yes]',
      'volumes: [./data:/bitnami/redis/data]',
    ]),
    problems: ['warning file-permissions master'],
  },
  'a sentinel’s folder that the image’s user may not write': {
    files: watched(MONITOR, { s2: ['volumes: [.:/conf]', server('/conf/s.conf --sentinel')] }),
    problems: ['warning file-permissions s2'],
    fix: 'cp /conf/s.conf /tmp/sentinel.conf',
  },
  'one folder for two sentinels': {
    files: watched(MONITOR, {
      s1: ['volumes: [.:/conf]', 'command: redis-sentinel /conf/s.conf'],
      s2: ['volumes: [.:/conf]', 'command: redis-sentinel /conf/s.conf'],
    }),
    problems: ['warning shared-data s1,s2'],
    fix: 'cp /conf/s.conf /tmp/sentinel.conf',
  },
  'a single cluster node without slots': {
    files: compose({ node: NODE }),
    problems: ['warning cluster-not-created node'],
    fix: 'redis-cli -h node -p 6379 cluster addslots $$(seq 0 16383)',
  },
  'a script that is not executable': {
    files: {
      'compose.yaml': pair(['volumes: [./plain.sh:/go.sh]', 'command: [/go.sh]']),
      'plain.sh': '#!/bin/bash\nexec redis-server --replicaof master 6379\n',
    },
    problems: ['warning file-permissions replica'],
    fix: '[bash, /go.sh]',
  },
  'a network that is not defined': {
    files: pair([server('--replicaof master 6379'), 'networks: [back]'], 'networks: [back]'),
    problems: ['warning undefined-reference master,replica'],
  },
  'cluster nodes that announce 127.0.0.1': {
    files: cluster(`command: ${CREATE}`, () => [`${NODE} --cluster-announce-ip 127.0.0.1`]),
    problems: ['a', 'b', 'c'].map((name) => `error announce-address ${name}`),
    fix: /yes\n {2}b:/,
  },
  'a configuration that Notepad has saved': {
    files: {
      'compose.yaml': pair(['volumes: [./r.conf:/r.conf]', server('/r.conf')]),
      'r.conf': '\uFEFF# copy\r\nreplicaof master 6379\r\n',
    },
    problems: ['error invalid-setting replica'],
    fix: '\n# copy\r\n',
  },
  'cluster nodes that announce this machine, without their bus': {
    files: cluster(`command: ${CREATE}`, (_, i) => [
      `${NODE} --cluster-announce-ip 192.168.1.5 --cluster-announce-port 700${i}`,
      `ports: ["700${i}:6379"]`,
    ]),
    problems: ['warning announce-address a,b,c'],
  },
  'cluster nodes that all announce one address of their own subnet, for clients on the host': {
    files: {
      'compose.yaml': compose(
        Object.fromEntries(
          ['a', 'b', 'c'].map((name, i) => [
            name,
            [
              `${NODE} --port 700${i} --cluster-announce-ip 10.5.0.99`,
              `ports: ["700${i}:700${i}", "1700${i}:1700${i}"]`,
            ],
          ]),
        ),
        SUBNET,
      ),
    },
    problems: ['warning cluster-not-created a', 'warning announce-address a,b,c'],
    fix: /(?:--cluster-announce-ip 10\.5\.0\.99.*){3}--cluster create/s,
    left: ['warning announce-address a,b,c'],
  },
  'a replica without the password of its master': {
    files: watched(`${MONITOR}\nsentinel auth-pass main s3cret-word`, {
      master: [MASTER_AT, server('--requirepass s3cret-word')],
      replica: server('--replicaof 10.5.0.10 6379 --masterauth s3cret-word'),
    }),
    problems: ['warning different-passwords replica'],
  },
  'a mounted folder for the log': {
    files: pair([server('--replicaof master 6379 --logfile /logs/r.log'), 'volumes: [./logs:/logs]']),
    problems: ['warning file-permissions replica'],
  },
  'a sentinel that announces another one, where a failover is still possible': {
    files: watched(`${MONITOR}\nsentinel resolve-hostnames yes`, {
      s1: [SENTINEL[0] ?? '', SENTINEL[1]?.replace(/"$/, ' --sentinel announce-ip s2"') ?? ''],
    }),
    problems: ['warning announce-address s1'],
    fix: /s.conf"\n {2}s2:/,
  },
  'the only replica announces a port on which it does not listen': {
    files: watched(MONITOR, { replica: server('--replicaof 10.5.0.10 6379 --replica-announce-port 6380') }),
    problems: ['error announce-address replica'],
    fix: /10.5.0.10 6379\n/,
  },
  'the only replica announces the address of its master': {
    files: watched(MONITOR, {
      replica: server('--replicaof 10.5.0.10 6379 --replica-announce-ip 10.5.0.10'),
    }),
    problems: ['error announce-address replica'],
    fix: /10.5.0.10 6379\n/,
  },
  'settings in capitals': {
    files: watched('SENTINEL MONITOR main 127.0.0.1 6379 2'),
    problems: ['error master-address s1,s2'],
    fix: 'SENTINEL MONITOR main 10.5.0.10 6379 2',
  },
  'a file that a sentinel copies to its new volume': {
    files: {
      'compose.yaml': compose(
        {
          master: MASTER_AT,
          s: [
            'volumes: [./s.conf:/s.conf:ro, state:/data]',
            'command: sh -c "[ -f /data/s.conf ] || cp /s.conf /data/s.conf; exec redis-sentinel /data/s.conf"',
          ],
        },
        SUBNET,
        'volumes: {state: {}}',
      ),
      's.conf': 'sentinel monitor main localhost 6379 1\n',
    },
    problems: ['error master-address s'],
    fix: 'main 10.5.0.10 6379 1',
  },
  'an old sentinel that does not wait for its master’s name': {
    files: {
      'compose.yaml': compose({
        master: '',
        s: ['image: redis:6.0', 'volumes: [.:/data]', 'command: redis-sentinel s.conf'],
      }),
      's.conf': 'sentinel monitor main master 6379 1\n',
    },
    problems: ['warning hostname-lookup s'],
    fix: /main 10\./,
  },
  'a creation by names, of nodes that announce other bus ports': {
    files: cluster(`command: ${CREATE}`, (_, i) => [
      `${NODE} --cluster-announce-ip 172.17.0.1 --cluster-announce-port 700${i} --cluster-announce-bus-port 1700${i}`,
      `ports: ["700${i}:6379", "1700${i}:16379"]`,
    ]),
    problems: ['error cluster-create-nodes init'],
    fix: 'create 172.17.0.1:7000 b:6379',
  },
  'a cluster on Redis 8.12': {
    files: cluster(`command: ${CREATE}`, () => ['image: redis:8.12', NODE]),
    problems: ['a', 'b', 'c'].map((name) => `error cluster-bus-protection ${name}`),
    fix: '--cluster-bus-port-protected-mode no',
  },
  'a cluster on Redis 8.12 whose bus is published': {
    files: cluster(`command: ${CREATE}`, () => ['image: redis:8.12', NODE, 'ports: ["16379"]']),
    problems: ['a', 'b', 'c'].map((name) => `error cluster-bus-protection ${name}`),
  },
  'a cluster on the newest Redis': {
    files: cluster(`command: ${CREATE}`, () => ['image: redis:8', NODE]),
    problems: ['a', 'b', 'c'].map((name) => `error cluster-bus-protection ${name}`),
    fix: '--cluster-bus-port-protected-mode no',
  },
  'one port on 127.0.0.1 and on all addresses': {
    files: pair(
      [server('--replicaof master 6379'), 'ports: ["6379:6379"]'],
      'ports: ["127.0.0.1:6379:6379"]',
    ),
    problems: ['error address-conflict replica'],
  },
  'a single sentinel with “scale”': {
    files: watched(MONITOR, { s1: [...SENTINEL, 'scale: 1'], s2: 'image: node' }),
    problems: ['warning sentinel-quorum s1'],
    fix: 'scale: 3',
  },
  'a closed master beside a replica whose port is a variable': {
    files: pair([server('--replicaof master 6379'), 'ports: ["$P:6379"]'], server('--bind 127.0.0.1')),
    problems: ['error bind master', 'warning missing-value replica'],
    fix: '--bind 0.0.0.0',
    left: ['warning missing-value replica'],
  },
  'a master’s name that extra_hosts hides': {
    files: pair([server('--replicaof master 6379'), 'extra_hosts: ["master:host-gateway"]']),
    problems: ['warning master-address replica'],
  },
  'a node that the creation names twice': {
    files: cluster(`command: ${CREATE.replace('c:6379', 'c:6379 c:6379')}`),
    problems: ['warning cluster-create-nodes init'],
  },
  'sed -i on a mounted file': {
    files: watched(MONITOR, {
      s3: ['volumes: [./s.conf:/s.conf]', 'command: sh -c "sed -i s/a/b/ /s.conf && redis-sentinel /s.conf"'],
    }),
    problems: ['warning file-permissions s3'],
  },
  'an address outside the only subnet': {
    files: pair(server('--replicaof master 6379'), MASTER_AT.replace('10.5', '10.6'), SUBNET),
    problems: ['error address-conflict master'],
  },
  'the host’s alias, for a port on 127.0.0.1': {
    files: pair(server('--replicaof host.docker.internal 7000'), 'ports: ["127.0.0.1:7000:6379"]'),
    problems: ['warning host-alias replica'],
  },
  'a data folder of Redis 8 that has another file': {
    files: {
      'compose.yaml': pair(server('--replicaof master 6379'), ['image: redis:8.0', 'volumes: [./m:/data]']),
      'm/.gitkeep': '',
    },
    problems: ['warning file-permissions master'],
  },
  'redis-server, which stays root on Valkey’s image': {
    files: pair(server('--replicaof master 6379'), [
      'image: valkey/valkey:8.1',
      server('--dir /m'),
      'volumes: [./m:/m]',
    ]),
    problems: [],
  },
  'a sentinel that has no replica to promote': {
    files: {
      'compose.yaml': compose({ master: '', s: SENTINEL }),
      's.conf': 'sentinel resolve-hostnames yes\nsentinel monitor main master 6379 2\n',
    },
    problems: [],
  },
  'a here-document in a folded block': {
    files: watched(MONITOR, {
      s2: [
        'command: >',
        "  sh -c 'cat >/tmp/s.conf <<END",
        `  ${MONITOR}`,
        '  END',
        "  redis-sentinel /tmp/s.conf'",
      ],
    }),
    problems: ['error line-break s2'],
    fix: 'command: |',
  },
  'a quorum from a Dockerfile’s variable': {
    files: {
      ...watched(MONITOR, { s2: 'build: .' }),
      Dockerfile: 'FROM redis:7.4\nENV QUORUM=3\nCOPY go.sh /\nCMD ["sh", "/go.sh"]\n',
      'go.sh':
        'echo "sentinel monitor main 10.5.0.10 6379 $QUORUM" >/tmp/s.conf\nexec redis-sentinel /tmp/s.conf\n',
    },
    problems: ['error sentinel-quorum s2'],
    fix: /QUORUM: "2".*\$QUORUM/s,
  },
  'a cluster on a tag that may mean Redis 8.12': {
    files: cluster(`command: ${CREATE}`, () => ['image: redis:bookworm', NODE]),
    problems: ['warning cluster-bus-protection a,b,c'],
  },
};

test.each(Object.entries(ROWS))('%s', (_, { files, problems, fix, left = [] }) => {
  expect(found(files)).toEqual(problems);
  const after = fixed(files);
  if (fix === undefined) {
    expect(linterOf(files).result.problems.filter(({ mayBeFixed }) => mayBeFixed)).toEqual([]);
    expect(after).toEqual(typeof files === 'string' ? { 'compose.yaml': files } : files);
    return;
  }
  expect(Object.values(after).join('')).toMatch(fix);
  expect(found(after)).toEqual(left);
});
