// @module-tag posix
import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { ConnectionInfo } from '../../../../../src/core/model/connection-info';
import { CONNECTION_CODE_GENERATORS } from '../../../../../src/topologies/connection-code/clients';
import { HOSTILE } from './hostile-values';

const SHAPES = ['replication', 'sentinel', 'cluster'] as const;

/** A way into a topology in which whatever has a name has this one. */
function info(shape: ConnectionInfo['shape'], name: string): ConnectionInfo {
  const at = { host: name, port: 6379 };
  const map = [{ announced: at, reachable: at }];
  return {
    ...{
      shape,
      masterName: name,
      nodes: [at, at],
      sentinels: [at],
      natMap: map,
      containerNatMap: [],
      lacksAclSupport: false,
      sentinelNatMap: map,
    },
    ...{ user: name, isUserReadOnly: false, requiresPassword: true, tls: true, onlyOnMachine: undefined },
  };
}

const codeOf = (language: string) =>
  CONNECTION_CODE_GENERATORS.filter((client) => client.languageId === language).map(
    ({ name, generateCode: code }) => [name, code] as const,
  );

const DOUBLE = /"(?:[^"\\\n\r\u0085\u2028\u2029]|\\.)*"/g;

const SINGLE = /'(?:[^'\\\n\r\u0085\u2028\u2029]|\\.)*'/g;

/** Java knows no other ends of lines than these. */
const JAVA = /"(?:[^"\\\n\r]|\\.)*"/g;

/** Java puts characters in for `\u000a` and its like before anything else, unless the backslash is one of a pair. */
const asJavaReads = (code: string): string =>
  code.replace(/\\(\\|u+([0-9a-f]{4}))/gi, (whole, _, hex?: string) =>
    hex === undefined ? whole : String.fromCharCode(Number.parseInt(hex, 16)),
  );

const names = fc.oneof(
  fc.constantFrom(...HOSTILE),
  fc.string({ unit: 'binary', minLength: 1 }),
  fc.string({ unit: fc.constantFrom('\\', '"', "'", '\n', '\r', 'u000a', '$', 'x'), minLength: 1 }),
);

test.each([
  ['javascript', SINGLE],
  ['python', SINGLE],
  ['java', JAVA],
  ['go', DOUBLE],
  ['csharp', DOUBLE],
])('the code around its strings is the same in %s, whatever they say', async (language, strings) => {
  const around = (code: string) => (language === 'java' ? asJavaReads(code) : code).replace(strings, '…');
  await fc.assert(
    fc.property(names, fc.constantFrom(...SHAPES), (name, shape) => {
      for (const [client, code] of codeOf(language)) {
        const written = code(info(shape, name));
        // C# tells addresses from names.
        const plain = code(info(shape, /^[\d.]+$|:/.test(name) ? '::1' : 'plain'));
        expect(around(written), client).toBe(around(plain));
        const values = (written.match(strings) ?? []).map((one) => Function(`return ${one}`)());
        expect(values, client).toContainEqual(expect.stringContaining(name));
      }
    }),
    { numRuns: 300 },
  );
});

test.each(HOSTILE)('shell code passes the name %j on unchanged, as one argument', (name) => {
  const cli = 'redis-cli() { for word; do printf "%s\\0" "$word"; done >&2; echo there 1; }';
  for (const shape of SHAPES)
    for (const [, code] of codeOf('shellscript')) {
      // Dash has no functions with a hyphen in their names.
      const script = `${cli}\n${code(info(shape, name))}`.replaceAll('redis-cli', 'redis_cli');
      const env = { ...process.env, REDIS_PASSWORD: 'x', REDIS_CA_FILE: 'ca.crt' };
      const said = execFileSync('sh', ['-c', `(${script}) 2>&1`], { env, encoding: 'utf8' }).split('\0');
      expect(said.filter((_, i) => said[i - 1] === '--user')).toContain(name);
      if (shape === 'sentinel') expect(said[said.indexOf('GET-MASTER-ADDR-BY-NAME') + 1]).toBe(name);
      else expect(said[said.indexOf('-h') + 1]).toBe(name);
    }
});
