// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of a shell
// What discovery tries in order to connect, where it cannot follow a start.
import { describe, expect, test } from 'vitest';
import { guessServerCommandsInScript, guessServerFromCommand } from '../../../../src/core/startup/guess';
import {
  configFileArgOf,
  isSentinelCommand,
  optionsToConfigLines,
} from '../../../../src/core/startup/server-command';
import { containerWith } from './container';

function guessed(command: readonly string[]) {
  const guess = guessServerFromCommand(containerWith(command, { PW: 'secret', PORT: '6400', D: '/a b' }));
  return (
    guess && {
      sentinel: isSentinelCommand(guess.command),
      several: guess.mayStartSeveral,
      configFile: configFileArgOf(guess.command)?.value,
      options: optionsToConfigLines(guess.command),
    }
  );
}

describe('a command line', () => {
  const plain = { sentinel: false, several: false, configFile: undefined, options: '' };

  test.each([
    ['docker-entrypoint.sh redis-server', plain],
    ['docker-entrypoint.sh redis-server -', plain],
    [
      'docker-entrypoint.sh redis-server /etc/r.conf --port 7000 --port 7001',
      { ...plain, configFile: '/etc/r.conf', options: 'port "7000"\nport "7001"' },
    ],
    ['/usr/bin/valkey-server --requirepass x', { ...plain, options: 'requirepass "x"' }],
    ['redis-sentinel /s.conf', { ...plain, sentinel: true, configFile: '/s.conf' }],
    [
      'redis-server s.conf --sentinel',
      { ...plain, sentinel: true, configFile: 's.conf', options: 'sentinel' },
    ],
    ['node server.js', undefined],
  ])('%s', (line, read) => {
    expect(guessed(line.split(' '))).toEqual(read);
  });

  test('is read inside a shell’s argument, with variables, up to the next command', () => {
    const line = 'a=(1); exec redis-server "/a.conf" --requirepass "${PW}" --port $PORT 2>&1 && sleep 1';
    expect(guessed(['sh', '-c', line])).toEqual({
      ...plain,
      configFile: '/a.conf',
      options: 'requirepass "secret"\nport "6400"',
    });
  });

  test('has the words that a shell makes, and none for a variable that a script may set', () => {
    const line = 'redis-server --replicaof ${H:-master} 6379 --dir "$D"/db --port $OWN';
    expect(guessed(['sh', '-c', line])?.options).toBe('replicaof "master" "6379"\ndir "/a b/db"\nport ""');
  });

  test.each([
    ['redis-server --port 7000 & redis-server --port 7001', true],
    ['for p in 7000 7001; do redis-server --port $p; done', true],
    ['redis-server --daemonize yes; sleep 9', true],
    ['echo x && exec redis-server', false],
  ])('%s may start several: %s', (script, several) => {
    expect(guessed(['sh', '-c', script])?.several).toBe(several);
  });
});

test('a script has a guess for each command that starts a server', () => {
  const script = [
    '# redis-server old.conf',
    'until ping redis-sentinel; do echo "redis-server is late"; done\r',
    'case $1 in',
    '  a) exec gosu redis /usr/bin/redis-server \\',
    '    a.conf ;;',
    '  *) if x; then redis-sentinel "b.conf"; fi ;;',
    'esac',
  ].join('\n');
  const files = guessServerCommandsInScript(script, containerWith([])).map(
    (command) => configFileArgOf(command)?.value,
  );
  expect(files).toEqual(['a.conf', 'b.conf']);
});
