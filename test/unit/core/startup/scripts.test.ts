// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of a shell
import { describe, expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { analyzeContainerStart } from '../../../../src/core/startup/analyze-container-start';
import { containerWith } from './container';
import { linesOf, REDIS, serverOf, startOf } from './service';

const FILES = {
  'a.conf': '# requirepass foobared\nport 7000\nreplicaof $MASTER 6379\n',
  'pw.txt': 's3cret\n',
};

const withScript = (script: string, shell = 'sh', more: object = {}) =>
  [
    {
      image: 'redis:7.4',
      command: [shell, '-c', script.replaceAll('$', '$$$$')],
      environment: { PW: 'x', ROLE: 'replica' },
      volumes: ['./a.conf:/a.conf:ro', './pw.txt:/run/secrets/pw', './more:/more'],
      ...more,
    },
    REDIS,
    FILES,
  ] as const;

describe('a script is followed through', () => {
  test.each<[string, string, string[]]>([
    ['set --', 'set -- --requirepass "$PW"; exec redis-server "$@"', ['requirepass x']],
    [
      'the first of several branches',
      'if [ $ROLE = replica ]; then P=1; elif [ -n "$PW" ]; then P=2; else P=3; fi; redis-server --port $P',
      ['port 1'],
    ],
    ['case', 'case $ROLE in master) P=1;; rep*) P=2;; *) P=3;; esac; redis-server --port $P', ['port 2']],
    ['echo -n', 'echo -n "port " > r.conf; echo 1 >> r.conf; redis-server r.conf', ['port 1']],
    [
      'sed on two files',
      'cp /a.conf x.conf; cp /a.conf y.conf; sed -i "s/\\$MASTER/m/" x.conf y.conf; redis-server y.conf',
      ['port 7000', 'replicaof m 6379'],
    ],
    [
      'sed at the end of a line, and in a comment',
      `sed -e 's/6379$/1/' -e "s/# requirepass foobared/requirepass $PW/" /a.conf > r.conf; redis-server r.conf`,
      ['requirepass x', 'port 7000', 'replicaof $MASTER 1'],
    ],
    [
      'a secret',
      '[ -f /run/secrets/pw ] && P=$(cat /run/secrets/pw); redis-server --requirepass "$P"',
      ['requirepass s3cret'],
    ],
    [
      'a loop that waits for an address',
      `IP=; while [ -z "$IP" ]; do IP=$(getent hosts m | awk '{ print $1 }'); sleep 1; done; redis-server --replicaof $IP 6379 --port 1`,
      ['replicaof ? 6379', 'port 1'],
    ],
    ['a command that fails', 'false && P=1; (P=2); echo | P=3; redis-server --port 7${P}', ['port 7']],
    [
      'a variable that is not exported',
      `A=1; export B=2; exec sh -c 'redis-server --port 7$A$B'`,
      ['port 72'],
    ],
    ['a redirection that empties its input', 'cp /a.conf r.conf; : > r.conf; redis-server r.conf', []],
    ['an option that the image implies the server for', 'exec docker-entrypoint.sh --port 1', ['port 1']],
  ])('%s', (_, script, lines) => {
    expect(linesOf(serverOf(...withScript(script)))).toEqual(lines);
  });

  test('+= and echo -e, but only under bash', () => {
    for (const script of [
      'A="--port 1"; A+=" --hz 2"; redis-server $A',
      'echo -e "port 1\\nhz 2" > r.conf; redis-server r.conf',
    ]) {
      expect(linesOf(serverOf(...withScript(script, 'bash')))).toEqual(['port 1', 'hz 2']);
      expect(startOf(...withScript(script)).kind).toBe('script');
    }
  });
});

describe('a start is unknown, with a reason that has no values', () => {
  test.each([
    ["grep -v '^#' /a.conf > b.conf; redis-server b.conf", 'a part of the configuration'],
    ["cp /a.conf r.conf; sed -i 's/7000/1/' *.conf; redis-server r.conf", 'the name of a file'],
    [
      'if [ -f /more/pw ]; then A="--requirepass x"; fi; redis-server --port 1 $A',
      'a part of the configuration',
    ],
    ['redis-server --port 1 $(cat /more/options)', 'a part of the configuration'],
    ['echo "port 1" >> /a.conf; redis-server /a.conf', 'would fail'],
    ['sed -i s/s3cret/x/ /run/secrets/pw; redis-server', 'would fail'],
    ['envsubst < /a.conf > r.conf; redis-server r.conf', 'would fail'],
    ['cp /a.conf r.conf; cat r.conf | sed s/7/8/ > r.conf; redis-server r.conf', 'the same file'],
    ['redis-server --daemonize yes; redis-cli config set requirepass s3cret', '“redis-cli”'],
    ['redis-server & wait', '“&”'],
    ['redis-server --port 1; redis-server --port 2', 'several servers'],
    ['redis-server --masterauth\n s3cret', 'a program whose effects'],
    ['redis-server --requirepass $UNSET --port 1', 'has no value'],
    ['if ping -c1 m; then redis-server; fi', 'depends on a condition'],
    ['set -e; false; redis-server', 'starts no server'],
    ['sleep 1\r\nredis-server', 'Windows line endings'],
    ['redis-server --requirepass "s3cret', 'syntax error'],
    [`echo 'requirepass "s3cret' > r.conf; redis-server r.conf`, 'would reject'],
  ])('%s', (script, why) => {
    const start = startOf(...withScript(script));
    const said = start.kind === 'script' ? render(start.why) : start.kind;
    expect(said).toContain(why);
    expect(said).not.toContain('s3cret');
  });

  test('a file that is not seen is absent only in an image of the table', () => {
    const script = 'test -f /etc/redis.conf || echo "port 1" > /etc/redis.conf; redis-server /etc/redis.conf';
    expect(linesOf(serverOf(...withScript(script)))).toEqual(['port 1']);
    expect(startOf(...withScript(script, 'sh', { image: 'example/own' })).kind).toBe('script');
  });
});

describe('the server reads', () => {
  const fromFile = (content: string, ...args: string[]) =>
    serverOf({ command: ['/c/r.conf', ...args], volumes: ['./c:/c'] }, REDIS, {
      'c/r.conf': content,
      'c/sub/more.conf': 'hz 5',
    }).directives.map(({ words }) => words.map(({ value }) => value));

  test.each<[string, string[]]>([
    ['requirepass a"b c"', ['requirepass', 'ab c']],
    [String.raw`requirepass "\xe4\xb8\xbb\n\"\q"`, ['requirepass', '主\n"q']],
    [String.raw`requirepass 'a\'\n'`, ['requirepass', String.raw`a'\n`]],
    ['  save ""\r\n', ['save', '']],
    ['requirepass a#b # c', ['requirepass', 'a#b', '#', 'c']],
  ])('the line %j', (line, words) => {
    expect(fromFile(line)).toEqual([words]);
  });

  test('an included file from the folder that it has changed to', () => {
    expect(fromFile('dir /c/sub', '--include', 'more.conf')).toEqual([
      ['dir', '/c/sub'],
      ['hz', '5'],
    ]);
  });

  test('--save without a value as no snapshots', () => {
    expect(fromFile('', '--save', '--port 1')).toEqual([
      ['save', ''],
      ['port', '1'],
    ]);
  });
});

test('no folder, program or file of data is fetched from a container', () => {
  const script =
    'cd /data; mkdir -p /d/e; [ -d /d ] && [ -f dump.rdb ]; cp /in/a.conf /d/e/; rm -f x; /bin/program';
  const fetched = new Set<string>();
  const file = (path: string) => {
    fetched.add(path);
    return { kind: 'unseen' } as const;
  };
  const start = analyzeContainerStart({ ...containerWith(['sh', '-c', script]), fileStateAt: file });
  expect(start.kind === 'script' && render(start.why)).toContain('a program whose effects');
  expect([...fetched]).toEqual(['/in/a.conf']);
});
