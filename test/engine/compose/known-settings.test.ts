// @module-tag docker
// @module-tag release
import { expect, test } from 'vitest';
import { KNOWN_SETTINGS } from '../../../src/core/model/config/known-settings';
import { ensureImages } from '../../lab/images';
import { inImage, PROBED_IMAGES, settingsOf, unite } from '../../lab/probe-settings';
import { pickOne, randomNumbers } from '../../lab/random';
import { compose, linterOf, MASTER_AT, SUBNET, server } from '../../unit/compose/lint/project';

function lint(image: string, conf: string) {
  const isSentinel = conf.includes('sentinel monitor') || conf.includes('port 26379');
  const start = isSentinel
    ? 'command: sh -c "cp /c.conf /tmp/c.conf && exec redis-sentinel /tmp/c.conf"'
    : server('/c.conf');
  const node = [`image: ${image}`, 'volumes: [./c.conf:/c.conf:ro]', start];
  const replica = server('--replicaof 10.5.0.10 6379');
  return linterOf({ 'compose.yaml': compose({ master: MASTER_AT, replica, node }, SUBNET), 'c.conf': conf })
    .result;
}

const isOfSettings = ({ rule }: { rule: string }): boolean => /^(invalid|unknown)-setting$/.test(rule);

test.each(PROBED_IMAGES)('the table takes all that %s takes', { timeout: 300_000 }, async (image) => {
  await ensureImages([image], () => {});
  const settings = settingsOf(image);
  expect(settings.size).toBeGreaterThan(150);
  for (const [name, form] of settings) {
    const known = KNOWN_SETTINGS.get(name);
    expect(known && unite([known, form]), name).toEqual(known ? unite([known]) : 'a known setting');
  }
  // Every setting with the value that the server itself reports.
  const script =
    '$SERVER >/dev/null & until $CLI ping >/dev/null 2>&1; do sleep 0.05; done; $CLI --csv config get "*"';
  const pairs = [...String(inImage(image, script, '')).matchAll(/"([^"]*)",("[^"]*")/g)];
  const lines = pairs
    .filter(([, name]) => !/^(replicaof|slaveof|dir)$/.test(name ?? ''))
    .map(([, name, value]) => `${name} ${value}`);
  const { problems, notChecked } = lint(image, `${lines.join('\n')}\nreplicaof 10.5.0.10 6379\n`);
  expect([problems.filter(isOfSettings), notChecked]).toEqual([[], []]);
});

const WORKING = [
  `port 6379
replicaof 10.5.0.10 6379
appendonly yes
appendfsync everysec
save 900 1
maxmemory 100mb
maxmemory-policy allkeys-lru
loglevel notice
protected-mode no
replica-priority 100
repl-timeout 60
dbfilename dump.rdb
tcp-keepalive 300`,
  `port 26379
sentinel monitor main 10.5.0.10 6379 1
sentinel down-after-milliseconds main 5000
sentinel failover-timeout main 60000
sentinel parallel-syncs main 1
sentinel resolve-hostnames yes`,
].map((conf) => conf.split('\n'));

/** The slips of a beginner, each on the words of one line. `at` is a number from 0 to 1. */
const SLIPS: readonly ((words: string[], at: number) => string[])[] = [
  (words, at) => inWord(words, at, (word, i) => word.slice(0, i) + word.slice(i + 1)),
  (words, at) => inWord(words, at, (word, i) => word.slice(0, i + 1) + word.slice(i)),
  (words, at) => words.toSpliced(Math.floor(at * words.length), 1),
  (words, at) => [...words, pickOne(['yes', '1', 'ms', '# why'], at) ?? ''],
  (words, at) => words.with(-1, pickOne(['true', 'on', 'off', '5s', '1.5', '-1'], at) ?? ''),
  (words, at) => [words.slice(0, 2).join(pickOne(['=', ': ', ''], at)), ...words.slice(2)],
  (words) => words.map((word) => word.replaceAll('-', '_')),
  (words) => words.map((word) => word.toUpperCase()),
  (words) => words.with(-1, `"${words.at(-1)}`),
];

function inWord(words: string[], at: number, change: (word: string, i: number) => string): string[] {
  const whole = words.join(' ');
  return change(whole, Math.floor(at * whole.length)).split(' ');
}

test('of 200 damaged configurations, none that starts gets an error, and at least nine in ten of the others do', {
  timeout: 300_000,
}, () => {
  const random = randomNumbers(Number(process.env.DAMAGE_SEED ?? 1));
  const damaged = Array.from({ length: 200 }, () => {
    const lines = pickOne(WORKING, random() * 0.8) ?? [];
    const at = Math.floor(random() * lines.length);
    const line = pickOne(SLIPS, random())?.(lines[at]?.split(' ') ?? [], random()).join(' ') ?? '';
    return { line, conf: lines.with(at, line) };
  });
  // A server has started once it has written its PID file.
  const script = `while IFS= read -r conf; do
    case $conf in *sentinel*) mode=--sentinel ;; *) mode= ;; esac
    rm -rf ./*; printf '%s\\n' "$conf" | tr '|' '\\n' >c.conf
    $SERVER c.conf $mode --pidfile pid >/dev/null 2>&1 </dev/null &
    while kill -0 $! 2>/dev/null && [ ! -s pid ]; do sleep 0.01; done
    sleep 0.03; kill -9 $! 2>/dev/null; wait $! 2>/dev/null; echo $?
  done`;
  const input = damaged.map(({ conf }) => `${conf.join('|')}\n`).join('');
  const codes = String(inImage('redis:8.0', script, input))
    .trim()
    .split('\n');
  expect(codes).toHaveLength(200);
  const judged = damaged.map(({ line, conf }, i) => ({
    line,
    starts: codes[i] === '137',
    ...lint('redis:8.0', `${conf.join('\n')}\n`),
  }));
  // A server that starts with another master's address or role is still wrong, which other rules say.
  const falseErrors = judged.filter(
    ({ starts, problems }) =>
      starts &&
      problems.some(
        (one) => one.severity === 'error' && one.rule !== 'master-address' && one.rule !== 'sentinel-quorum',
      ),
  );
  const exits = judged.filter(({ starts }) => !starts);
  const unnoticed = exits.filter(({ problems, notChecked }) => problems.length + notChecked.length === 0);
  process.stdout.write(
    `${exits.length} exit; unnoticed: ${JSON.stringify(unnoticed.map(({ line }) => line))}\n`,
  );
  expect(falseErrors.map(({ line }) => line)).toEqual([]);
  expect(exits.length).toBeGreaterThan(100);
  expect(unnoticed.length).toBeLessThanOrEqual(exits.length / 10);
});
