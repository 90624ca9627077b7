import { describe } from 'vitest';
import { checkState } from './check-state';

describe('healthy', () => checkState('healthy'));
describe('created elsewhere', () => checkState('created elsewhere'));
describe('watched by address', () => checkState('watched by address'));
