import { version } from '../../package.json';
import { enableCompileCache } from './core/compile-cache';

const args = process.argv.slice(2);

// Scripts ask for the version to see whether we are installed, which needs none of the other code.
if (args.length === 1 && (args[0] === '--version' || args[0] === '-V'))
  process.stdout
    .on('error', ({ code }: NodeJS.ErrnoException) => process.exit(code === 'EPIPE' ? 0 : 1))
    .write(`${version}\n`);
else {
  enableCompileCache();
  void import('./start').then(({ runCli }) => runCli(args));
}
