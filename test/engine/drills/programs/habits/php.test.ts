// @module-tag release
import { testHabits } from './compare';

testHabits('PHP');
