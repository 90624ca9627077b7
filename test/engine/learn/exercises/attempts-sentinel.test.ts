import { testAttempts } from './attempts';

testAttempts('sentinel', 6, [1, 2, 3, 4, 5]);
