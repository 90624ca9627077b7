import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { Failure, formatFailure } from '../../../../src/core/model/failure';
import { withLocalizedNameLists } from '../../../../src/core/model/joined-names';
import { joinTexts, nameList, render, type Translate, text } from '../../../../src/core/model/text';
import { readJson, readText } from '../../../fixtures/offline/project-files';
import { chineseStyleProblems } from '../../../lab/chinese-style';
import { projectDir } from '../../../lab/paths';

describe('the check of Chinese', () => {
  it.each([
    '两个副本',
    '监视主节点',
    '分配槽位',
    '主节点,从节点',
    '节点 a, b 已停止',
    'a: 已停止',
    '**结果**:正常',
    '已停止.',
    '节点 \\(a\\)',
    '```\na\n```\n从库\n```\nb\n```',
  ])('rejects %j', (markdown) => {
    expect(chineseStyleProblems(markdown)).not.toEqual([]);
  });

  it.each([
    '## 1. 从节点 a:6379 有 1,000 个键。',
    '被监视的键',
    '执行 `SET 副本 a, b`。',
    '````\n```\n副本,\n````',
    '见![图](a.png)',
    '| 角色 | myself, master |',
  ])('accepts %j', (markdown) => {
    expect(chineseStyleProblems(markdown)).toEqual([]);
  });
});

describe('our terms and Chinese punctuation', () => {
  it.each(['l10n/bundle.l10n.zh-cn.json', 'package.nls.zh-cn.json'])('are used in %s', (file) => {
    expect(Object.values(readJson<Record<string, string>>(file)).flatMap(chineseStyleProblems)).toEqual([]);
  });

  it('have one word for a backup', () => {
    const read = (file: string) => Object.entries(readJson<Record<string, string>>(file));
    const titles = readJson<Record<string, string>>('package.nls.zh-cn.json');
    const pairs = [
      ...read('l10n/bundle.l10n.zh-cn.json'),
      ...read('package.nls.json').map(([key, english]) => [english, titles[key]]),
    ];
    expect(
      pairs.filter(
        ([english, words]) => /\bback(ed)? ?ups?\b/i.test(`${english}`) && !words?.includes('备份'),
      ),
    ).toEqual([]);
  });

  it.each(readdirSync(join(projectDir, 'docs')).filter((name) => name.endsWith('.zh-cn.md')))(
    'are used in docs/%s',
    (page) => {
      expect(chineseStyleProblems(readText(`docs/${page}`))).toEqual([]);
    },
  );
});

describe('punctuation between pieces', () => {
  const bundle = readJson<Record<string, string>>('l10n/bundle.l10n.zh-cn.json');
  const chinese: Translate = (template) => bundle[template] ?? template;
  const down = text('{0} is down', 'a');
  const advice = text('Enter a whole number.');

  it.each([
    ['a, b, c', 'a、b、c', nameList(['a', 'b', 'c'])],
    ['a is down, b', 'a 已下线，b', text('{0}, {1}', down, 'b')],
    ['a is down; b; c', 'a 已下线；b；c', joinTexts([down, 'b', 'c'], '; ')],
    ['a is down (b). c', 'a 已下线（b）。c', text('{0} ({1}). {2}', down, 'b', 'c')],
    ['1. a is down', '1. a 已下线', text('{0}. {1}', 1, down)],
    ['a is down: ERR x, y: z', 'a 已下线：ERR x, y: z', text('{0}: {1}', down, 'ERR x, y: z')],
    ['Enter a whole number. a is down', '请输入整数。a 已下线', text('{0} {1}', advice, down)],
  ])('is “%s” in English and “%s” in Chinese', (english, translated, words) => {
    expect(words && [render(words), render(words, chinese)]).toEqual([english, translated]);
  });

  it.each([
    ['demo-1, demo-2', 'demo-1、demo-2'],
    ['0–99, 200, …', '0–99、200、…'],
    ['10.0.0.2:6379, conf/a.conf', '10.0.0.2:6379、conf/a.conf'],
    ['CONFIG SET, a (not found)', 'CONFIG SET、a (not found)'],
    ['ERR no such key, try again', 'ERR no such key, try again'],
    ['get(a, b)', 'get(a, b)'],
  ])('turns the joined argument “%s” into “%s”, at any depth', (joined, translated) => {
    const words = withLocalizedNameLists(text('{0}', text('These nodes are stopped: {0}', joined)));
    expect(render(words)).toBe(`These nodes are stopped: ${joined}`);
    expect(render(words, chinese).split('：')[1]).toBe(translated);
  });

  it('stays as it is in what a text quotes', () => {
    expect(render(withLocalizedNameLists(text('Delete the backup "{0}"?', 'a, b')), chinese)).toContain(
      '“a, b”',
    );
  });

  it('is Chinese in a failure', () => {
    const failure = new Failure(down, { why: 'ERR', next: advice });
    expect(formatFailure(failure, chinese)).toBe('a 已下线：ERR。请输入整数。');
  });
});
