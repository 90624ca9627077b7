// Runs before each file of tests on real servers. Files share a process, so a password such as "right" would otherwise be
// masked in the reports of every later file.
import { forgetPasswords } from '../../src/core/known-passwords';

forgetPasswords();
