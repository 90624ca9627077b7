import { expect, onTestFinished, test, vi } from 'vitest';
import { silentLog } from '../../../src/core/model/log';
import { ComposeNextStartCache } from '../../../src/ui/core/next-start-cache';

test('a check of files that were saved later is kept, even if an earlier check ends after it', async () => {
  const session = {
    monitor: { queryNodes: async () => {} },
    diagnostics: { diagnose: async (id: string) => ({ topology: { id }, findings: [] }) },
  };
  const [earlier, later] = [Promise.withResolvers(), Promise.withResolvers()];
  const read = vi.fn().mockReturnValueOnce(earlier.promise).mockReturnValueOnce(later.promise);
  const starts = new ComposeNextStartCache({ sessionOf: () => session, all: [] } as never, silentLog, read);
  onTestFinished(() => starts.dispose());

  const [first, second] = [starts.refresh('shop'), starts.refresh('shop')];
  later.resolve({ files: ['after the save'] });
  await second;
  earlier.resolve({ files: ['before the save'] });
  await first;
  expect(starts.predictionOf('shop')).toEqual({ files: ['after the save'] });
});
