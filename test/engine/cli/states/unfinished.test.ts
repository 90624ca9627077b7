import { describe, expect, onTestFinished, test } from 'vitest';
import { checkState } from './check-state';
import { runInProcess } from './in-process';
import { Stage } from './stage';
import { STATES } from './states';

describe('creation killed early', () => checkState('creation killed early'));
describe('creation killed late', () => checkState('creation killed late'));
describe('slots half moved', () => checkState('slots half moved'));
describe('exercise in progress', () => checkState('exercise in progress'));

test.for(['sentinel', 'cluster'] as const)(
  'a drill is refused in a %s exercise in which no client can write yet',
  { tags: ['release'] },
  async (shape) => {
    const stage = new Stage();
    onTestFinished(() => stage.dispose());
    const subject = await STATES['exercise in progress'].reach(stage, shape);
    const { code, output } = await runInProcess('drill', subject.argument, subject.replica(0));
    expect(output).toMatch(/exercise/i);
    expect(output).toContain('so clients already cannot write');
    expect(output).toMatch(/status.* to see what is wrong/);
    expect(code).toBe(1);
  },
);
