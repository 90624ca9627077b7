// @module-tag release
// @module-tag docker
// @module-tag linux
import { startDesktopMachine } from '../../../lab/machines/desktop';
import { testMainJob } from './main-job';
import { User } from './user';

testMainJob(new User(startDesktopMachine));
