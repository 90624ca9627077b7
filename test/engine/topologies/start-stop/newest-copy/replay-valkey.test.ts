// @module-tag release
import { describe } from 'vitest';
import { replayOn } from './replay';

describe('real servers do what the model expects:', () => replayOn('valkey/valkey:9.1'));
