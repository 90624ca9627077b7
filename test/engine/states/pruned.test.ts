import { describe } from 'vitest';
import { checkState } from './check-state';

describe('only volumes left', { tags: ['core'] }, () => checkState('only volumes left'));
