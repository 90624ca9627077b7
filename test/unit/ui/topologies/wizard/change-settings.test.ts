import { expect, test } from 'vitest';
import { defaultSpec } from '../../../../../src/core/model/spec';
import { askForSettingChanges } from '../../../../../src/ui/topologies/wizard/changes';
import type { WizardContext } from '../../../../../src/ui/topologies/wizard/draft';
import { beginShowing, input } from '../../../../fixtures/offline/fake-vscode';

test('after a rejected line, the list still has all that was entered, and the line can be corrected', async () => {
  beginShowing();
  const current = defaultSpec('replication', 'shop', 'redis:8.0');
  const fields = { maxmemoryMb: 64, extraConfig: ['hz 20', 'appendfsync often'] };
  const earlier = { fields, spec: { ...current, ...fields } };
  const done = askForSettingChanges({} as WizardContext, current, 'extraConfig', earlier);
  (await input(1)).choose('appendfsync often');
  const line = await input(2);
  line.type('appendfsync always');
  line.enter();
  (await input(3)).choose('Done');
  (await input(4)).choose('Review and Apply');
  expect((await done).fields).toEqual({ maxmemoryMb: 64, extraConfig: ['hz 20', 'appendfsync always'] });
});
