import { expect, onTestFinished, test } from 'vitest';
import { topologyArgsForSuggestion } from '../../../src/cli/core/advice';
import { UsageError } from '../../../src/cli/core/arguments/usage-error';
import { connectionOptionsToRepeat } from '../../../src/cli/core/options';
import { findingLines } from '../../../src/cli/diagnosis/finding-lines';
import { statusLines } from '../../../src/cli/diagnosis/status-lines';
import { topologyHealthWithFindings } from '../../../src/core/model/health/topology-health';
import type { ClientAccess, ClientOrigin } from '../../../src/core/model/observed/client-access';
import type { NextStartPrediction } from '../../../src/core/model/observed/next-start';
import type { TopologySnapshot } from '../../../src/core/model/snapshot';
import { render, text } from '../../../src/core/model/text';
import { evaluateRulesWithoutDelay } from '../../../src/diagnosis/findings/evaluate-rules';
import { evaluateFailoverConditions } from '../../../src/diagnosis/findings/outlook/failover-conditions';
import {
  answering,
  changed,
  cluster,
  findingsOf,
  peersOf,
  replication,
  replicaWith,
  sentinelSays,
  watched,
} from '../../fixtures/offline/broken';
import { master, observed, topology, view } from '../../fixtures/offline/observed';
import { inTerminal } from './terminal';

test('the command that repairs a finding can be pasted into a shell, whatever its topology is called', () => {
  const open = [{ slot: 5, kind: 'migrating', peerId: 'gone' }] as const;
  const seen = view('a', { a: [[0, 16383]] });
  const node = observed(0, master(1, [], seen && { ...seen, open }));
  const found = { ...topology('cluster', [node]), name: 'shop; (cache)' };
  const printed = findingLines(evaluateRulesWithoutDelay(found, 1), found);
  expect(printed).toContainEqual(
    expect.stringMatching(/redis-topology-lab repair 'shop; \(cache\)' open-slots-[0-9a-f]{6}$/),
  );
});

function printed(t: TopologySnapshot, isBrief = true, next?: NextStartPrediction): string[] {
  const findings = findingsOf(t);
  const status = {
    nextStart: next,
    topology: t,
    name: t.name,
    findings,
    health: topologyHealthWithFindings(t, findings),
    failoverConditions: evaluateFailoverConditions(t, findings),
  };
  return statusLines(status, isBrief).join('\n').split('\n');
}

const TRIED = { canConnect: 'yes', wasConnectionTried: true } as const;
const FAILS = { canConnect: 'no', wasConnectionTried: false, reason: text('it is sent astray') } as const;
const CLOSED = { ...FAILS, isIntentionallyClosed: true };

function clientLines(changes: Partial<ClientAccess>, isBrief = true, clientOrigin?: ClientOrigin): string[] {
  const t = cluster();
  const clientAccess = { localHostName: 'vm', host: TRIED, container: CLOSED, remote: CLOSED, ...changes };
  const health = topologyHealthWithFindings(t, []);
  const status = { topology: t, name: t.name, findings: [], health, failoverConditions: [] };
  const lines = statusLines({ ...status, clientAccess, clientOrigin }, isBrief);
  return lines.slice(1, lines.indexOf('')).map((line) => line.trim());
}

test('that clients can connect is one short line, unless the three places are asked for', () => {
  expect(clientLines({})).toEqual(['Clients can connect from here']);
  expect(clientLines({}, false)).toHaveLength(3);
  expect(clientLines({}, true, 'container')).toHaveLength(3);
});

test('the three places appear when one that matters fails', () => {
  expect(clientLines({ host: FAILS })).toHaveLength(3);
  expect(clientLines({ container: FAILS })).toHaveLength(3);
  expect(clientLines({ remote: FAILS })).toEqual([
    'Clients can connect from here, but not from other machines',
    'A client on another machine: cannot connect (worked out): it is sent astray',
  ]);
});

test.each([
  [{ ...TRIED, wasConnectionTried: false }, 'can connect (worked out)'],
  [
    { ...TRIED, reason: text('only for reads') },
    'can connect (tried from the computer “vm”), but only for reads',
  ],
  [{ ...FAILS, canConnect: 'unknown' }, 'unknown (not tried): it is sent astray'],
] as const)('the line on clients claims no more than was tried: %#', (host, verdict) => {
  expect(clientLines({ host })).toEqual([`A client on this machine: ${verdict}`]);
});

const withHole = () => cluster({ slots: (id) => (id === 'a' ? [[0, 5000]] : undefined) });

test('one fault is told once, first, in 25 lines that end with the next command', () => {
  const what = render(findingsOf(withHole())[0]?.what ?? expect.unreachable());
  const lines = printed(withHole());
  expect(lines.flatMap((line, i) => (line.includes(what) ? i : []))).toEqual([0]);
  expect(lines.filter((line) => line.includes('redis-topology-lab'))).toEqual([
    'To see the repair: redis-topology-lab repair t',
  ]);
  expect(lines.at(-1)).toContain('To see the repair');
  expect(lines.length).toBeLessThanOrEqual(25);
});

/** Three sentinels that remember three others, and so have no majority. */
function withStaleSentinels(): TopologySnapshot {
  const gone = [24, 25, 26].map((n) => ({
    ip: `10.0.0.${n}`,
    port: 26379,
    runId: `g${n}`,
    flags: ['s_down', 'sentinel'],
    msSinceLastHello: 60_000,
  }));
  const quorumVerdict =
    'NOQUORUM 3 usable Sentinels. Not enough available Sentinels to reach the majority and authorize a failover';
  const says = (n: number) =>
    answering(sentinelSays(n, { otherSentinels: [...peersOf(n), ...gone], ckquorumReply: quorumVerdict }));
  const t = changed(watched(), { n3: says(3), n4: says(4), n5: says(5) });
  const remembered = gone.map(({ ip, port }, i) => ({
    ...observed(
      6 + i,
      { kind: 'notAsked', reason: 'elsewhere' },
      { intendedRole: 'sentinel', shard: undefined },
    ),
    ...{ name: `${ip}:${port}`, host: ip, port, container: undefined },
  }));
  return { ...t, origin: 'discovered', nodes: [...t.nodes, ...remembered] };
}

const GOOD_START: NextStartPrediction = {
  ...{ files: [], wereFilesRead: true, predictedNodeIds: [], problems: [], notChecked: [], edits: [] },
  ...{ obstacle: undefined, patch: undefined },
  outlook: ['Master.', 'Sentinels.', 'Data.', 'Addresses.'].map((one) => text(one)),
};

test('forgotten sentinels are one problem, which fits 25 lines of 80 columns, and --verbose has the rest', () => {
  inTerminal(80);
  const lines = printed(withStaleSentinels(), true, GOOD_START);
  expect(lines.join(' ')).toContain('does not exist');
  expect(lines.join(' ')).not.toMatch(/\(and \d/);
  expect(lines.length).toBeLessThanOrEqual(25);
  const all = printed(withStaleSentinels(), false, GOOD_START);
  expect(all.join(' ')).toMatch(/… n3, n4, n5: sentinel · NOQUORUM.*Addresses\./);
  const footnotes = all.slice(all.findIndex((line) => line.startsWith('… ')));
  expect(
    [...lines, ...footnotes.slice(0, footnotes.indexOf(''))].filter(({ length }) => length > 80),
  ).toEqual([]);
});

test('status omits good news about the next start only if there is a fault', () => {
  expect(printed(withHole(), true, GOOD_START).join()).not.toContain('docker compose down');
  expect(printed(cluster(), true, GOOD_START)).toContain('  Addresses.');
});

test('a repair that several nodes need is told once', () => {
  const writable = answering(replicaWith(0, { readOnly: false }));
  const t = changed(replication(), { n1: writable, n2: writable });
  const [first = expect.unreachable()] = findingsOf(t);
  const findings = ['t/n1', 't/n2'].map((id) => ({ ...first, id: `${first.rule}/${id}`, nodes: [id] }));
  const repairs = (isBrief: boolean) =>
    findingLines(findings, t, { isBrief, endsWithRepairCommand: true }).filter((line) =>
      line.includes('Repair:'),
    );
  expect([repairs(true).length, repairs(false).length]).toEqual([1, 2]);
});

test('the conditions of a failover are listed only with --verbose, and a healthy topology gets no command', () => {
  const condition = 'Every master has a replica that can be elected';
  expect(printed(cluster()).join()).not.toContain(condition);
  expect(printed(cluster()).at(-1)).toMatch(/^Would an automatic failover work\?/);
  expect(printed(cluster(), false).join()).toContain(condition);
});

test('the next command repeats the options that lead to the same servers, and no others', () => {
  const args =
    '--engine built-in status shop --password-env=PW --verbose --complete --user ops -- --engine x';
  expect(connectionOptionsToRepeat(args.split(' ')).join(' ')).toBe(
    '--engine built-in --password-env=PW --complete --user ops',
  );
});

test.each(['--password-file -', '--password-file=-'])(
  'after %s the next command asks for the password, instead of waiting for input in silence',
  (option) =>
    expect(connectionOptionsToRepeat(`status shop ${option}`.split(' '))).toEqual(['--ask-password']),
);

test('no suggested command shows the password of an engine’s address', () => {
  const { argv } = process;
  onTestFinished(() => {
    process.argv = argv;
  });
  process.argv = ['node', 'main.js', 'reshard', 'demo', '--engine', 'ssh://me:hunter2@host'];
  const { exampleLine: example } = new UsageError(text('--to is missing'), {
    exampleArgs: ['reshard', 'demo'],
  });
  for (const command of [example, topologyArgsForSuggestion('demo')]) {
    expect(command).toContain('@host');
    expect(command).not.toContain('hunter2');
  }
});
