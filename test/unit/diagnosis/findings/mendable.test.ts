import { expect, test } from 'vitest';
import { findCurrentFinding, type RepairableFinding } from '../../../../src/core/model/rules/rule';
import { text } from '../../../../src/core/model/text';

const finding = (rule: string, about: string): RepairableFinding => ({
  id: `${rule}/${about}`,
  rule,
  subjectKey: about,
  since: 0,
  severity: 'error',
  what: text('Stop'),
  why: text('Stop'),
  nodes: [],
  evidence: [],
  remedy: { kind: 'action', repair: { kind: 'spreadReplicas' } },
});
const three = finding('unwritable-file', 'c/s1 c/s2 c/s3');
const other = finding('tilt', 'c/s1');

test.each([
  ['itself', [other, three], three.id, three],
  ['what has grown since', [other, three], 'unwritable-file/c/s1 c/s2', three],
  [
    'what has shrunk since',
    [finding('unwritable-file', 's2')],
    'unwritable-file/s1 s2',
    'unwritable-file/s2',
  ],
  ['nothing, when it is gone', [other], three.id, undefined],
  [
    'nothing, when only others have it',
    [finding('unwritable-file', 's9')],
    'unwritable-file/s1 s2',
    undefined,
  ],
])('the id of an earlier finding resolves to %s', (_, now, id, wanted) => {
  const found = findCurrentFinding(now, id);
  expect(typeof wanted === 'string' ? found?.id : found).toBe(wanted);
});
