// @module-tag release
import { describe } from 'vitest';
import { checkState } from './check-state';

describe('restore interrupted', () => checkState('restore interrupted'));
describe('restore running in another process', () => checkState('restore running in another process'));
