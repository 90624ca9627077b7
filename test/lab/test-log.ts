import { withLogFile } from '../../src/core/log-file';
import { silentLog } from '../../src/core/model/log';

/** The product's log in tests, which is kept if one fails (log-files.ts). */
export const testLog = withLogFile(silentLog);
