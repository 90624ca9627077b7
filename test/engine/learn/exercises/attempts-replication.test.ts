import { testAttempts } from './attempts';

testAttempts('replication', 1, [2, 3, 4, 5, 6]);
