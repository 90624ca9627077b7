// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose
// What a patch must leave alone: whatever the running servers contradict, the owner chose, or clients and strangers would notice.
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import type { NextStartPrediction } from '../../../src/core/model/observed/next-start';
import { render, type Text } from '../../../src/core/model/text';
import { config } from '../../fixtures/offline/broken';
import { compose, nextStart, patched, problemsOf, type Running, service } from './project';

const said = (texts: readonly Text[] = []) => texts.map((one) => render(one));

const servicesAfter = (next: NextStartPrediction) => parse(patched(next)['compose.yaml'] ?? '').services;

const FOLLOWS = 'command: redis-server --replicaof master 6379';

const UNCHANGED = { settings: false, role: false };

const loggedIn = (password: string): Running => ({
  role: 'replica',
  evidence: {
    config: { ...config, masterLogin: { user: undefined, passwordFingerprint: `print of ${password}` } },
  },
});

describe('a running server that contradicts our reading', () => {
  const withLogin = { 'compose.yaml': compose(service('r1', `${FOLLOWS} --masterauth x`)) };

  test('by requiring a password leaves the login to it alone', () => {
    const next = nextStart(withLogin, { master: { role: 'master', password: 'x' }, r1: loggedIn('x') });
    expect(next).toMatchObject({ problems: [], patch: undefined });
    expect(said(next.notChecked)).toEqual([
      'the settings of master (the running server has another “requirepass” than its files seem to set)',
    ]);
  });

  test('by another password leaves the login to it alone', () => {
    const files = {
      'compose.yaml': compose('    command: --requirepass y', service('r1', `${FOLLOWS} --masterauth x`)),
    };
    const next = nextStart(files, { master: { role: 'master', password: 'x' }, r1: loggedIn('x') });
    expect(next).toMatchObject({ problems: [], patch: undefined });
  });

  test('is not needed for a working login to stay: with the master’s settings unknown, nothing is patched', () => {
    const silent: Running = { role: 'master', evidence: { config: undefined, authRules: undefined } };
    const next = nextStart(withLogin, { master: silent, r1: loggedIn('x') });
    expect(next).toMatchObject({ problems: [], patch: undefined });
    expect(said(next.notChecked).join()).toContain('whether r1 could log in');
  });

  test('does not keep a login that fails because no password is required', () => {
    const next = nextStart(withLogin, {
      master: 'master',
      r1: { ...loggedIn('x'), role: 'unlinked', keys: 0 },
    });
    expect(servicesAfter(next).r1.command).toBe('redis-server --replicaof master 6379');
  });

  test.each<[string, string, object]>([
    ['replicaof', 'redis-server', {}],
    ['replicaof', 'redis-server --replicaof localhost 6379', {}],
    ['dir', 'redis-server --replicaof 10.0.0.2 6379', { dir: '/elsewhere' }],
  ])('in “%s”, which no command has changed, gets no patch for “%s”', (name, command, settings) => {
    const files = { 'compose.yaml': compose(service('r1', `command: ${command}`)) };
    const running = (changedSinceStart: object) =>
      nextStart(files, {
        master: 'master',
        r1: {
          role: 'replica',
          evidence: { settings, configFile: '', changedSinceStart } as Running['evidence'],
        },
      });
    expect(running(UNCHANGED).patch).toBeUndefined();
    expect(said(running(UNCHANGED).notChecked).join()).toContain(`has another “${name}”`);
    expect(running({ settings: true, role: true }).patch).toBeDefined();
  });

  test('in a minor setting is still checked in the others', () => {
    const files = { 'compose.yaml': compose(service('r1', 'command: --replicaof 10.0.0.2 6379')) };
    const evidence = {
      settings: { 'min-replicas-to-write': '1' },
      configFile: '',
      changedSinceStart: UNCHANGED,
    };
    const next = nextStart(files, { master: 'master', r1: { role: 'replica', evidence } });
    expect(servicesAfter(next).r1.command).toBe('--replicaof master 6379');
    expect(said(next.notChecked).join()).toContain('has another “min-replicas-to-write”');
  });

  test('is believed over a file that it shares with the others', () => {
    const shared = (name: string) =>
      service(name, 'volumes: [./r.conf:/r.conf]', 'command: redis-server /r.conf');
    const files = {
      'compose.yaml': compose(shared('r1'), shared('r2')),
      'r.conf': 'replicaof localhost 6379\n',
    };
    const next = nextStart(files, {
      master: 'master',
      r1: 'replica',
      r2: { role: 'replica', password: 'x' },
    });
    expect(Object.keys(patched(next))).toEqual(['compose.yaml']);
  });
});

describe('a value that was changed on the running server', () => {
  const files = { 'compose.yaml': compose('    command: --min-replicas-to-write 1', service('r1', FOLLOWS)) };
  const master: Running = { role: 'master', evidence: { settings: { 'min-replicas-to-write': '0' } } };

  test('by somebody else is reported, and its line is not removed', () => {
    const next = nextStart(files, { master, r1: 'replica' });
    expect(next).toMatchObject({ problems: [], patch: undefined });
    expect(said(next.notChecked)).toEqual([
      'why master runs with “min-replicas-to-write 0”, unlike its files',
    ]);
  });

  test('is no difference if it only spells “all addresses” otherwise', () => {
    const all = { 'compose.yaml': compose('    command: --bind 0.0.0.0') };
    const next = nextStart(all, { master: { role: 'master', evidence: { settings: { bind: '* -::*' } } } });
    expect(next).toMatchObject({ problems: [], notChecked: [] });
  });

  test('on mere advice does not reach the files of a working project', () => {
    const working = {
      'compose.yaml': compose(
        '    command: --requirepass x',
        service('r1', `${FOLLOWS} --requirepass x --masterauth x`),
      ),
    };
    const advised: Running = {
      ...loggedIn('x'),
      role: 'master',
      appendOnly: true,
      advised: ['masterauth', 'appendonly'],
    };
    expect(nextStart(working, { master: advised, r1: loggedIn('x') })).toMatchObject({
      problems: [],
      notChecked: [],
    });
    expect(
      nextStart(working, { master: { ...advised, advised: [] }, r1: loggedIn('x') }).problems,
    ).toHaveLength(2);
  });

  test('by an earlier repair is patched', () => {
    const next = nextStart(files, {
      master: { ...master, repaired: ['min-replicas-to-write'] },
      r1: 'replica',
    });
    expect(patched(next)['compose.yaml']).not.toContain('min-replicas');
  });
});

const watching = (conf: string, ...services: string[]) => ({
  'compose.yaml': [
    'services:',
    ...services,
    service('s', 'volumes: [./s:/conf]', 'command: redis-sentinel /conf/s.conf'),
    '',
  ].join('\n'),
  's/s.conf': `sentinel resolve-hostnames yes\n${conf}\n`,
});

const WATCHED = { master: 'master', r1: 'replica', s: 'sentinel' } as const;

describe('a timeout that the owner chose', () => {
  const files = watching(
    'sentinel monitor main master 6379 2\nsentinel down-after-milliseconds main 4500',
    service('master'),
    service('r1', FOLLOWS),
  );
  const repair = {
    kind: 'setSentinelTimes',
    sentinels: ['t/s'],
    masterName: 'main',
    downAfterMs: 5000,
    failoverTimeoutMs: 180_000,
  } as const;
  const finding = {
    rule: 'sentinel-timeouts',
    severity: 'info',
    isDeliberateSetting: true,
    nodes: ['t/s'],
    remedy: { kind: 'action', repair },
  } as never;
  const nodes = { ...WATCHED, s: { role: 'sentinel', downAfterMs: 4500 } } as const;

  test('is no problem, although a finding advises another', () => {
    expect(nextStart(files, nodes, { findings: [finding] })).toMatchObject({
      problems: [],
      patch: undefined,
    });
  });

  test('is changed if that finding is named', () => {
    const next = nextStart(files, nodes, { findings: [finding], repaired: [finding] });
    expect(patched(next)['s/s.conf']).toContain('down-after-milliseconds main 5000');
  });

  test('is not overwritten by what somebody has set on the running sentinel', () => {
    const next = nextStart(files, { ...WATCHED, s: { role: 'sentinel', downAfterMs: 100 } });
    expect([next.patch, said(next.notChecked).join()]).toEqual([
      undefined,
      expect.stringContaining('main 100'),
    ]);
  });
});

describe('the machine’s address, which clients outside Docker need', () => {
  const announcing = (name: string, port: number, more = '') =>
    service(
      name,
      `ports: ["${port}:6379"]`,
      `command: redis-server${more} --replica-announce-ip \${LAN} --replica-announce-port ${port}`,
    );
  const project = (address: string) => ({
    'compose.yaml': [
      'services:',
      announcing('master', 7001),
      announcing('r1', 7002, ' --replicaof master 6379'),
      service(
        's',
        `command: sh -c "echo sentinel monitor main \${LAN} 7001 2 >/s.conf; exec redis-sentinel /s.conf"`,
      ),
      '',
    ].join('\n'),
    '.env': `A=1\nLAN=${address}\n`,
  });
  const findings = [
    { rule: 'sentinel-cannot-reach', remedy: { kind: 'action', repair: { kind: 'rebuild' } } },
  ] as const;

  test.each(['172.31.7.9', '127.0.0.1', '10.0.0.99'])(
    'is asked for, with its place, if it is %s',
    (address) => {
      const next = nextStart(project(address), WATCHED, { findings: [...findings] });
      expect(next.patch).toBeUndefined();
      expect(next.problems).toMatchObject([{ filePositions: [{ name: '.env', line: 2 }] }]);
      expect(said(next.problems[0]?.manualSteps)).toEqual([
        expect.stringMatching(/^Set LAN to an address of this machine/),
      ]);
    },
  );

  test('is corrected where it is defined if the machine has moved within its network', () => {
    const next = nextStart(project('192.168.1.77'), WATCHED, { findings: [...findings] });
    expect(patched(next)).toEqual({ '.env': 'A=1\nLAN=192.168.1.5\n' });
  });

  test('stays after a repair has made the running servers announce nothing', () => {
    const settings = { 'replica-announce-ip': '', 'replica-announce-port': '0' };
    const r1: Running = { role: 'replica', repaired: Object.keys(settings), evidence: { settings } };
    expect(nextStart(project('172.31.7.9'), { ...WATCHED, r1 }).patch).toBeUndefined();
  });

  test('stays if only the port beside it is wrong', () => {
    const files = project('192.168.1.5');
    const wrong = { ...files, 'compose.yaml': files['compose.yaml'].replace('port 7002', 'port 7009') };
    expect(patched(nextStart(wrong, WATCHED, { findings: [...findings] }))).toEqual({
      'compose.yaml': files['compose.yaml'],
    });
  });
});

test('a replica with another password than its master is named with its variable, and nothing is changed', () => {
  const node = (name: string, ...variables: string[]) =>
    service(name, 'image: bitnami/redis', 'environment:', ...variables.map((one) => `  - REDIS_${one}`));
  const files = watching(
    'sentinel monitor main master 6379 2\nsentinel auth-pass main first1',
    node('master', 'REPLICATION_MODE=master', 'PASSWORD=first1'),
    node('r1', 'REPLICATION_MODE=slave', 'MASTER_HOST=master', 'MASTER_PASSWORD=first1', 'PASSWORD=second2'),
  );
  const next = nextStart(files, WATCHED);
  expect(problemsOf(next)).toEqual([
    'r1 would have another password than master, so the sentinels could not log in to both',
  ]);
  expect(next).toMatchObject({ patch: undefined, problems: [{ filePositions: [{ line: 13 }] }] });
  expect(said(next.problems[0]?.manualSteps)).toEqual([
    'Give REDIS_PASSWORD the same password as master has.',
  ]);
});

describe('a server without a password that refuses other containers', () => {
  const closed = (lines: string[], ...others: string[]) =>
    nextStart(
      { 'compose.yaml': compose(...lines.map((line) => `    ${line}`), service('r1', FOLLOWS), ...others) },
      { master: 'master', r1: 'replica' },
    );
  const PROTECTED = 'command: --protected-mode yes';

  test.each<[string, unknown]>([
    ['"6379:6379"', '127.0.0.1:6379:6379'],
    ['"0.0.0.0:6379:6379"', '127.0.0.1:6379:6379'],
    ['"6379"', '127.0.0.1::6379'],
    ['"${P:-6379}"', '127.0.0.1::${P:-6379}'],
    ['"${P:-7000}:6379"', '127.0.0.1:${P:-7000}:6379'],
    ['{target: 6379, published: "7000"}', { target: 6379, published: '7000', host_ip: '127.0.0.1' }],
    ['"[::1]:6379:6379"', '[::1]:6379:6379'],
  ])('is opened to them, with the port %s on loopback', (port, after) => {
    const { master } = servicesAfter(closed([`ports: [${port}]`, PROTECTED]));
    expect(master).toMatchObject({ command: '--protected-mode no', ports: [after] });
  });

  test.each(['192.168.1.5:6379:6379', '[::]:6379:6379', '${BIND:-0.0.0.0}:6379:6379'])(
    'stays as it is if its port is %s',
    (port) => {
      const next = closed([`ports: ["${port}"]`, PROTECTED]);
      expect([problemsOf(next), next.patch]).toEqual([
        ['master would refuse connections from other containers'],
        undefined,
      ]);
    },
  );

  test('has the port closed that the service whose network it shares publishes', () => {
    const next = nextStart(
      {
        'compose.yaml': compose(
          '    network_mode: service:net',
          `    ${PROTECTED}`,
          service('r1', 'command: --replicaof net 6379'),
          service('net', 'image: pause', 'ports: ["6379:6379"]'),
        ),
      },
      { master: 'master', r1: 'replica' },
    );
    expect(servicesAfter(next).net.ports).toEqual(['127.0.0.1:6379:6379']);
  });

  test('counts as open with an ACL file, unless the running server requires a password', () => {
    const files = {
      'compose.yaml': compose(
        '    ports: ["192.168.1.5:6379:6379"]',
        '    command: --bind 127.0.0.1 --aclfile /users.acl',
        service('r1', FOLLOWS),
      ),
    };
    expect(nextStart(files, { master: 'master', r1: 'replica' }).patch).toBeUndefined();
    expect(
      nextStart(files, { master: { role: 'master', password: 'x' }, r1: 'replica' }).patch,
    ).toBeDefined();
  });

  test('is not opened to other machines by a value that the running server has', () => {
    const files = { 'compose.yaml': compose('    ports: ["6379:6379"]', `    ${PROTECTED}`) };
    const next = nextStart(files, {
      master: { role: 'master', evidence: { settings: { 'protected-mode': 'no' } } },
    });
    expect(next.patch).toBeUndefined();
    expect(said(next.problems[0]?.manualSteps).at(-1)).toContain(
      'then master would accept commands from other machines',
    );
  });
});
