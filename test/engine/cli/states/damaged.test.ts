import { describe } from 'vitest';
import { checkState } from './check-state';

describe('stopped', () => checkState('stopped'));
describe('one node stopped', () => checkState('one node stopped'));
describe('one node gone with its volume', () => checkState('one node gone with its volume'));
