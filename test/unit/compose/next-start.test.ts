// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import type { NextStartPrediction } from '../../../src/core/model/observed/next-start';
import { render, type Text, text } from '../../../src/core/model/text';
import { config, container } from '../../fixtures/offline/broken';
import {
  compose,
  type Files,
  nextStart,
  type Options,
  patched,
  problemsOf,
  type Running,
  service,
} from './project';

const said = (texts: readonly Text[] = []) => texts.map((one) => render(one));

const composeAfter = (next: NextStartPrediction) =>
  parse(patched(next)['compose.yaml'] ?? '', { merge: true });

const data = (name: string, ...lines: string[]) => service(name, `volumes: [./${name}:/data]`, ...lines);

const FOLLOWS = 'command: redis-server --replicaof master 6379';

const yaml = (...services: string[]) => ['services:', ...services, ''].join('\n');

const sentinel = (name: string) =>
  service(
    name,
    'volumes: [./s.conf:/s.conf:ro]',
    `command: sh -c 'cp /s.conf /tmp/s.conf && redis-sentinel /tmp/s.conf'`,
  );

const MONITOR = 'sentinel resolve-hostnames yes\nsentinel monitor main master 6379 2\n';

const watched = {
  'compose.yaml': yaml(data('master'), data('r1', FOLLOWS), data('r2', FOLLOWS), sentinel('s')),
  's.conf': MONITOR,
};

const AS_STARTED = { master: 'master', r1: 'replica', r2: 'replica', s: 'sentinel' } as const;

describe('roles', () => {
  test('a working project gets an outlook, and no patch', () => {
    const next = nextStart(watched, AS_STARTED);
    expect(said(next.outlook)).toEqual([
      'master would start as master.',
      's would monitor master.',
      'master, r1, r2 would load the saved data.',
      'master, r1, r2, s may get other IP addresses.',
    ]);
    expect(next).toMatchObject({ problems: [], notChecked: [], patch: undefined, obstacle: undefined });
  });

  test('an old master that has stopped would overwrite the new one, so all roles change together', () => {
    const next = nextStart(watched, { ...AS_STARTED, master: 'stopped', r1: 'master' });
    expect(next.problems).toMatchObject([{ losesData: true, isPatched: true, filePositions: [{ line: 8 }] }]);
    const { master, r1, r2 } = composeAfter(next).services;
    expect([master, r1, r2].map(({ command }) => command)).toEqual([
      'redis-server --replicaof r1 6379',
      'redis-server',
      'redis-server --replicaof r1 6379',
    ]);
    expect(patched(next)['s.conf']).toBe(MONITOR.replace('master', 'r1'));
    expect(said(next.patch?.nextStartAfterPatch.outlook).slice(0, 2)).toEqual([
      'r1 would start as master.',
      's would monitor r1.',
    ]);
  });

  test('no role changes if one of them cannot', () => {
    const files = {
      'compose.yaml': watched['compose.yaml'].replace('./s.conf', '../s.conf'),
      '../s.conf': MONITOR,
    };
    const next = nextStart(files, { ...AS_STARTED, master: 'stopped', r1: 'master' });
    expect(next.patch).toBeUndefined();
    expect(render(next.obstacle as Text)).toBe('../s.conf is outside the project, or cannot be written');
    expect(said(next.problems[0]?.manualSteps)).toContain(
      'r1: in compose.yaml:8, remove “--replicaof master 6379”',
    );
  });

  test('no role changes if a script decides about one of the nodes', () => {
    const files = { 'compose.yaml': watched['compose.yaml'].replace(/sh -c .*/, '/start.sh') };
    const next = nextStart(files, { ...AS_STARTED, master: 'stopped', r1: 'master' });
    expect(next.patch).toBeUndefined();
    expect(said(next.problems[0]?.manualSteps).join()).toContain(
      'make master a replica of the present master',
    );
  });

  test('an old master that is in sync may be master again', () => {
    expect(nextStart(watched, { ...AS_STARTED, master: 'replica', r1: 'master' }).problems).toEqual([]);
  });

  test('an old master that is in sync, but does not save its data, may not be master again', () => {
    const files = {
      ...watched,
      'compose.yaml': watched['compose.yaml'].replace('./master:/data]', '$&\n    command: --save ""'),
    };
    expect(nextStart(files, { ...AS_STARTED, master: 'replica', r1: 'master' }).problems).toMatchObject([
      { losesData: true, isPatched: true },
    ]);
  });

  test('nothing is lost to an old master if no node keeps data, and the outlook says so', () => {
    const next = nextStart(
      { 'compose.yaml': compose(service('r1', FOLLOWS)) },
      { master: 'stopped', r1: 'master' },
    );
    expect(next.problems).toEqual([]);
    expect(said(next.outlook)).toContain(
      'master, r1 would start empty: no data is saved on a named volume or in a mounted folder.',
    );
  });

  test('a master without a volume would empty a replica that has one', () => {
    const next = nextStart(
      { 'compose.yaml': compose(data('r1', FOLLOWS)) },
      { master: 'master', r1: 'replica' },
    );
    expect(next.problems).toMatchObject([{ losesData: true, isPatched: false }]);
    expect(said(next.problems[0]?.manualSteps).join()).toContain('volume at /data');
  });

  test.each([
    ['address', 'command: redis-server --replicaof localhost 6379', 'image: redis:8.0'],
    ['password', FOLLOWS, 'command: --requirepass x'],
  ])('a replica with data of its own is not connected by a patch of its %s', (_, replica, master) => {
    const files = { 'compose.yaml': yaml(data('master', master), data('r1', replica)) };
    expect(nextStart(files, { master: 'master', r1: 'unlinked' }).patch).toBeUndefined();
    expect(nextStart(files, { master: 'master', r1: { role: 'unlinked', keys: 0 } }).patch).toBeDefined();
  });

  test('a replica that was made a second master would lose what was written to it', () => {
    const files = { 'compose.yaml': yaml(data('master'), data('r1', FOLLOWS)) };
    const next = nextStart(files, { master: 'master', r1: 'detached' });
    expect(problemsOf(next)).toEqual(['r1 would replicate master again, and lose the data that only it has']);
    expect(next).toMatchObject({
      problems: [{ losesData: true, filePositions: [{ line: 8 }] }],
      patch: undefined,
    });
    expect(nextStart(files, { master: 'master', r1: { role: 'detached', keys: 0 } }).problems).toEqual([]);
  });

  test('appendonly that is only in the files would hide the snapshot', () => {
    const files = { 'compose.yaml': yaml(data('master', 'command: --appendonly yes'), data('r1', FOLLOWS)) };
    const next = nextStart(files, { master: 'master', r1: 'replica' });
    expect(problemsOf(next)).toEqual([
      'master would start empty: with “appendonly yes” it ignores the RDB file, and there is no AOF yet',
    ]);
    expect(next.problems).toMatchObject([{ losesData: true, filePositions: [{ line: 5 }] }]);
    expect(said(next.problems[0]?.manualSteps).join()).toContain('CONFIG SET appendonly yes');
    expect(said(next.outlook).join()).not.toContain('named volume');
    expect(
      nextStart(files, { master: { role: 'master', appendOnly: true }, r1: 'replica' }).problems,
    ).toEqual([]);
  });

  test('a master keeps the login that it needs after a failover, also without sentinels', () => {
    const files = {
      'compose.yaml': yaml(
        data('master', 'command: --requirepass x'),
        data('r1', `${FOLLOWS} --requirepass x --masterauth x`),
      ),
    };
    const evidence = {
      config: { ...config, masterLogin: { user: undefined, passwordFingerprint: 'print of x' } },
    };
    const next = nextStart(files, { master: { role: 'master', evidence }, r1: 'replica' });
    expect(composeAfter(next).services.master.command).toBe('--requirepass x --masterauth x');
    expect(nextStart(files, { master: 'master', r1: 'replica' }).problems).toEqual([]);
  });

  test('a promoted replica of a scaled service cannot be told from the others', () => {
    const files = { 'compose.yaml': yaml(data('master'), data('r', FOLLOWS)) };
    const next = nextStart(files, { master: 'stopped', 'r#1': 'master', 'r#2': 'replica' });
    expect(next.patch).toBeUndefined();
    expect(next.problems).toMatchObject([{ losesData: true }]);
  });

  test('Bitnami’s roles are not swapped if the new master waits for the health of the old one', () => {
    const node = (name: string, variables: string, ...lines: string[]) =>
      service(
        name,
        'image: bitnami/redis',
        `volumes: [./${name}:/bitnami]`,
        `environment: [${variables}]`,
        ...lines,
      );
    const files = {
      'compose.yaml': yaml(
        node('master', 'REDIS_REPLICATION_MODE=master'),
        node(
          'r1',
          'REDIS_REPLICATION_MODE=slave, REDIS_MASTER_HOST=master',
          'depends_on: {master: {condition: service_healthy}}',
        ),
      ),
    };
    const next = nextStart(files, { master: 'stopped', r1: { role: 'master', appendOnly: true } });
    expect(next.patch).toBeUndefined();
    expect(said(next.problems[0]?.manualSteps).at(-1)).toBe(
      'This is not patched, because then master and r1 would wait for each other, unless the “depends_on” between them is reversed.',
    );
  });

  test('a role of Bitnami’s image changes with its mode and its passwords', () => {
    const node = (name: string, ...variables: string[]) =>
      service(
        name,
        'image: bitnami/redis',
        `volumes: [./${name}:/bitnami]`,
        `environment: [REDIS_PASSWORD=$PW, ${variables.join(', ')}]`,
      );
    const files = {
      'compose.yaml': yaml(
        node('master', 'REDIS_REPLICATION_MODE=master'),
        node('r1', 'REDIS_REPLICATION_MODE=slave', 'REDIS_MASTER_HOST=master', 'REDIS_MASTER_PASSWORD=$PW'),
      ),
      '.env': 'PW=x',
    };
    const { master, r1 } = composeAfter(
      nextStart(files, { master: 'stopped', r1: { role: 'master', appendOnly: true } }),
    ).services;
    expect(master.environment.slice(1)).toEqual([
      'REDIS_REPLICATION_MODE=slave',
      'REDIS_MASTER_HOST=r1',
      'REDIS_MASTER_PASSWORD=$PW',
    ]);
    expect(r1.environment.slice(1)).toEqual(['REDIS_REPLICATION_MODE=master', 'REDIS_MASTER_PASSWORD=$PW']);
  });
});

describe('addresses', () => {
  test('names that block are replaced by one fixed address, in a subnet that Docker gives to no other project', () => {
    const next = nextStart(watched, AS_STARTED, { doLookupsBlock: true });
    const { services, networks } = composeAfter(next);
    expect(services.master.networks).toEqual({ default: { ipv4_address: '10.189.114.199' } });
    expect(networks).toEqual({ default: { ipam: { config: [{ subnet: '10.189.114.0/24' }] } } });
    expect([services.r1.command, services.r1.networks]).toEqual([
      'redis-server --replicaof 10.189.114.199 6379',
      undefined,
    ]);
    expect(patched(next)['s.conf']).toContain('monitor main 10.189.114.199 6379 2');
  });

  test('a master that gets a fixed address for one link has its name replaced in all', () => {
    const files = {
      ...watched,
      'compose.yaml': watched['compose.yaml'].replace('of master', 'of 127.0.0.1'),
    };
    const next = nextStart(files, AS_STARTED, { doLookupsBlock: 'unknown' });
    expect(patched(next)['s.conf']).toContain('monitor main 10.189.114.199 6379 2');
    expect(patched(next)['compose.yaml']).not.toContain('replicaof master');
  });

  test('names whose lookup could not be tried are not said to allow a failover', () => {
    expect(said(nextStart(watched, AS_STARTED, { doLookupsBlock: 'unknown' }).notChecked)).toEqual([
      'whether looking up “master” would block a failover once that service has stopped',
    ]);
  });

  test('the subnet stays if another program has an address in it', () => {
    const web = service('web', 'image: web', 'environment: [DB=10.0.0.1]');
    const files = { ...watched, 'compose.yaml': `${watched['compose.yaml']}${web}\n` };
    const next = nextStart(files, AS_STARTED, { doLookupsBlock: true });
    expect(next.patch).toBeUndefined();
    expect(next.problems).toHaveLength(1);
  });

  test('an address that Docker has assigned is replaced by a name', () => {
    const files = { 'compose.yaml': compose(service('r1', 'command: --replicaof 10.0.0.2 6379')) };
    expect(composeAfter(nextStart(files, { master: 'master', r1: 'replica' })).services.r1.command).toBe(
      '--replicaof master 6379',
    );
  });

  test('on the network of the host, there are no names', () => {
    const node = (name: string, command: string) =>
      service(name, 'network_mode: host', `command: ${command}`);
    const files = {
      'compose.yaml': yaml(node('master', 'redis-server'), node('r1', '--port 6380 --replicaof master 6379')),
    };
    expect(composeAfter(nextStart(files, { master: 'master', r1: 'replica' })).services.r1.command).toBe(
      '--port 6380 --replicaof 127.0.0.1 6379',
    );
  });

  test.each(['192.168.1.5', 'host.docker.internal', '10.0.0.1'])(
    'a published port at %s is right',
    (host) => {
      const files = {
        'compose.yaml': compose(
          '    ports: ["7000:6379"]',
          service('r1', `command: --replicaof ${host} 7000`),
        ),
      };
      expect(nextStart(files, { master: 'master', r1: 'replica' }).problems).toEqual([]);
    },
  );

  test('on Linux, host.docker.internal leads nowhere unless the service defines it', () => {
    const withLines = (...lines: string[]) => {
      const replica = service('r1', 'command: --replicaof host.docker.internal 7000', ...lines);
      const files = { 'compose.yaml': compose('    ports: ["7000:6379"]', replica) };
      return nextStart(files, { master: 'master', r1: 'replica' }, { hasHostAlias: false });
    };
    expect(composeAfter(withLines()).services.r1.command).toBe('--replicaof master 6379');
    expect(withLines('extra_hosts: ["host.docker.internal:host-gateway"]').problems).toEqual([]);
  });

  test('a service joins the network of its master without leaving its own network', () => {
    const files = {
      'compose.yaml': `${compose('    networks: [back]', service('r1', FOLLOWS))}networks:\n  back:\n`,
    };
    expect(composeAfter(nextStart(files, { master: 'master', r1: 'replica' })).services.r1.networks).toEqual([
      'default',
      'back',
    ]);
  });

  test('the addresses that a sentinel has saved are fixed as they are, and kept from other services', () => {
    const lines = ['networks:', '  - back # internal'];
    const files = {
      'compose.yaml': `${yaml(data('master', ...lines), data('r1', FOLLOWS, ...lines), service('s', 'volumes: [./s:/conf]', 'command: redis-sentinel /conf/s.conf', ...lines), service('web', 'image: web', ...lines))}networks:\n  back:\n    ipam: {config: [{subnet: 10.0.0.0/24}]}\n`,
      's/s.conf': 'sentinel monitor main 10.0.0.2 6379 2\nsentinel known-replica main 10.0.0.3 6379\n',
    };
    const next = nextStart(
      files,
      { master: 'master', r1: 'replica', s: 'sentinel' },
      { modified: ['s/s.conf'] },
    );
    expect(Object.keys(patched(next))).toEqual(['compose.yaml']);
    expect(patched(next)['compose.yaml']).toContain(
      '    networks:\n      back: # internal\n        ipv4_address: 10.0.0.3\n',
    );
    expect(composeAfter(next).networks.back.ipam.config).toEqual([
      { subnet: '10.0.0.0/24', gateway: '10.0.0.1', ip_range: '10.0.0.224/27' },
    ]);
    expect(next.patch?.nextStartAfterPatch.problems).toEqual([]);
  });

  test('a service that others merge does not pass its address on', () => {
    const files = {
      'compose.yaml': watched['compose.yaml']
        .replace('  master:', '  master: &node')
        .replace(/(r[12]:\n {4})image: redis:8.0/g, '$1<<: *node'),
      's.conf': MONITOR,
    };
    const { master, r1 } = composeAfter(nextStart(files, AS_STARTED, { doLookupsBlock: true })).services;
    expect([master.networks, r1.networks]).toEqual([
      { default: { ipv4_address: '10.189.114.199' } },
      ['default'],
    ]);
  });
});

describe('sentinel files', () => {
  const alone = (conf: string, command = 'redis-sentinel /s.conf'): Files => ({
    'compose.yaml': compose(
      service('r1', FOLLOWS),
      ...['s1', 's2'].map((name) => service(name, 'volumes: [./s.conf:/s.conf]', `command: ${command}`)),
    ),
    's.conf': conf,
  });
  const NODES = { master: 'master', r1: 'replica', s1: 'sentinel', s2: 'sentinel' } as const;
  const COPYING = 'test -f /tmp/sentinel.conf || cp /s.conf /tmp/sentinel.conf;';

  test.each([
    ['redis-sentinel /s.conf', ['sh', '-c', `${COPYING} exec redis-sentinel /tmp/sentinel.conf`]],
    [
      '[redis-server, /s.conf, --sentinel]',
      ['sh', '-c', `${COPYING} exec redis-server /tmp/sentinel.conf --sentinel`],
    ],
    [
      'sh -c "sleep 5 && exec redis-sentinel /s.conf"',
      `sh -c "sleep 5 && { ${COPYING} } && exec redis-sentinel /tmp/sentinel.conf"`,
    ],
  ])('one that is mounted alone is copied at the start of %s', (command, expected) => {
    const next = nextStart(alone(MONITOR, command), NODES);
    expect(Object.keys(patched(next))).toEqual(['compose.yaml']);
    expect(composeAfter(next).services.s2.command).toEqual(expected);
  });

  test('protected mode, in which a sentinel refuses the others, is turned off', () => {
    const next = nextStart(alone(`protected-mode yes\n${MONITOR}`), NODES);
    expect(patched(next)['s.conf']).toBe(`protected-mode no\n${MONITOR}`);
  });

  test('what its author’s sentinel has saved is removed', () => {
    const saved =
      'sentinel myid abc\nsentinel known-replica main 172.9.0.4 6379\nsentinel known-sentinel main 172.9.0.5 26379 def\n';
    const next = nextStart(alone(`${MONITOR.replace('master', '172.9.0.3')}${saved}# end\n`), NODES);
    expect(patched(next)['s.conf']).toBe(`${MONITOR}# end\n`);
  });

  test('a setting for a master that is not monitored gets the right name', () => {
    const next = nextStart(alone(`${MONITOR}sentinel parallel-syncs mymaster 1\n`), NODES);
    expect(patched(next)['s.conf']).toBe(`${MONITOR}sentinel parallel-syncs main 1\n`);
  });

  test('the host and the quorum of one line both change', () => {
    const lower: Running = { role: 'sentinel', quorum: 1 };
    const next = nextStart(alone(MONITOR.replace('master', '127.0.0.1')), { ...NODES, s1: lower, s2: lower });
    expect(patched(next)['s.conf']).toBe(MONITOR.replace('6379 2', '6379 1'));
  });
});

describe('a cluster', () => {
  const NAMES = ['a', 'b', 'c'];
  const NODES = { a: 'cluster', b: 'cluster', c: 'cluster' } as const;
  const nodes = (make: typeof service, options = '') =>
    NAMES.map((name) => make(name, `command: --cluster-enabled yes${options}`));

  test('on volumes, in a subnet that Docker chose, is told how to move to its own, and is not patched', () => {
    const next = nextStart({ 'compose.yaml': yaml(...nodes(data)) }, NODES);
    expect(next.patch).toBeUndefined();
    expect(said(next.problems[0]?.manualSteps).join('\n')).toMatch(
      /subnet: ?10.189.114.0\/24.*ipv4_address: 10.189.114.199.*so that they learn their new addresses/s,
    );
  });

  test('whose nodes are in a profile gets its creation in that profile', () => {
    const inProfile = (name: string, ...lines: string[]) => service(name, 'profiles: [db]', ...lines);
    const { services } = composeAfter(nextStart({ 'compose.yaml': yaml(...nodes(inProfile)) }, NODES));
    expect(services['create-cluster'].profiles).toEqual(['db']);
  });

  test('on volumes keeps the addresses that it has in the owner’s subnet', () => {
    const subnet = 'networks: {default: {ipam: {config: [{subnet: 10.0.0.0/24}]}}}\n';
    const { services } = composeAfter(nextStart({ 'compose.yaml': yaml(...nodes(data)) + subnet }, NODES));
    expect(NAMES.map((name) => services[name].networks.default.ipv4_address)).toEqual([
      '10.0.0.2',
      '10.0.0.3',
      '10.0.0.4',
    ]);
  });

  test('with several passwords keeps that of each replica’s own master', () => {
    const files = {
      'compose.yaml': yaml(
        data('a', 'command: --cluster-enabled yes'),
        data('b', 'command: --cluster-enabled yes --masterauth only-c'),
        data('c', 'command: --cluster-enabled yes --requirepass only-c'),
        data('d', 'command: --cluster-enabled yes'),
      ),
    };
    const next = nextStart(files, { a: 'cluster', b: 'replica', c: 'master', d: 'cluster' });
    expect(said(next.problems.map(({ what }) => what)).join()).not.toContain('log in');
  });

  test('whose settings are unknown is not said to be created anew', () => {
    const init = service('init', 'command: redis-cli --cluster create a:6379 b:6379 c:6379 --cluster-yes');
    const files = {
      'compose.yaml': yaml(...NAMES.map((name) => data(name, 'command: /etc/in-image.conf')), init),
    };
    const next = nextStart(files, { ...NODES, init: 'exited' });
    expect([next.outlook, next.problems]).toEqual([[], []]);
  });

  test('with placeholders for its addresses is not said to be created', () => {
    const init = service(
      'init',
      'command: redis-cli --cluster create ${IP}:6379 ${IP}:6379 ${IP}:6379 --cluster-yes',
    );
    const fresh = { role: 'cluster', slotsAssigned: 0 } as const;
    const files = { 'compose.yaml': yaml(...nodes(service, ' --cluster-announce-ip YOUR_IP'), init) };
    const next = nextStart(files, { a: fresh, b: fresh, c: fresh, init: 'exited' });
    expect(next.problems.map(({ what, isPatched }) => [render(what), isPatched])).toEqual([
      ['a, b, c would announce “YOUR_IP”, where the other nodes would not find them', true],
      ['init would be given addresses without a host', false],
    ]);
    expect(said(next.patch?.nextStartAfterPatch.outlook).join()).not.toContain('would create');
  });

  test('whose creation failed for no known reason may fail again', () => {
    const init = service('init', 'command: redis-cli --cluster create a:6379 b:6379 c:6379 --cluster-yes');
    const { nextStartAfterPatch: result } =
      nextStart({ 'compose.yaml': yaml(...nodes(service), init) }, { ...NODES, init: 'exited' }).patch ?? {};
    expect(said(result?.notChecked)).toEqual(['whether init would succeed (it failed the last time)']);
    expect(said(result?.outlook).join()).not.toContain('would create');
  });

  test('without volumes gets a service that creates it', () => {
    const files = {
      'compose.yaml': yaml(...nodes(service, ' --requirepass $PW --masterauth $PW')),
      '.env': 'PW=s3cret',
    };
    const next = nextStart(files, NODES);
    expect(composeAfter(next).services['create-cluster']).toEqual({
      ...{
        image: 'redis:8.0',
        depends_on: NAMES,
        restart: 'on-failure:10',
        environment: { REDISCLI_AUTH: '$PW' },
      },
      entrypoint: [
        'sh',
        '-c',
        'redis-cli -h a -p 6379 cluster info | grep -q cluster_slots_assigned:16384 || redis-cli --cluster create a:6379 b:6379 c:6379 --cluster-replicas 0 --cluster-yes',
      ],
    });
    expect(said(next.patch?.nextStartAfterPatch.outlook)[0]).toBe(
      'create-cluster would create the cluster anew.',
    );
  });

  test('a creation that has failed gets the addresses, the answer and the password that it lacked', () => {
    const init = service(
      'init',
      'depends_on: [a, b, c]',
      'command: redis-cli --cluster create a:6379 b:7001 localhost:6379',
    );
    const next = nextStart(
      { 'compose.yaml': yaml(...nodes(service, ' --requirepass x --masterauth x'), init) },
      { ...NODES, init: 'exited' },
    );
    expect(composeAfter(next).services.init).toMatchObject({
      command: 'redis-cli --cluster create a:6379 b:6379 c:6379 --cluster-yes',
      environment: { REDISCLI_AUTH: 'x' },
    });
  });

  test('a creation by a script is not checked', () => {
    const files = {
      'compose.yaml': yaml(
        ...nodes(service),
        service('init', 'command: sh -c "redis-cli --cluster create $$(cat /nodes)"'),
      ),
    };
    const next = nextStart(files, { ...NODES, init: 'exited' });
    expect([next.problems, said(next.notChecked)]).toEqual([
      [],
      ['whether the cluster would be created (a script decides)'],
    ]);
  });
});

describe('settings', () => {
  const pair = (replica = FOLLOWS) => ({ 'compose.yaml': compose(service('r1', replica)) });

  test('one that a repair has changed in memory is changed in the files', () => {
    const next = nextStart(pair(`${FOLLOWS} --slave-priority 0 --port 6379`), {
      master: 'master',
      r1: 'replica',
    });
    expect(problemsOf(next)).toEqual(['r1 would start with “replica-priority 0” instead of 100']);
    expect(composeAfter(next).services.r1.command).toBe(
      `redis-server --replicaof master 6379 --slave-priority 100 --port 6379`,
    );
  });

  test('the append-only file is turned on only once the server writes it', () => {
    const repair = { kind: 'enablePersistence', nodes: ['t/master'] } as const;
    const findings = [
      { rule: 'no-persistence', nodes: ['t/master'], remedy: { kind: 'action', repair } as const },
    ];
    expect(nextStart(pair(), { master: 'master', r1: 'replica' }, { findings }).patch).toBeUndefined();
    const next = nextStart(pair(), { master: { role: 'master', appendOnly: true }, r1: 'replica' });
    expect(composeAfter(next).services.master.command).toBe('redis-server --appendonly yes');
  });

  test('a server that is opened to other containers is closed to other machines', () => {
    const files = {
      'compose.yaml': compose(
        '    ports: ["6379:6379"]',
        '    volumes: [./m.conf:/m.conf]',
        '    command: /m.conf',
        service('r1', FOLLOWS),
      ),
      'm.conf': 'bind 127.0.0.1 -::1\nprotected-mode yes\n',
    };
    const evidence = { config, settings: { bind: '127.0.0.1 -::1', 'protected-mode': 'yes' } };
    const next = nextStart(files, { master: { role: 'master', evidence }, r1: 'replica' });
    expect(patched(next)['m.conf']).toBe('bind 0.0.0.0\nprotected-mode no\n');
    expect(composeAfter(next).services.master.ports).toEqual(['127.0.0.1:6379:6379']);
    expect(next.patch?.nextStartAfterPatch.problems).toEqual([]);
  });

  test.each([
    ['its own name', 'master', ['127.0.0.1:6379:6379']],
    ['the address of the host', '192.168.1.5', undefined],
  ])(
    'a server without a password that announces %s is not opened to other machines',
    (_, announced, ports) => {
      const command = `    command: --protected-mode yes --replica-announce-ip ${announced}`;
      const files = { 'compose.yaml': compose('    ports: ["6379:6379"]', command, service('r1', FOLLOWS)) };
      const next = nextStart(files, { master: 'master', r1: 'replica' });
      expect(next.patch && composeAfter(next).services.master.ports).toEqual(ports);
    },
  );

  test('another user does not hide that the default one has a password', () => {
    const files = {
      'compose.yaml': compose('    command: --requirepass pw --user quota on nopass', service('r1', FOLLOWS)),
    };
    const next = nextStart(files, { master: 'master', r1: 'replica' });
    expect(composeAfter(next).services.r1.command).toContain('--masterauth pw');
  });

  test.each([
    ['a shell', 7, 'sh', '', true],
    ['a shell under an init', 8, 'sh', 'init: true', true],
    ['an init', 7, 'docker-init', 'init: true', false],
    ['no process', 1, undefined, '', false],
  ])(
    'a server whose parent is %s is reported to lose data at a stop only if that is a shell',
    (_, processId, parent, more, loses) => {
      const files = { 'compose.yaml': yaml(data('master', 'command: sh -c "echo hi; redis-server"', more)) };
      const { problems } = nextStart(files, { master: { role: 'master', processId, parent } });
      expect(problems.map(({ losesData }) => losesData)).toEqual(loses ? [true] : []);
    },
  );

  test('a sentinel does not keep its copy in a mounted /tmp', () => {
    const sentinel = service(
      's1',
      'command: redis-sentinel /s.conf',
      'volumes: [./s.conf:/s.conf, ./tmp:/tmp]',
    );
    const files = {
      'compose.yaml': compose(sentinel),
      's.conf': 'sentinel resolve-hostnames yes\nsentinel monitor main master 6379 2\n',
    };
    const next = nextStart(files, { master: 'master', s1: 'sentinel' });
    expect(composeAfter(next).services.s1.command[2]).toMatch(
      /exec redis-sentinel \/var\/tmp\/sentinel.conf$/,
    );
  });

  test('a corrected password is seen to differ, although it is masked', () => {
    const files = {
      'compose.yaml': compose(
        '    command: --requirepass right',
        service('r1', `${FOLLOWS} --masterauth wrong`),
      ),
    };
    expect(nextStart(files, { master: 'master', r1: 'replica' }).patch?.diff).toMatch(
      /^\+.*•••\(changed\)$/m,
    );
  });

  test.each(['0.0.0.0', '* -::*', '127.0.0.1 10.0.0.2'])('bind %s admits other containers', (addresses) => {
    const files = { 'compose.yaml': compose(`    command: --bind ${addresses}`, service('r1', FOLLOWS)) };
    expect(nextStart(files, { master: 'master', r1: 'replica' }).problems).toEqual([]);
  });

  test('the port of a server that a stranger has demoted is closed', () => {
    const files = { 'compose.yaml': compose('    ports:', '      - 6379:6379') };
    expect(nextStart(files, { master: 'master' }).patch).toBeUndefined();
    const next = nextStart(files, { master: 'master' }, { repaired: [{ rule: 'demoted-master' }] });
    expect(composeAfter(next).services.master.ports).toEqual(['127.0.0.1:6379:6379']);
  });

  test('the volume to which a repair has moved the data is mounted', () => {
    const mounts = [{ type: 'volume', source: 'n0-0123456789ab', destination: '/data', writable: true }];
    const next = nextStart(
      { 'compose.yaml': compose() },
      { master: { role: 'master', evidence: { container: { ...container, mounts } } } },
    );
    expect(composeAfter(next)).toMatchObject({
      services: { master: { volumes: ['master-data:/data'] } },
      volumes: { 'master-data': { name: 'n0-0123456789ab', external: true } },
    });
    expect(said(next.patch?.nextStartAfterPatch.outlook)).toContain('master would load the saved data.');
  });

  test('among users, the login that works now is written', () => {
    const files = {
      'compose.yaml': compose(
        '    command: --user default off --user copy on ">s3cret" +psync',
        service('r1', FOLLOWS),
      ),
    };
    const evidence = {
      config: { ...config, masterLogin: { user: 'copy', passwordFingerprint: 'print of s3cret' } },
    };
    const next = nextStart(files, { master: 'master', r1: { role: 'replica', evidence } });
    expect(composeAfter(next).services.r1.command).toBe(
      'redis-server --replicaof master 6379 --masteruser copy --masterauth s3cret',
    );
    expect(next.patch?.diff).not.toContain('s3cret');
  });
});

describe('what is not known is not claimed', () => {
  test('a server that has exited for another reason may exit again', () => {
    const findings = [{ rule: 'exited' as const, nodes: ['t/master'], what: text('master exited') }];
    const next = nextStart({ 'compose.yaml': compose() }, { master: 'stopped' }, { findings });
    expect(said(next.notChecked)).toEqual(['whether the present problem would happen again']);
  });

  test('a server that has exited for a setting that no file shows may exit again', () => {
    const remedy = { kind: 'action', repair: { kind: 'rebuild' } } as const;
    const findings = [
      { rule: 'unmonitored-name' as const, nodes: ['t/master'], what: text('a wrong name'), remedy },
      { rule: 'exited' as const, nodes: ['t/master'], causedBy: 'unmonitored-name/x' },
    ];
    const next = nextStart({ 'compose.yaml': compose() }, { master: 'stopped' }, { findings });
    expect(said(next.notChecked)).toEqual(['whether the present problem would happen again']);
  });

  test('an error may return although another problem of its node is patched', () => {
    const findings = [{ rule: 'protected-mode' as const, nodes: ['t/r1'], what: text('r1 is protected') }];
    const files = { 'compose.yaml': compose(service('r1', 'command: --replicaof localhost 6379')) };
    const { patch } = nextStart(files, { master: 'master', r1: 'replica' }, { findings });
    expect(said(patch?.nextStartAfterPatch.notChecked)).toEqual([
      'whether the present problem would happen again',
    ]);
  });

  test('several errors that may return are told once, and by their nodes if others are explained', () => {
    const exited = { rule: 'exited' as const, nodes: ['t/master'], what: text('master exited') };
    const refusing = { rule: 'protected-mode' as const, nodes: ['t/r1'], what: text('r1 is protected') };
    const remedy = { kind: 'action', repair: { kind: 'rebuild' } } as const;
    const files = { 'compose.yaml': compose(service('r1', FOLLOWS)) };
    const gaps = (findings: Options['findings'] & {}) =>
      said(nextStart(files, { master: 'stopped', r1: 'replica' }, { findings }).notChecked);
    expect(gaps([exited, refusing])).toEqual(['whether the present problems would happen again']);
    expect(gaps([exited, { ...refusing, remedy }])).toEqual([
      'whether the problem with master would happen again',
    ]);
  });

  test('a word that an empty variable has left out is not guessed', () => {
    const files = {
      'compose.yaml': compose(service('r1', 'command: redis-server --replicaof ${HOST} 6379')),
    };
    const next = nextStart(files, { master: 'master', r1: 'replica' });
    expect(said(next.problems.map(({ what }) => what))).toEqual([
      'r1 would exit, because a value is missing after “replicaof”',
    ]);
    expect(next.patch).toBeUndefined();
  });

  const withReplica = (...lines: string[]) => compose(service('r1', ...lines));
  const PAIR = { master: 'master', r1: 'replica' } as const;

  test.each([
    ['sh -c "redis-server --replicaof $$(getent hosts master) 6379"', 'the master of r1 (a script decides)'],
    [
      `sh -c 'if ping x; then redis-server; else redis-server --replicaof a 1; fi'`,
      'the settings of r1 (how the server starts depends on a condition that is known only when the script runs)',
    ],
    [
      `sh -c 'echo "replicaof a 1" > /r.conf; awk -f /fix /r.conf; redis-server /r.conf'`,
      'the settings of r1 (the script uses “awk” in a way that is not followed)',
    ],
    [
      `sh -c 'echo "replicaof a 1" > /r.conf; sed -i "s/a.*/master 6379/" /r.conf; redis-server /r.conf'`,
      'the settings of r1 (a part of the configuration is known only when the script runs)',
    ],
    [
      `sh -c 'read HOST < /host; redis-server --replicaof $$HOST 6379'`,
      'the master of r1 (a script decides)',
    ],
    ['/opt/start.sh', 'the settings of r1 (it runs a script that cannot be read)'],
    [
      'redis-server /etc/r.conf',
      'the settings of r1 (/etc/r.conf is in an image or a volume, or cannot be read)',
    ],
  ])('%s', (command, gap) => {
    const next = nextStart({ 'compose.yaml': withReplica(`command: ${command}`) }, PAIR);
    expect([problemsOf(next), said(next.notChecked)]).toEqual([[], [gap]]);
  });

  test('a copied file that the Dockerfile then edits through a wildcard is reported as not checked', () => {
    const files = {
      'compose.yaml': withReplica('build: .', 'command: redis-server /etc/r.conf'),
      Dockerfile: 'FROM redis\nCOPY r.conf /etc/\nRUN sed -i s/localhost/master/ /etc/*.conf\n',
      'r.conf': 'replicaof localhost 6379\n',
    };
    const next = nextStart(files, PAIR);
    expect([problemsOf(next), said(next.notChecked)]).toEqual([
      [],
      [expect.stringContaining('/etc/r.conf is in an image')],
    ]);
  });

  test('what depends on a variable that the user’s shell had set at the start is reported as not checked', () => {
    const files = { 'compose.yaml': withReplica('command: --replicaof ${HOST:-localhost} 6379') };
    const next = nextStart(files, PAIR, { createdWith: { HOST: 'master' } });
    expect([next.problems, next.patch, said(next.notChecked)]).toEqual([
      [],
      undefined,
      ['what depends on HOST (it had another value when the project was started)'],
    ]);
  });

  test('a command that the user has changed since is described, and left alone', () => {
    const createdFrom = { 'compose.yaml': withReplica('command: --replicaof localhost 6379') };
    const next = nextStart({ 'compose.yaml': withReplica('command: --replicaof mastr 6379') }, PAIR, {
      createdFrom,
    });
    expect([next.patch, next.obstacle && render(next.obstacle)]).toEqual([
      undefined,
      'compose.yaml has been changed since the containers were started',
    ]);
    expect(said(next.problems[0]?.manualSteps)).toEqual([
      'r1: in compose.yaml:6, change “--replicaof mastr 6379” to “--replicaof master 6379”',
    ]);
  });

  test('a mounted file that the user has changed since is left alone', () => {
    const files = {
      'compose.yaml': withReplica('volumes: [./r.conf:/r.conf]', 'command: /r.conf'),
      'r.conf': 'replicaof master 6379\nreplica-priority 10\n',
    };
    expect(nextStart(files, PAIR).patch).toBeDefined();
    expect(nextStart(files, PAIR, { modified: ['r.conf'] }).patch).toBeUndefined();
  });

  test.each([
    ['services:\n  a: [\n', 'line 3'],
    ['a: &a\n  b: *a\n', 'circular'],
  ])('a file that is not YAML gets an error with its name', (content, why) => {
    expect(() => nextStart({ 'compose.yaml': content }, {})).toThrow(
      new RegExp(`/p/compose.yaml is not valid YAML: .*${why}`),
    );
  });
});

test('a patch tells what keeps the keys of each node', () => {
  const mounts = [{ type: 'volume', source: 'a'.repeat(64), destination: '/data', writable: true }];
  const anonymous: Running = { role: 'replica', evidence: { container: { ...container, mounts } } };
  const wrong = 'command: redis-server --replicaof localhost 6379';
  const files = {
    'compose.yaml': yaml(data('master'), service('r1', wrong), service('r2', `${wrong} --save ""`)),
  };
  const { patch } = nextStart(files, { master: 'master', r1: anonymous, r2: anonymous });
  expect(
    patch?.dataRetention?.map(({ service, isMaster, keys, keptBy }) => [service, isMaster, keys, keptBy]),
  ).toEqual([
    ['master', true, 10, 'mount'],
    ['r1', false, 10, 'anonymousVolume'],
    ['r2', false, 10, 'nothing'],
  ]);
});
