import { testAttempts } from './attempts';

testAttempts('cluster', 3, [1, 2, 4]);
