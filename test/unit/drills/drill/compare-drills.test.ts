import { expect, test } from 'vitest';
import type { DrillReport } from '../../../../src/core/model/observed/drill-report';
import { render } from '../../../../src/core/model/text';
import { isDrillReport } from '../../../../src/core/stored/activity';
import { compareDrills, findBaselineDrill } from '../../../../src/drills/drill/compare-drills';
import { sentinelDrill } from '../../../page/snapshots/drill';

const drill = (changes: Partial<DrillReport>): DrillReport => ({ ...sentinelDrill, ...changes });

test('only the settings that differ are listed, including empty and missing ones', () => {
  const { settingDifferences: differences, whyNoDifferences: note } = compareDrills(
    drill({ settings: { version: 'redis 7.0.15', save: '', replicas: '2' } }),
    drill({ settings: { version: 'valkey 9.1.0', save: '60 1', replicas: '2', quorum: '2' } }),
  );
  expect(differences.map((row) => row.map((cell) => render(cell)))).toEqual([
    ['version', 'redis 7.0.15', 'valkey 9.1.0'],
    ['save', '""', '60 1'],
    ['quorum', '–', '2'],
  ]);
  expect(note).toBeUndefined();
});

test('a stored report without settings still opens, and its settings are not called the same', () => {
  const old = drill({ settings: undefined });
  expect(isDrillReport(JSON.parse(JSON.stringify(old)))).toBe(true);
  const { settingDifferences: differences, whyNoDifferences: note } = compareDrills(
    old,
    drill({ settings: { save: '' } }),
  );
  expect(differences).toEqual([]);
  expect(note && render(note)).toContain('cannot be compared');
});

test('a drill is compared with the previous one of the same fault, or else with the closest', () => {
  const [first, second, other, last] = [
    drill({ at: 1 }),
    drill({ at: 5 }),
    drill({ at: 8, fault: 'full' }),
    drill({ at: 9 }),
  ];
  const all = [first, second, other, last];
  expect(all.map((one) => findBaselineDrill(one, all)?.at)).toEqual([5, 1, 9, 5]);
  expect(findBaselineDrill(first, [first])).toBeUndefined();
});
