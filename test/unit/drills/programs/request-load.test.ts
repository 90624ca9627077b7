import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { programRunExpectations } from '../../../../src/cli/drills/drill-expectations';
import {
  collectRequestHeader,
  collectRequestStatuses,
  parseRequestRate,
  parseRequestUrlOption,
} from '../../../../src/cli/topologies/arguments/request-options';
import type { HttpRequestSummary } from '../../../../src/core/model/observed/drill-report';
import { render } from '../../../../src/core/model/text';
import { formatClusterRunCommand } from '../../../../src/drills/cluster-check/cluster-check-report';
import { describeRequests } from '../../../../src/drills/drill/with-programs/program-run';
import {
  HttpLoadGenerator,
  type HttpLoadOptions,
  requestsFailedUntil,
  summarizeRequests,
} from '../../../../src/drills/drill/with-programs/request-load';
import { programLabelOf, programLabelOfShellLine } from '../../../../src/drills/programs/child-program';

const request = (sentAt: number, tookMs: number, error?: string) => ({
  sentAt,
  endedAt: sentAt + tookMs,
  error,
});

const GOOD = [6000, 6250, 6500, 6750].map((at) => request(at, 10));

const expectation = (summary: HttpRequestSummary, limitMs: number) =>
  programRunExpectations(
    'node',
    { command: 'node', requests: { url: 'http://localhost:3000/cart', summary } },
    limitMs,
  )[1];

test('a URL is reported without its query', async () => {
  const { url } = await new HttpLoadGenerator(
    parseRequestUrlOption('http://localhost:3000/cart?token=secret'),
  ).finish(0);
  expect(url).toBe('http://localhost:3000/cart');
});

test('an interruption lasts from the first failed request until one is answered', () => {
  const summary = summarizeRequests([
    request(0, 10),
    request(1000, 10, 'status 500'),
    request(2000, 3000),
    ...GOOD,
  ]);
  expect(summary).toMatchObject({ sent: 7, failed: 1, slow: 1, longestOutageMs: 4000, recovered: true });
  expect(expectation(summary, 4000)).toMatchObject({
    title: 'http://localhost:3000/cart answers',
    failureMessage: undefined,
  });
  expect(expectation(summary, 3000)?.failureMessage).toContain('the limit is');
});

test('a server whose last requests fail does not pass, whatever the limit', () => {
  const summary = summarizeRequests([...GOOD, request(7000, 10, 'status 500')]);
  expect(expectation(summary, Infinity)?.failureMessage).toContain('status 500');
});

test('a URL that answers only once the fault is undone gets no tick', () => {
  const waiting = [request(0, 10), request(1000, 4100), request(2000, 3100), ...GOOD];
  expect(requestsFailedUntil(waiting, 5000)).toBe(true);
  expect(requestsFailedUntil([...waiting.slice(0, 3), request(4000, 10), ...GOOD], 5000)).toBe(false);
  expect(requestsFailedUntil(GOOD, 7000)).toBe(false);
  const summary = { ...summarizeRequests(waiting), hung: true };
  expect(expectation(summary, Infinity)?.failureMessage).toBe(
    'it answered again only after the fault was undone',
  );
});

/** @param statusOf is given the number of the request, and its Authorization header */
async function load(statusOf: (n: number, token?: string) => number, options: HttpLoadOptions) {
  let count = 0;
  const server = createServer(({ headers }, response) =>
    response.writeHead(statusOf(++count, headers.authorization)).end(),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const calls = new HttpLoadGenerator(
    new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`),
    {
      perSecond: 20,
      ...options,
    },
  );
  onTestFinished(() => {
    calls.stop();
    server.close().closeAllConnections();
  });
  await calls.start(0, { signal: new AbortController().signal, reportStep() {} } as never);
  await vi.waitUntil(() => count > 6, 10_000);
  return calls.finish(0);
}

test('a rate limit that the requests use up is no failure of the server, and is reported', async () => {
  const requests = await load((n) => (n > 2 ? 429 : 200), {});
  expect(requests.summary).toMatchObject({ failed: 0, limited: requests.summary.sent - 1 });
  expect(render(describeRequests(requests))).toContain('own requests hit a rate limit');
});

test('requests have their headers, and accepted statuses are answers', async () => {
  vi.stubEnv('API_TOKEN', 'Bearer abc');
  onTestFinished(() => void vi.unstubAllEnvs());
  const options = {
    headers: collectRequestHeader('Authorization=API_TOKEN'),
    acceptedStatuses: collectRequestStatuses('404,429'),
  };
  const { summary } = await load((n, token) => (token === 'Bearer abc' ? (n % 2 ? 404 : 429) : 401), options);
  expect([summary.failed, summary.limited]).toEqual([0, undefined]);
});

test.each([
  [() => collectRequestHeader('Authorization: Bearer abc'), 'Name the header and the variable'],
  [() => collectRequestHeader('Authorization=NOT_SET_ANYWHERE'), 'Set that variable'],
  [() => parseRequestRate('0'), 'from 0.5 to 100'],
  [() => parseRequestRate('fast'), 'from 0.5 to 100'],
  [() => collectRequestStatuses('2xx'), 'from 400 to 599'],
])('a wrong option for requests is refused (%#)', (parse, message) => {
  expect(parse).toThrow(message);
});

test.each(['localhost:3000', 'http://me:secret@localhost/', '/cart'])('%s is refused as a URL', (url) => {
  expect(() => parseRequestUrlOption(url)).toThrow('Use an http or https URL');
});

test.each([
  ['/usr/bin/node server.js --token secret', 'node server.js', '/usr/bin/node server.js …'],
  ['node -e code', 'node', 'node …'],
  ['sh worker.sh tok_4f9a', 'sh worker.sh', 'sh worker.sh …'],
  ['python3.12 /srv/worker.py secret', 'python3.12', 'python3.12 /srv/worker.py …'],
  ['./worker secret', 'worker', './worker …'],
  ['./worker run secret', 'worker', './worker …'],
  ['./worker eyJh.eyJz.SflK', 'worker', './worker …'],
  ['pytest test_cart.py secret', 'pytest test_cart.py', 'pytest test_cart.py …'],
  ['env TOKEN=secret node app.js', 'env', 'env …'],
  ['cargo run secret', 'cargo run', 'cargo run …'],
  ['npm start secret', 'npm start', 'npm start …'],
  ['npm.cmd run start:dev secret', 'npm.cmd run start:dev', 'npm.cmd run start:dev …'],
  ['npm test', 'npm test', 'npm test'],
])('reports name %s by its executable and script', (line, label, repeated) => {
  expect([programLabelOf(line.split(' ')), programLabelOfShellLine(line)]).toEqual([label, label]);
  expect(formatClusterRunCommand([], line.split(' '))).toBe(
    `redis-topology-lab run --shape cluster -- ${repeated}`,
  );
});

test.each([
  [' npm run start -- --token secret', 'npm run start'],
  ['TOKEN=secret PORT=1 node app.js', 'node app.js'],
  ['TOKEN="a secret \\" b" node app.js', 'node app.js'],
  ['TOKEN=$(echo secret word) node app.js', 'program'],
  ["$env:TOKEN='secret'; node app.js", 'program'],
])('the shell line %s is called %s', (line, label) => {
  expect(programLabelOfShellLine(line)).toBe(label);
});
