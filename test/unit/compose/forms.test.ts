// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose
// A patch changes a setting where and how the user has written it, and nothing else.
import { applyPatch } from 'diff';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { render, text } from '../../../src/core/model/text';
import { compose, type Files, nextStart, patched, service } from './project';

const PAIR = { master: 'master', replica: 'replica' } as const;

const withReplica = (...lines: string[]) => compose(service('replica', ...lines));

const MOUNTED = ['volumes: [./redis.conf:/etc/redis.conf]', 'command: redis-server /etc/redis.conf'];

describe('a wrong host is replaced', () => {
  test.each<[string, string[]]>([
    ['a string', ['command: redis-server --replicaof localhost 6379 # the copy']],
    ['the old spelling', ['command: redis-server --slaveof localhost 6379']],
    ['a default', ['command: redis-server --replicaof ${HOST:-localhost} 6379']],
    ['options alone', ['command: --replicaof localhost 6379']],
    ['double quotes', [String.raw`command: "redis-server --save \"\" --replicaof \"localhost\" 6379"`]],
    ['single quotes', [`command: 'redis-server --save '''' --replicaof localhost 6379'`]],
    ['a flow list', ['command: ["redis-server", "--replicaof", "localhost", "6379"]']],
    ['one argument for both', ['command: [redis-server, --replicaof, localhost 6379]']],
    [
      'a block list',
      ['command:', '  - redis-server', '  - --replicaof # why', '  - localhost', "  - '6379'"],
    ],
    ['a folded text', ['command: >', '  redis-server', '  --replicaof', '  localhost 6379']],
    ['several lines', ['command: redis-server', '  --replicaof localhost', '  6379']],
    ['a shell', [`command: sh -c 'sleep 1 && exec redis-server --replicaof localhost 6379'`]],
    [
      'a script',
      [
        'command:',
        '  - bash',
        '  - -c',
        '  - |',
        '    # start',
        '    redis-server \\',
        '      --replicaof localhost 6379',
      ],
    ],
    ['an entry point', ['entrypoint: [redis-server, --replicaof, localhost, "6379"]']],
    [
      'a variable of the container',
      ['environment: [HOST=localhost]', `command: sh -c 'redis-server --replicaof $$HOST 6379'`],
    ],
    [
      'a printed file',
      [`command: sh -c 'echo "replicaof localhost 6379" > /r.conf && redis-server /r.conf'`],
    ],
    [
      'a list of Bitnami',
      [
        'image: bitnami/redis',
        'environment:',
        '  - REDIS_REPLICATION_MODE=slave',
        '  - REDIS_MASTER_HOST=localhost',
      ],
    ],
    [
      'a map of Bitnami',
      [
        'image: bitnami/valkey',
        'environment:',
        '  VALKEY_REPLICATION_MODE: replica',
        '  VALKEY_PRIMARY_HOST: "localhost"',
      ],
    ],
  ])('in %s', (_, lines) => {
    for (const lineBreak of ['\n', '\r\n', '\r']) {
      const before = `\uFEFF# 主从\n${withReplica(...lines)}`.replaceAll('\n', lineBreak);
      expect(patched(nextStart({ 'compose.yaml': before }, PAIR))).toEqual({
        'compose.yaml': before.replace('localhost', 'master'),
      });
    }
  });

  test.each<[string, string, Files]>([
    [
      'a mounted file',
      'redis.conf',
      {
        'compose.yaml': withReplica(...MOUNTED),
        'redis.conf': '# replicaof a 1\r\nREPLICAOF "localhost" 6379\r\nport 6379',
      },
    ],
    [
      'an included file',
      'conf/more.conf',
      {
        'compose.yaml': withReplica(
          'volumes: [{type: bind, source: ./conf, target: /conf/}]',
          'command: /conf/redis.conf',
        ),
        'conf/redis.conf': 'include /conf/more.conf\n',
        'conf/more.conf': 'slaveof localhost 6379\n',
      },
    ],
    [
      '.env',
      '.env',
      {
        'compose.yaml': withReplica('command: redis-server --replicaof "${HOST}" 6379'),
        '.env': 'A=1\nexport HOST="localhost" # it\n',
      },
    ],
    [
      'an env_file',
      'r.env',
      {
        'compose.yaml': withReplica('image: bitnami/redis', 'env_file: r.env'),
        'r.env': 'REDIS_REPLICATION_MODE=slave\nREDIS_MASTER_HOST=localhost',
      },
    ],
    [
      'an override',
      'compose.override.yaml',
      {
        'compose.yaml': withReplica('command: redis-server --replicaof elsewhere 1'),
        'compose.override.yaml':
          'services:\n  replica:\n    command: redis-server --replicaof localhost 6379\n',
      },
    ],
    [
      'a service that is extended',
      'base/base.yaml',
      {
        'compose.yaml': withReplica('extends: {file: base/base.yaml, service: copy}'),
        'base/base.yaml': 'services:\n  copy:\n    command: redis-server --replicaof localhost 6379\n',
      },
    ],
    [
      'a mounted script',
      'start.sh',
      {
        'compose.yaml': withReplica('volumes: [./start.sh:/start.sh]', 'command: sh /start.sh'),
        'start.sh':
          '#!/bin/sh\nset -e\nuntil redis-cli -h x ping; do sleep 1; done\nHOST=localhost\nexec redis-server --replicaof "$HOST" 6379\n',
      },
    ],
    [
      'the branch of a script that its variables choose',
      'start.sh',
      {
        'compose.yaml': withReplica(
          'volumes: [./start.sh:/start.sh]',
          'command: sh /start.sh',
          'environment: [ROLE=copy]',
        ),
        'start.sh':
          ': ${HOST:=localhost}\nif [ "$ROLE" = master ]; then\n  exec redis-server\nelif [ -n "$HOST" ]; then\n  exec redis-server --replicaof $HOST 6379\nfi\n',
      },
    ],
    [
      'a config in the Compose file',
      'compose.yaml',
      {
        'compose.yaml': `${withReplica('configs: [{source: r, target: /r.conf}]', 'command: /r.conf')}configs:\n  r:\n    content: |\n      replicaof localhost 6379\n`,
      },
    ],
  ])('in %s', (_, name, files) => {
    expect(patched(nextStart(files, PAIR))).toEqual({ [name]: files[name]?.replace('localhost', 'master') });
  });

  test('in a template that a Dockerfile copies, and that a script fills in', () => {
    const files = {
      'compose.yaml': withReplica('build: ./copy', 'entrypoint: start.sh', 'environment: [PORT=6379]'),
      'copy/Dockerfile':
        'FROM redis\nADD redis.conf /etc/redis/\nRUN chown redis /etc/redis/redis.conf\nCOPY start.sh /usr/local/bin/\n',
      'copy/start.sh':
        'sed -i "s/\\$PORT/$PORT/g" /etc/redis/redis.conf\nexec docker-entrypoint.sh redis-server /etc/redis/redis.conf\n',
      'copy/redis.conf': 'replicaof localhost $PORT\n',
    };
    const next = nextStart(files, PAIR);
    expect(patched(next)).toEqual({ 'copy/redis.conf': 'replicaof master $PORT\n' });
  });
});

describe('what services share', () => {
  test('a variable that another setting uses is replaced where it is wrong', () => {
    const before = withReplica(
      'command: redis-server --slaveof "${HOST}" 6379 --slave-announce-ip "${HOST}"',
    );
    expect(patched(nextStart({ 'compose.yaml': before, '.env': 'HOST=127.0.0.1\n' }, PAIR))).toEqual({
      'compose.yaml': before.replace('${HOST}', 'master'),
    });
  });

  test('a variable that another program uses is left alone', () => {
    const before = compose(
      service('replica', 'command: redis-server --slaveof $HOST 6379'),
      service('web', 'image: web', 'environment: [HOST]'),
    );
    expect(patched(nextStart({ 'compose.yaml': before, '.env': 'HOST=127.0.0.1\n' }, PAIR))).toEqual({
      'compose.yaml': before.replace('$HOST', 'master'),
    });
  });

  test('a variable that a service of an inactive profile uses is left alone', () => {
    const before = compose(
      service('replica', 'command: redis-server --slaveof $HOST 6379'),
      service('web', 'image: web', 'profiles: [debug]', 'environment: [HOST]'),
    );
    expect(patched(nextStart({ 'compose.yaml': before, '.env': 'HOST=127.0.0.1\n' }, PAIR))).toEqual({
      'compose.yaml': before.replace('$HOST', 'master'),
    });
  });

  test('a variable with a name that nobody can find is corrected for all who use it', () => {
    const before = compose(
      service('replica', 'command: redis-server --slaveof $HOST 6379'),
      service('web', 'image: web', 'environment: [HOST]'),
      service('shell', 'profiles: [debug]', 'command: redis-cli -h $HOST'),
    );
    expect(patched(nextStart({ 'compose.yaml': before, '.env': 'HOST=old-name\n' }, PAIR))).toEqual({
      '.env': 'HOST=master\n',
    });
  });

  const ANCHOR = 'x-copy: &copy\n  image: redis:8.0\n  command: redis-server --replicaof HOST 6379\n';
  const copies = (host: string, volume = false) =>
    ANCHOR.replace('HOST', host) +
    compose(
      ...['a', 'b'].map((name) =>
        service(name, '<<: *copy', ...(volume ? [`volumes: [./${name}:/data]`] : [])),
      ),
    );

  test('an anchor that is wrong for all is changed once', () => {
    const next = nextStart(
      { 'compose.yaml': copies('localhost') },
      { master: 'master', a: 'replica', b: 'replica' },
    );
    expect(patched(next)).toEqual({ 'compose.yaml': copies('master') });
    expect(next.problems).toMatchObject([
      { filePositions: [{ name: 'compose.yaml', line: 3 }], nodeIds: ['t/a', 't/b'] },
    ]);
    expect(next.edits.map((edit) => render(edit))).toEqual([
      'a, b: in compose.yaml:3, change “--replicaof localhost 6379” to “--replicaof master 6379”',
    ]);
  });

  test('a service that must differ from its anchor gets its own value', () => {
    const next = nextStart(
      { 'compose.yaml': copies('master', true) },
      { master: 'stopped', a: 'master', b: 'replica' },
    );
    expect(patched(next)['compose.yaml']).toBe(
      copies('a', true)
        .replace('  master:\n    image: redis:8.0\n', '$&    command: redis-server --replicaof a 6379\n')
        .replace('./a:/data]\n', '$&    command: redis-server\n'),
    );
  });

  const byScript = (script: string): Files => {
    const node = (name: string, ...lines: string[]) =>
      service(name, `volumes: [./node.sh:/node.sh, ./${name}:/data]`, 'command: sh /node.sh', ...lines);
    const copy = (name: string) => node(name, 'environment:', '  COPY_OF: master');
    return {
      'compose.yaml': ['services:', node('master'), copy('a'), copy('b'), ''].join('\n'),
      'node.sh': script,
    };
  };
  const FAILED_OVER = { master: 'stopped', a: 'master', b: 'replica' } as const;

  test('a role that a shared script takes from a variable changes with that variable', () => {
    const files = byScript(
      'if [ -n "$COPY_OF" ]; then\n  exec redis-server --replicaof "$COPY_OF" 6379\nfi\nexec redis-server\n',
    );
    const after = patched(nextStart(files, FAILED_OVER));
    expect(Object.keys(after)).toEqual(['compose.yaml']);
    const { master, a, b } = parse(after['compose.yaml'] ?? '').services;
    expect([master, a, b].map(({ environment }) => environment)).toEqual([
      { COPY_OF: 'a' },
      undefined,
      { COPY_OF: 'a' },
    ]);
  });

  test('a line that cannot be right for all its services is described by what each needs', () => {
    const next = nextStart(
      byScript('A=; [ -z "$COPY_OF" ] || A="--replicaof master 6379"; exec redis-server $A\n'),
      FAILED_OVER,
      { mayPatch: false },
    );
    expect(next.problems[0]?.manualSteps.map((edit) => render(edit))).toEqual([
      'master, b: start with “replicaof a 6379”, but not by changing node.sh:1 for all who share it',
      'a: start without “replicaof”, but not by changing node.sh:1 for all who share it',
    ]);
  });

  test('a service that must differ from a shared file gets an argument', () => {
    const copy = (name: string) =>
      service(
        name,
        `volumes: [./redis.conf:/etc/redis.conf, ./${name}:/data]`,
        'command: redis-server /etc/redis.conf',
      );
    const files = { 'compose.yaml': compose(copy('a'), copy('b')), 'redis.conf': 'replicaof master 6379\n' };
    const after = patched(nextStart(files, { master: 'stopped', a: 'master', b: 'replica' }));
    expect(after['compose.yaml']).toContain(
      './a:/data]\n    command: redis-server /etc/redis.conf --replicaof no one\n',
    );
    expect(after['redis.conf']).toBe('replicaof a 6379\n');
  });
});

describe('a password', () => {
  const pair = (master: string[], replica: string[]) =>
    ['services:', service('master', ...master), service('replica', ...replica), ''].join('\n');
  const FOLLOWS = 'command: redis-server --replicaof master 6379';

  test.each<[string, string[], string[], string, string]>([
    [
      'by its variable',
      ['command: redis-server --requirepass ${PW}'],
      [FOLLOWS],
      'master 6379',
      'master 6379 --masterauth ${PW}',
    ],
    [
      'in a list',
      ['command: redis-server --requirepass $PW'],
      ['command: [redis-server, --replicaof, master, "6379"]'],
      '"6379"',
      '"6379", "--masterauth", "$PW"',
    ],
    [
      'as an argument, if the file cannot have a variable',
      ['command: redis-server --requirepass ${PW}'],
      MOUNTED,
      'server /etc/redis.conf',
      'server /etc/redis.conf --masterauth ${PW}',
    ],
    [
      'instead of a wrong one',
      ['command: redis-server --requirepass ${PW}'],
      [`${FOLLOWS} --masterauth wrong1`],
      'wrong1',
      '${PW}',
    ],
    [
      'as it is written',
      ['command: redis-server --requirepass s3cret'],
      [FOLLOWS],
      'master 6379',
      'master 6379 --masterauth s3cret',
    ],
    [
      'with its quotes',
      ['command: redis-server --requirepass "s3cret $$x"'],
      [FOLLOWS],
      'master 6379',
      'master 6379 --masterauth "s3cret $$$$x"',
    ],
    [
      'in a block list',
      ['command:', '  - --requirepass', '  - s3cret'],
      ['command:', '  - --replicaof', '  - master 6379'],
      'master 6379',
      'master 6379\n      - --masterauth\n      - s3cret',
    ],
    [
      'for Bitnami',
      ['image: bitnami/redis', 'environment: [REDIS_PASSWORD=$PW]'],
      [
        'image: bitnami/redis',
        'environment:',
        '  REDIS_REPLICATION_MODE: slave',
        '  REDIS_MASTER_HOST: master',
      ],
      'HOST: master',
      'HOST: master\n      REDIS_MASTER_PASSWORD: "$PW"',
    ],
  ])('is given %s, and never shown', (_, master, replica, old, changed) => {
    const files = {
      'compose.yaml': pair(master, replica),
      '.env': 'PW=s3cret\n',
      'redis.conf': 'replicaof master 6379\n',
    };
    const next = nextStart(files, PAIR);
    expect(patched(next)).toEqual({ 'compose.yaml': files['compose.yaml'].replace(old, changed) });
    expect(JSON.stringify({ ...next, patch: { ...next.patch, patchedFiles: [] } })).not.toMatch(
      /s3cret|wrong1/,
    );
    if (changed.includes('PW')) expect(next.patch?.diff).toMatch(/^\+.*\$\{?PW/m);
  });

  test('is not copied out of a file for variables', () => {
    const files = {
      'compose.yaml': pair(['image: bitnami/redis', 'env_file: secret.env'], [FOLLOWS]),
      'secret.env': 'REDIS_PASSWORD=s3cret\n',
    };
    const next = nextStart(files, PAIR);
    expect(next.patch).toBeUndefined();
    expect(next.problems[0]?.manualSteps.map((edit) => render(edit))).toEqual([
      'replica: in compose.yaml:7, add “--masterauth <password>”',
    ]);
  });

  test.each<[string, string, Files]>([
    [
      'a configuration under secrets',
      'secrets: [m]\n    command: redis-server /run/secrets/m',
      { 'm.conf': 'requirepass s3cret\n' },
    ],
    [
      'a mounted file',
      'volumes: [./m.conf:/m.conf]\n    command: /m.conf',
      { 'm.conf': 'requirepass s3cret\n' },
    ],
    [
      'an override',
      'restart: always',
      { 'compose.override.yaml': 'services:\n  master:\n    command: --requirepass s3cret\n' },
    ],
  ])('is not copied out of %s', (_, master, others) => {
    const files = { 'compose.yaml': `${pair([master], [FOLLOWS])}secrets: {m: {file: m.conf}}\n`, ...others };
    const next = nextStart(files, { master: 'master', replica: { role: 'unlinked', keys: 0 } });
    expect(next.patch).toBeUndefined();
    expect(render(next.problems[0]?.manualSteps[0] ?? text(''))).toMatch(/add “--masterauth <password>”$/);
  });

  test('is written into a file that has it already', () => {
    const files = {
      'compose.yaml': pair(['command: --requirepass s3cret'], MOUNTED),
      'redis.conf': 'replicaof master 6379\nrequirepass s3cret\n',
    };
    expect(patched(nextStart(files, PAIR))).toEqual({
      'redis.conf': `${files['redis.conf']}masterauth s3cret\n`,
    });
  });

  test('stays in the Compose file if a mounted file does not have it', () => {
    const files = {
      'compose.yaml': pair(['command: --requirepass s3cret'], MOUNTED),
      'redis.conf': 'replicaof master 6379\n',
    };
    expect(patched(nextStart(files, PAIR))).toEqual({
      'compose.yaml': files['compose.yaml'].replace('server /etc/redis.conf', '$& --masterauth s3cret'),
    });
  });

  test('is corrected where its variable is defined', () => {
    const files = {
      'compose.yaml': pair(['command: --requirepass ${PW}'], [`${FOLLOWS} --masterauth \${COPY_PW}`]),
      '.env': 'PW=s3cret\nCOPY_PW=wrong1\n',
    };
    expect(patched(nextStart(files, PAIR))).toEqual({ '.env': 'PW=s3cret\nCOPY_PW=${PW}\n' });
  });

  test.each([
    'environment: {DB_PASSWORD: hunter2, URL: "postgres://u:hunter2@db"}',
    '# --requirepass hunter2',
    'healthcheck: {test: ["CMD", "redis-cli", "-a", "hunter2", "ping"]}',
    'healthcheck: {test: ["CMD","redis-cli","-a","hunter2","ping"]}',
    'healthcheck: {test: [CMD, redis-cli, -a, "${OTHER:-hunter2}", ping]}',
    'environment: ["URL=redis://:hunter2@${HOST}"]',
  ])('of another program is masked in the line beside a change: %s', (line) => {
    const before = pair([], ['command: redis-server --replicaof localhost 6379', line]);
    const { diff } = nextStart({ 'compose.yaml': before }, PAIR).patch ?? {};
    expect(diff).toContain(line.slice(0, 12));
    expect(diff).not.toContain('hunter2');
  });

  test.each([
    ['hunter2', 'labels: [note=hunter2]'],
    ['hunter2', '# it is hunter2, as everywhere'],
    ['hunter$$2', 'healthcheck: {test: check hunter$$2}'],
    ['hunter@2!', 'labels: [login=hunter%402%21]'],
  ])('%s is masked by its value in “%s”', (password, line) => {
    const wrong = `command: redis-server --replicaof localhost 6379 --masterauth ${password}`;
    const before = pair([`command: --requirepass ${password}`], [wrong, line]);
    const { diff } = nextStart({ 'compose.yaml': before }, PAIR).patch ?? {};
    expect(diff).toContain(line.slice(0, 8));
    expect(diff).not.toContain('hunter');
  });

  test('is masked in a sentence that quotes it from the wrong place', () => {
    const before = pair(['command: --requirepass hunter2'], ['command: --replicaof hunter2 6379']);
    const next = nextStart({ 'compose.yaml': before }, PAIR);
    expect(render(next.problems[0]?.what ?? text(''))).toContain('would look for the master at •••:6379');
    expect(JSON.stringify({ ...next, patch: { ...next.patch, patchedFiles: [] } })).not.toContain('hunter2');
  });

  test('that is the name of a service is masked only where it is the password', () => {
    const before = pair(['command: --requirepass master'], [FOLLOWS]);
    expect(nextStart({ 'compose.yaml': before }, PAIR).patch?.diff).toContain(
      '+    command: redis-server --replicaof master 6379 --masterauth •••',
    );
  });
});

describe('a line is added', () => {
  const watching = (...lines: string[]) =>
    compose(service('replica', 'command: --replicaof master 6379'), service('s', ...lines));
  const NODES = { ...PAIR, s: 'sentinel' } as const;
  const [MONITOR, RESOLVE] = ['sentinel monitor main master 6379 2', 'sentinel resolve-hostnames yes'];

  test.each<[string, string[], string, string]>([
    [
      'to commands on one line',
      [`command: sh -c 'echo "${MONITOR}" > /s.conf && redis-sentinel /s.conf'`],
      '> /s.conf',
      `> /s.conf && echo "${RESOLVE}" >> /s.conf`,
    ],
    [
      'to commands on their own lines',
      [
        'command: >',
        `  sh -c "echo 'port 26379' > /s.conf &&`,
        `  echo '${MONITOR}' >> /s.conf &&`,
        '  redis-sentinel /s.conf"',
      ],
      `2' >> /s.conf`,
      `2' >> /s.conf &&\n      echo '${RESOLVE}' >> /s.conf`,
    ],
    [
      'to a here-document',
      [
        'command:',
        '  - sh',
        '  - -c',
        '  - |',
        '    cat <<EOF > /s.conf',
        `    ${MONITOR}`,
        '    EOF',
        '    redis-server /s.conf --sentinel',
      ],
      MONITOR,
      `${RESOLVE}\n        ${MONITOR}`,
    ],
    [
      'to a format of printf',
      [`command: [sh, -c, 'printf "${MONITOR}\\n" > /s.conf; redis-sentinel /s.conf']`],
      '2\\n',
      `2\\n${RESOLVE}\\n`,
    ],
    [
      'to the arguments of printf',
      [`command: [sh, -c, 'printf "%s\\n" "${MONITOR}" > /s.conf; redis-sentinel /s.conf']`],
      '2"',
      `2" "${RESOLVE}"`,
    ],
    [
      'to commands in braces',
      [
        'command:',
        '  - sh',
        '  - -c',
        '  - |',
        '    if [ ! -f /s.conf ]; then',
        `      { echo "${MONITOR}"; } > /s.conf`,
        '    fi',
        '    exec redis-sentinel /s.conf',
      ],
      '2"',
      `2" && echo "${RESOLVE}"`,
    ],
  ])('%s', (_, lines, old, changed) => {
    const before = watching(...lines);
    expect(patched(nextStart({ 'compose.yaml': before }, NODES))).toEqual({
      'compose.yaml': before.replace(old, changed),
    });
  });

  test('with the line ends of its file', () => {
    const files = {
      'compose.yaml': watching('volumes: [./s:/conf]', 'command: redis-sentinel /conf/s.conf'),
      's/s.conf': `port 26379\r\n${MONITOR}`,
    };
    expect(patched(nextStart(files, { ...PAIR, s: { role: 'sentinel', downAfterMs: 5000 } }))).toEqual({
      's/s.conf': `port 26379\r\n${RESOLVE}\r\n${MONITOR}\r\nsentinel down-after-milliseconds main 5000`,
    });
  });

  test('not for a sentinel older than 6.2, which does not know it', () => {
    const files = {
      'compose.yaml': watching('volumes: [./s:/conf]', 'command: redis-sentinel /conf/s.conf'),
      's/s.conf': MONITOR,
    };
    expect(nextStart(files, NODES, { version: '6.0.9' }).problems).toEqual([]);
  });
});

test('the diff names its files and services, and applies', () => {
  const { patch } = nextStart(
    { 'compose.yaml': withReplica('command: redis-server --replicaof localhost 6379', 'restart: always') },
    PAIR,
  );
  expect(patch?.diff.split('\n')).toEqual([
    '--- a/compose.yaml',
    '+++ b/compose.yaml',
    '@@ -5,3 +5,3 @@ replica',
    '     image: redis:8.0',
    '-    command: redis-server --replicaof localhost 6379',
    '+    command: redis-server --replicaof master 6379',
    '     restart: always',
  ]);
  expect(applyPatch(patch?.patchedFiles[0]?.before ?? '', `${patch?.diff}\n`)).toBe(
    patch?.patchedFiles[0]?.after,
  );
});
