// @module-tag release
// @module-tag docker
// @module-tag linux
import { startCurrentMachine } from '../../../lab/machines/current';
import { testMainJob } from './main-job';
import { User } from './user';

testMainJob(new User(startCurrentMachine));
