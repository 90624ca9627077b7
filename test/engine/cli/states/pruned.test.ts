import { describe } from 'vitest';
import { checkState } from './check-state';

describe('only volumes left', () => checkState('only volumes left'));
