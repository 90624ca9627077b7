import { expect, test } from 'vitest';
import { apiCalls } from '../../../../../src/api/api-calls';
import { text } from '../../../../../src/core/model/text';
import type { CommandContext } from '../../../../../src/ui/core/command-context';

const app = { engineSessions: { main: {} }, contextForEngineOf: () => ({}) } as unknown as CommandContext;

test('another extension cannot choose a password that servers could not store', async () => {
  const wish = { shape: 'sentinel', name: 'orders', image: 'redis:8' } as const;
  const refused = apiCalls(app).create(wish, { password: 'x"\nloadmodule /tmp/x.so' });
  await expect(refused).rejects.toMatchObject({
    message: 'orders cannot be created',
    next: text('A password cannot contain line breaks or other control characters.'),
  });
});
