import { expect, test } from 'vitest';
import { render } from '../../../../src/core/model/text';
import { summarizeSpec } from '../../../../src/topologies/create/spec-summary';
import { draftWithShape, initialWizardDraft } from '../../../../src/ui/topologies/wizard/draft';
import { wizardOptionRows } from '../../../../src/ui/topologies/wizard/options';

const plain = initialWizardDraft([]);
const wanted = { ...plain, spec: { ...plain.spec, image: 'redis:8.0', tls: true as const } };

test('the options and the summary say whether servers speak TLS', () => {
  const shown = ({ spec }: typeof plain) => wizardOptionRows(spec).find(({ id }) => id === 'tls');
  expect([plain, wanted].map((draft) => render(shown(draft)?.value ?? { key: '', args: [] }))).toEqual([
    'none',
    'required',
  ]);
  expect(render(summarizeSpec(wanted.spec))).toContain('required');
  expect(render(summarizeSpec(plain.spec))).not.toContain('TLS');
});

test('changing the shape keeps TLS on, and does not turn it on', () => {
  expect(draftWithShape(wanted, 'cluster').spec.tls).toBe(true);
  expect('tls' in draftWithShape(plain, 'cluster').spec).toBe(false);
});
