// @module-tag linux
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { VolumeManager } from '../../../src/built-in-engine/volumes';

let folder: string;
const record = () => join(folder, 'volumes', 'data', 'volume.json');
const place = (container: string) => join(folder, container, 'root', 'data');
const open = () => new VolumeManager(join(folder, 'volumes'));

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'volumes-'));
  const volumes = open();
  volumes.create('data', {});
  volumes.moveTo('data', place('one'), true);
  writeFileSync(join(place('one'), 'dump.rdb'), 'keys');
});
afterEach(() => rmSync(folder, { recursive: true }));

const dumpAt = (path: string) => readFileSync(join(path, 'dump.rdb'), 'utf8');

test('a volume’s data moves from container to container, and survives the removal of its container', () => {
  const volumes = open();
  volumes.moveTo('data', place('two'), true);
  expect(dumpAt(place('two'))).toBe('keys');
  volumes.moveOutOf(join(folder, 'two', 'root'));
  expect(existsSync(place('two'))).toBe(false);
  volumes.moveTo('data', place('three'), true);
  expect(dumpAt(place('three'))).toBe('keys');
});

test.each([false, true])(
  'an engine that dies while a volume moves loses nothing (moved already: %s)',
  (moved) => {
    const before = JSON.parse(readFileSync(record(), 'utf8'));
    writeFileSync(record(), JSON.stringify({ ...before, at: place('two'), movingFrom: place('one') }));
    mkdirSync(place('two'), { recursive: true });
    if (moved) {
      rmSync(place('two'), { recursive: true });
      renameSync(place('one'), place('two'));
    }
    const volumes = open();
    volumes.moveTo('data', place('two'), true);
    expect(dumpAt(place('two'))).toBe('keys');
    volumes.moveTo('data', place('three'), true);
    expect(dumpAt(place('three'))).toBe('keys');
  },
);
