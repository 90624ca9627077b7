// @module-tag release
// @module-tag prefer-docker
// @module-tag posix
// On the engine of the test run, as its user. LAB_IMAGE chooses the image.
import { testMainJob } from './main-job';
import { User } from './user';

testMainJob(new User());
