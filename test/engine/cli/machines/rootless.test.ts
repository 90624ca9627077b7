// @module-tag release
// @module-tag docker
// @module-tag linux
import { startRootlessMachine } from '../../../lab/machines/rootless';
import { testMainJob } from './main-job';
import { User } from './user';

testMainJob(new User(startRootlessMachine));
