import { expect } from 'vitest';
import type { cli } from '../../../fixtures/command-line';
import { jsonFields, jsonValues } from './json-fields';

/** A command line, and what a release answered. Lists are separated by spaces. */
export interface Line {
  readonly line: string;
  readonly code?: number;
  readonly fields?: string;
  /** Ids and other values that programs compare, never sentences. */
  readonly values?: string;
}

/** Further fields and values are allowed. */
export function expectAsRecorded(
  ended: Awaited<ReturnType<typeof cli>>,
  { line, code = 0, fields, values }: Line,
): void {
  expect(ended.code, `${line}: ${ended.stdout}${ended.stderr}`).toBe(code);
  if (!fields) return;
  const json = JSON.parse(ended.stdout);
  const present = new Set([...jsonFields(json), ...jsonValues(json)]);
  const missing = [...fields.split(' '), ...(values?.split(' ') ?? [])].filter((one) => !present.has(one));
  expect.soft(missing, line).toEqual([]);
}
