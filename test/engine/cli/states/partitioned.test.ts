// @module-tag docker
import { describe } from 'vitest';
import { checkOnDocker, checkState } from './check-state';
import { STATE_NAMES } from './table';

describe('partitioned', () => checkState('partitioned'));

// What a killed run has left lasts only on an engine of its own, which is a built-in one.
for (const state of STATE_NAMES) if (state !== 'left by a killed run') checkOnDocker(state);
