import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { readText } from '../../../fixtures/offline/project-files';

const folder = join(__dirname, '../../../../docs/pictures');
/** A page that shows them all is still to be loaded in a moment. */
const MAX_BYTES = 3 * 1024 * 1024;

describe('the pictures of README and the guides', () => {
  const files = readdirSync(folder);
  const bytes = (name: string) => readFileSync(join(folder, name));

  it('are all shown there', () => {
    const pages = ['README.md', 'docs/guide.md', 'docs/start.zh-cn.md'].map(readText).join('');
    for (const name of files) expect(pages).toContain(`pictures/${name})`);
  });

  it('are small enough, and two of them are animated', () => {
    expect(files.reduce((sum, name) => sum + bytes(name).length, 0)).toBeLessThan(MAX_BYTES);
    expect(files.filter((name) => bytes(name).includes('acTL'))).toEqual([
      'failover.png',
      'machine-failure.png',
    ]);
  });

  it('begin in the README with the failover, which has at most 1.5 MB', () => {
    expect(/^!\[.*\]\((.*)\)$/m.exec(readText('README.md'))?.[1]).toBe('docs/pictures/failover.png');
    expect(bytes('failover.png').length).toBeLessThanOrEqual(1_500_000);
  });
});
