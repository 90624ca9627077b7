import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import type { TopologyShape } from '../../src/core/model/spec';
import { render, type Text, text } from '../../src/core/model/text';

const bundle = JSON.parse(readFileSync('l10n/bundle.l10n.zh-cn.json', 'utf8')) as Record<string, string>;

export const inChinese = (words: Text): string => render(words, (template) => bundle[template] ?? template);

const LINKED = /role:master connected_slaves:2 (.*?role:slave .*?master_link_status:up){2}/;
const SAME_VALUE = /> (GET \S+ "[^"]*")( \S+> \1){2}/;

/** What the servers must have said, by the title under which a report shows it. */
const EXPECTED: Readonly<Record<TopologyShape, Readonly<Record<string, RegExp>>>> = {
  replication: {
    'Roles before the setup': /(INFO replication role:master connected_slaves:0.*?){3}/,
    'Roles once replication is set up': LINKED,
    'The key on each node': SAME_VALUE,
    'Replicas refuse writes': /(> SET .*?\(error\) READONLY.*?){2}/,
  },
  sentinel: {
    'The file sentinel.conf': /sentinel monitor mymaster \S+ \d+ 2 .*down-after-milliseconds mymaster \d+/,
    'The sentinels can reach their quorum': /(OK 3 usable.*?){3}/,
    'Roles once replication is set up': LINKED,
    'The sentinels’ log, and the failover’s timeline':
      /\+monitor .*\+sdown .*\+odown .*\+switch-master .* 0\.00 \+sdown .*\d \+promoted-slave .*\.\d\d \+switch-master/,
    'Roles while the old master is down': /role:master .*role:slave .*GET-MASTER-ADDR-BY-NAME mymaster 1\)/,
    'The old master returns as a replica': LINKED,
    'The key on each node after the failover': SAME_VALUE,
  },
  cluster: {
    'The cluster’s state before the setup': /CLUSTER INFO cluster_state:fail .*known_nodes:1 /,
    'The cluster’s state after the setup': /CLUSTER INFO cluster_state:ok cluster_slots_assigned:16384/,
    'The cluster’s nodes': /CLUSTER NODES(?=(.*? slave [\da-f]{40}){3})(.*?connected \d+-\d+){3}/,
    'Who serves which slots': /CLUSTER SLOTS .*\(integer\) 0 .*\(integer\) 16383/,
    'A redirection': /KEYSLOT \S+ \(integer\) (\d+) .*\(error\) MOVED \1 /,
  },
};

const TITLES: Readonly<Record<TopologyShape, string>> = {
  replication: 'Replication',
  sentinel: 'Sentinel',
  cluster: 'Cluster',
};

/** Asserts that a report, as Markdown or HTML and in either language, has a chapter with all evidence for each shape. */
export function expectEvidence(
  report: string,
  shapes: readonly TopologyShape[] = ['replication', 'sentinel', 'cluster'],
): void {
  const say = report.includes(inChinese(text('Redis exercise report')))
    ? inChinese
    : (words: Text) => render(words);
  const isHtml = report.startsWith('<!DOCTYPE');
  const plain = (part: string): string =>
    (isHtml
      ? part.replace(/<[^>]*>/g, ' ').replace(/&#(\d+);/g, (_, code) => String.fromCharCode(Number(code)))
      : part.replace(/[`|\\]/g, '')
    ).replace(/\s+/g, ' ');
  const split = (part: string, level: number): string[] =>
    part.split(isHtml ? `<h${level}>` : `\n${'#'.repeat(level)} `).slice(1);
  for (const shape of shapes) {
    const chapter = split(report, 2).find((one) => one.split('\n', 1)[0]?.includes(say(text(TITLES[shape]))));
    const parts = split(chapter ?? '', 3);
    expect(parts, `the parts of the chapter on ${shape}`).toHaveLength(6);
    const [, environment = '', steps = '', verification = '', result = ''] = parts;
    expect(
      plain(environment).match(/ [\d.]+:\d+ \d+ .*? [\da-f]{8,12}(?= )/g),
      'the table of containers',
    ).toHaveLength(shape === 'replication' ? 3 : 6);
    expect(result, 'the diagram').toContain(isHtml ? 'class="box replica"' : '└── ');
    const checks = split(verification, 4).map(plain);
    const under = (title: string): string =>
      checks.find((one) =>
        one.includes(`${say(text(title))} ${say(text('Collected by Topology Lab, {0}', ''))}`),
      ) ?? '';
    for (const [title, replies] of Object.entries(EXPECTED[shape]))
      expect(under(title), title).toMatch(replies);
    if (shape !== 'sentinel') continue;
    const [, oldMaster] =
      /(\S+)> INFO replication role:master/.exec(under('Roles once replication is set up')) ?? [];
    expect(under('The old master returns as a replica')).toContain(
      `${oldMaster}> INFO replication role:slave`,
    );
    expect(plain(steps)).toMatch(/(docker (stop|kill|pause)|> shutdown) .*docker (start|unpause) /i);
  }
}
