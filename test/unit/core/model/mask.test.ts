import { Readable } from 'node:stream';
import { describe, expect, test, vi } from 'vitest';
import { failureLines } from '../../../../src/cli/core/advice';
import { CliOutput } from '../../../../src/cli/core/output';
import { sentinelActivityEvent } from '../../../../src/core/activity/sentinel-events';
import type { Engine } from '../../../../src/core/docker/engine';
import { renderMarkdown } from '../../../../src/core/document';
import { errorMessage, Failure } from '../../../../src/core/model/failure';
import { type Log, silentLog, withSecretsMasked } from '../../../../src/core/model/log';
import { maskCommand, maskSecrets, SECRET_MASK } from '../../../../src/core/model/mask';
import { defaultSpec } from '../../../../src/core/model/spec';
import { render, text } from '../../../../src/core/model/text';
import { requireContainer } from '../../../../src/core/model/topology';
import { specProblems } from '../../../../src/core/model/validate-spec';
import { ServerError } from '../../../../src/core/redis/reply';
import { buildNodeLabels, LABEL, readNodeLabels } from '../../../../src/core/stored/labels';
import type { InspectedContainer } from '../../../../src/diagnosis/evidence/mounts';
import { evaluateRulesWithoutDelay } from '../../../../src/diagnosis/findings/evaluate-rules';
import { formatRepairCommand } from '../../../../src/diagnosis/repair-plans/repair-step';
import { renderDiagnosisMarkdown } from '../../../../src/diagnosis/reports/diagnostics-report';
import type { NodeReportDetails } from '../../../../src/diagnosis/reports/node-report';
import { nodeReportDocument } from '../../../../src/diagnosis/reports/node-report';
import { verificationDocument } from '../../../../src/diagnosis/reports/verify-report';
import { failureSentence } from '../../../../src/ui/core/localize';
import { engineLogSource, NodeLogChannels } from '../../../../src/ui/topologies/node-logs';
import { answering, changed, replication, replicaWith, withEvidence } from '../../../fixtures/offline/broken';
import { outputChannels } from '../../../fixtures/offline/fake-vscode';
import { offlineMonitor } from '../../../fixtures/offline/offline-monitor';
import { readJson } from '../../../fixtures/offline/project-files';
import { compose, nextStart, service } from '../../compose/project';

/** Every form in which a secret may stand somewhere, and what is to be seen of it. */
const FORMS: readonly (readonly [said: string, shown: string])[] = [
  // Configuration files
  ['requirepass s3cret', 'requirepass •••'],
  ['requirepass "s3cret s3cret"', 'requirepass •••'],
  ['MASTERAUTH s3cret', 'MASTERAUTH •••'],
  ['primaryauth s3cret', 'primaryauth •••'],
  ['tls-key-file-pass s3cret', 'tls-key-file-pass •••'],
  ['tls-client-key-file-pass s3cret', 'tls-client-key-file-pass •••'],
  ['sentinel auth-pass orders s3cret', 'sentinel auth-pass orders •••'],
  ['sentinel sentinel-pass s3cret', 'sentinel sentinel-pass •••'],
  ['user app on >s3cret #s3cret ~* +@all', 'user app on >••• #••• ~* +@all'],
  ['user app on ">s3cret s3cret" <s3cret !s3cret', 'user app on >••• <••• !•••'],
  ['loadmodule search.so OSS_GLOBAL_PASSWORD s3cret', 'loadmodule search.so OSS_GLOBAL_PASSWORD •••'],
  // Environments
  ['REDIS_PASSWORD=s3cret', 'REDIS_PASSWORD=•••'],
  ["REDISCLI_AUTH='s3cret s3cret' redis-cli ping", 'REDISCLI_AUTH=••• redis-cli ping'],
  ['VALKEY_MASTER_PASSWORD: s3cret', 'VALKEY_MASTER_PASSWORD: •••'],
  ['REDIS_ARGS="--requirepass s3cret --hz 20"', 'REDIS_ARGS="--requirepass ••• --hz 20"'],
  ['REDIS_REQUIREPASS=s3cret', 'REDIS_REQUIREPASS=•••'],
  ['REDIS_AUTH=s3cret', 'REDIS_AUTH=•••'],
  ['PGPASSWORD=s3cret', 'PGPASSWORD=•••'],
  // JSON
  [`'{"REDIS_PASSWORD":"s3cret"}'`, `'{"REDIS_PASSWORD":•••`],
  [`'{"host":"h","password":"s3cret"}'`, `'{"host":"h","password":•••`],
  [`'{ "user": "app", "password": "s3cret" }'`, `'{ "user": "app", "password": ••• }'`],
  // Command lines
  ['redis-cli -a s3cret ping', 'redis-cli -a ••• ping'],
  ['redis-cli --pass s3cret ping', 'redis-cli --pass ••• ping'],
  ['redis-cli --user app --pass=s3cret ping', 'redis-cli --user app --pass=••• ping'],
  ['redis-commander --redis-password s3cret', 'redis-commander --redis-password •••'],
  ['redis_exporter --redis.password=s3cret', 'redis_exporter --redis.password=•••'],
  ['redis-server --password s3cret --port 7000', 'redis-server --password ••• --port 7000'],
  ['redis-server --requirepass=s3cret --port 7000', 'redis-server --requirepass=••• --port 7000'],
  ['redis-server --user app on >s3cret ~*', 'redis-server --user app on >••• ~*'],
  ['sh -c \'redis-server --masterauth "s3cret" --hz 9\'', "sh -c 'redis-server --masterauth ••• --hz 9'"],
  // Lists
  ['["CMD", "redis-cli", "-a", "s3cret", "ping"]', '["CMD", "redis-cli", "-a", ••• "ping"]'],
  ['["redis-cli","-a","s3cret"]', '["redis-cli","-a",•••'],
  ['[--requirepass, s3cret, --hz, 20]', '[--requirepass, ••• --hz, 20]'],
  // Addresses
  ['redis://app:s3cret@host:6379/0', 'redis://app:•••@host:6379/0'],
  ['rediss://:s3cret@host', 'rediss://:•••@host'],
  ['redis://s3cret@host', 'redis://•••@host'],
  ['redis://host,redis://app:s3cret@host', 'redis://host,redis://app:•••@host'],
  ['tcp://app:s3cret@host:2376', 'tcp://app:•••@host:2376'],
  ['host:6379,password=s3cret', 'host:6379,password=•••'],
  // Commands
  ['AUTH s3cret', 'AUTH •••'],
  ['AUTH s3cret s3cret', 'AUTH ••• •••'],
  ['HELLO 3 auth app s3cret SETNAME x', 'HELLO 3 auth ••• ••• SETNAME x'],
  ['CONFIG SET requirepass s3cret masterauth s3cret', 'CONFIG SET requirepass ••• masterauth •••'],
  ['SENTINEL SET sentinel auth-pass s3cret', 'SENTINEL SET sentinel auth-pass •••'],
  ['ACL SETUSER app on >s3cret', 'ACL SETUSER app on >•••'],
  // What servers say of them
  [
    `>>> 'requirepass "s3cret" x' wrong number of arguments`,
    ">>> 'requirepass ••• x' wrong number of arguments",
  ],
  [
    "ERR Error in ACL SETUSER modifier '>s3cret': Syntax error",
    'ERR Error in ACL SETUSER modifier >••• Syntax error',
  ],
  ['+set master orders 10.0.0.2 7000 auth-pass s3cret', '+set master orders 10.0.0.2 7000 auth-pass •••'],
];

test.each(FORMS)('%s', (said, shown) => {
  expect(maskSecrets(said)).toBe(shown);
  expect(maskSecrets(shown), 'what is masked stays as it is').toBe(shown);
});

const topology = replication();
const [node] = topology.nodes;
if (!node) throw new Error('no node');

const container = {
  Id: '0123456789ab',
  Name: '/n0',
  Image: 'sha256:0123456789ab',
  Created: '2026-11-22T15:00:00Z',
  Config: { Image: 'redis:8.0' },
  State: { Status: 'running', StartedAt: '', FinishedAt: '', ExitCode: 0, OOMKilled: false },
  NetworkSettings: { Networks: {}, Ports: {} },
  Mounts: [],
} as unknown as InspectedContainer;

/** The document that Inspect shows. */
const inspected = (found: Partial<InspectedContainer>, more: Partial<NodeReportDetails> = {}) =>
  renderMarkdown(
    nodeReportDocument(node, topology, {
      readAt: 0,
      container: { kind: 'known', value: { ...container, ...found } },
      server: { kind: 'unknown', why: text('not asked') },
      configFile: undefined,
      ...more,
    }),
    (words) => render(words),
  );

/** What is found in a topology with a replica whose log says this. */
const findings = (said: string) => {
  const t = changed(topology, {
    n1: (n) =>
      withEvidence({ linkError: said })(
        answering(replicaWith(0, { linkStatus: 'down', linkDownSeconds: 9 }))(n),
      ),
  });
  return { t, found: evaluateRulesWithoutDelay(t, 1) };
};

/** A line's words as a shell would hand them on. */
const shellWords = (line: string): string[] =>
  (line.match(/(?:[^\s"']|"[^"]*"|'[^']*')+/g) ?? []).map((word) =>
    word.replace(/"([^"]*)"|'([^']*)'/g, (_, double, single) => double ?? single),
  );

const at = { now: 0, engine: 'Docker', extensionVersion: '1.1.0' };

const withLine = (line: string) => ({
  ...defaultSpec('cluster', 'orders', 'redis:8.0'),
  extraConfig: [line],
});

const commandLine = new CliOutput({ json: false, verbose: true });

/** Every way on which words that others wrote leave us. */
const WAYS: Readonly<Record<string, (said: string) => string | Promise<string>>> = {
  'Inspect: the configuration file': (said) =>
    inspected({}, { configFile: { path: '/data/redis.conf', content: said } }),
  'Inspect: the command, one argument a word': (said) => inspected({ Args: shellWords(said) }),
  'Inspect: the command, as a script': (said) => inspected({ Path: 'sh', Args: ['-c', said] }),
  'Inspect: what the engine says': (said) => inspected({ State: { ...container.State, Error: said } }),
  'Inspect: why something is not known': (said) =>
    inspected({}, { container: { kind: 'unknown', why: text('{0}', said) } }),
  'the report of Verify': (said) =>
    renderMarkdown(
      verificationDocument('t', [{ what: text('x'), outcome: 'failed', evidence: [said] }], 0),
      (t) => render(t),
    ),
  'Copy Diagnostics': (said) => {
    const { t, found } = findings('');
    const evidence = [{ node: 'n1', content: said }];
    return renderDiagnosisMarkdown(
      t,
      found.map((f) => ({ ...f, evidence })),
      at,
    );
  },
  'findings, as pages, assistants and the API get them': (said) => JSON.stringify(findings(said).found),
  'the activity': (said) => JSON.stringify(sentinelActivityEvent(topology, node, '+unheard-of', said, 0)),
  'the log': (said) => {
    const write = vi.fn();
    const log: Log = withSecretsMasked({
      trace: write,
      debug: write,
      info: write,
      warn: write,
      error: write,
    });
    for (const level of ['trace', 'debug', 'info', 'warn', 'error'] as const) log[level](said);
    expect(write).toHaveBeenCalledTimes(5);
    return write.mock.calls.join('\n');
  },
  'the log of the command line': (said) => {
    const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    commandLine.log.warn(said);
    const words = write.mock.calls.join('\n');
    write.mockRestore();
    return words;
  },
  'the log of a node, of which the engine sends a few bytes at a time': async (said) => {
    const sent = Readable.from(`${said}\n`.match(/.{1,9}/gs) ?? []);
    const engine = { docker: { getContainer: () => ({ logs: async () => sent }) } } as unknown as Engine;
    const exited = { ...node, container: { ...requireContainer(node), state: 'exited' as const } };
    const monitor = offlineMonitor({ connect: async () => engine, relistTopologies: async () => {} });
    monitor.store.setTopologies([{ ...topology, nodes: [exited] }]);
    new NodeLogChannels(engineLogSource(monitor), silentLog).show(node.id);
    const shown = () => outputChannels.at(-1)?.text ?? '';
    await vi.waitFor(() => expect(shown()).toContain('container exited'), { interval: 1 });
    return shown();
  },
  'what the command line says of a defect': (said) => failureLines(new Error(said), undefined).join('\n'),
  'a failure': (said) => {
    const failure = new Failure(text('It failed'), { why: said });
    return [failure.message, failureSentence(failure)].join('\n');
  },
  'any other error': (said) => errorMessage(new Error(said)),
  'what a server refuses': (said) => new ServerError(said).message,
  'the plan of a repair': (said) => formatRepairCommand(shellWords(said)),
  'the diff of a patch, in a line beside the change': (said) => {
    const replica = service('replica', 'command: redis-server --replicaof localhost 6379', `# ${said}`);
    const nodes = { master: 'master', replica: 'replica' } as const;
    return nextStart({ 'compose.yaml': compose(replica) }, nodes).patch?.diff ?? '';
  },
  'why a configuration line is refused': (said) => {
    const [problem] = specProblems(withLine(said), []);
    expect(problem).toMatchObject({ severity: 'error', field: 'extraConfig' });
    return problem ? render(problem.message) : '';
  },
};

describe.each(Object.entries(WAYS))('%s', (_, way) => {
  test.each(FORMS)('%s', async (said) => {
    const told = await way(said);
    expect(told).not.toContain('s3cret');
    expect(told).toContain(SECRET_MASK);
  });
});

test.each(FORMS)(
  'the secret line %s, which a label from version 1.0 may have, is dropped when the label is read',
  (said) => {
    const spec = withLine('hz 20');
    const node = { topology: 't', name: 'orders', shape: 'cluster', node: 'n', role: 'master' } as const;
    const labels = buildNodeLabels({ ...node, index: 0, shard: 0, port: 7000, nodes: 6, spec });
    const old = { ...labels, [LABEL.spec]: JSON.stringify({ ...spec, extraConfig: [said, 'hz 20'] }) };
    expect(readNodeLabels(old)?.spec).toEqual(spec);
  },
);

test.each([
  [['redis-server', '--requirepass', 's3cret s3cret', '--hz', '9'], 'redis-server --requirepass ••• --hz 9'],
  [['redis-server', '--requirepass=s3cret s3cret', '--hz', '9'], 'redis-server --requirepass=••• --hz 9'],
  [['redis-server', '--user', 'app', 'on', '>s3cret s3cret', '~*'], 'redis-server --user app on >••• ~*'],
  [['redis-cli', 'auth', 'app', '"s3cret'], 'redis-cli auth ••• •••'],
  [['sh', '-c', 'redis-server --requirepass s3cret\nping'], 'sh -c redis-server --requirepass •••\nping'],
  [['redis-server', '/data/redis.conf'], 'redis-server /data/redis.conf'],
])('a secret argument is masked as a whole, even with spaces or quotes in it: %j', (args, shown) =>
  expect(maskCommand(args)).toBe(shown),
);

test('a password in a JSON log line is masked', () => {
  expect(maskSecrets('{"host":"h","password":"s3cret"}')).toBe('{"host":"h","password":•••');
  expect(maskSecrets('{"user": "app", "password": "s3cret"}')).toBe('{"user": "app", "password": •••');
});

test('a password after a line continuation in a script is masked', () => {
  expect(maskSecrets('redis-server --requirepass \\\n s3cret')).toBe('redis-server --requirepass \\\n •••');
});

test('the new name in rename-command is masked, but the line is allowed in a spec', () => {
  expect(maskSecrets('rename-command CONFIG s3cret')).toBe('rename-command CONFIG •••');
  expect(maskSecrets('sentinel rename-command orders CONFIG s3cret')).not.toContain('s3cret');
  expect(maskSecrets('rename-command CONFIG ""')).toBe('rename-command CONFIG ""');
  expect(specProblems(withLine('rename-command KEYS s3cret'), [])).toEqual([]);
});

describe('what holds no secret stays as it is', () => {
  test.each([
    'requirepass ""',
    'requirepass is set',
    'masteruser ann',
    'ALLOW_EMPTY_PASSWORD=yes',
    'tls-key-file /tls/node.key',
    'REDIS_PASSWORD_FILE=/run/secrets/password',
    'sentinel monitor orders 10.0.0.2 7000 2',
    'user default on nopass ~* &* +@all',
    'user default on #… (requirepass)',
    'ssh://ann@host',
    'https://host:443/redis@8.0',
    'Unable to AUTH to MASTER: -WRONGPASS invalid username-password pair or user is disabled.',
    'ERR AUTH <password> called without any password configured for the default user.',
    '-NOAUTH Authentication required.',
    '+sdown sentinel 4f1 10.0.0.4 26379 @ orders 10.0.0.2 7000 #quorum 2/2',
  ])('%s', (words) => expect(maskSecrets(words)).toBe(words));

  test('no message of ours is changed by masking, in any language', () => {
    const sentences = ['l10n/bundle.l10n.zh-cn.json', 'package.nls.json', 'package.nls.zh-cn.json'].flatMap(
      (file) => Object.entries(readJson<Record<string, string>>(file)).flat(),
    );
    expect(sentences.length).toBeGreaterThan(1000);
    expect(sentences.filter((words) => maskSecrets(words) !== words)).toEqual([]);
  });
});
