import { type Log, withSecretsMasked } from '../../core/model/log';
import { stripControlChars } from '../../core/model/quoting';

const NAMESPACE = 'redis-topology-lab';

/**
 * The test library's log, which writes to standard error. Warnings and errors have the package's name as their namespace,
 * and details have `:debug` after it.
 * @param patterns the value of DEBUG: namespaces separated by commas or spaces, with `*` for any text and `-` to exclude
 */
export function createDebugLog(patterns = ''): Log {
  const createWriter = (namespace: string, level: string): Log['warn'] =>
    isNamespaceEnabled(namespace, patterns)
      ? (message) => {
          process.stderr.write(
            `${new Date().toISOString()} ${namespace} [${level}] ${stripControlChars(message)}\n`,
          );
        }
      : () => {};
  return withSecretsMasked({
    trace() {},
    debug: createWriter(`${NAMESPACE}:debug`, 'DEBUG'),
    info: createWriter(`${NAMESPACE}:debug`, 'INFO'),
    warn: createWriter(NAMESPACE, 'WARN'),
    error: createWriter(NAMESPACE, 'ERROR'),
  });
}

function isNamespaceEnabled(namespace: string, patterns: string): boolean {
  const matches = (pattern: string): boolean =>
    new RegExp(`^${pattern.replace(/[^\w*]/g, '\\$&').replace(/\*+/g, '.*')}$`).test(namespace);
  const patternList = patterns.split(/[\s,]+/);
  return (
    patternList.some(matches) &&
    !patternList.some((pattern) => pattern.startsWith('-') && matches(pattern.slice(1)))
  );
}
