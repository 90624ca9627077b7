import { describe } from 'vitest';
import { checkState } from './check-state';

describe('left for reuse', () => checkState('left for reuse'));
