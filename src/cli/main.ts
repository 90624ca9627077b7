import { version } from '../../package.json';
import { enableCompileCache } from './core/compile-cache';

const given = process.argv.slice(2);

// Scripts ask for the version to see whether we are installed, which needs none of the other code.
if (given.length === 1 && (given[0] === '--version' || given[0] === '-V'))
  process.stdout
    .on('error', ({ code }: NodeJS.ErrnoException) => process.exit(code === 'EPIPE' ? 0 : 1))
    .write(`${version}\n`);
else {
  enableCompileCache();
  void import('./start').then(({ start }) => start(given));
}
