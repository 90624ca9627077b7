import { expect, test } from 'vitest';
import { commandLinePage } from './command-line-page';

test('docs/command-line.md matches the help of the commands; option -u updates it', async () => {
  await expect(await commandLinePage()).toMatchFileSnapshot('../../../docs/command-line.md');
});
