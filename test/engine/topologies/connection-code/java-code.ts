import type { Scratch } from '../../../fixtures/client-programs';
import { buildJavaProgram, type JavaLibrary } from '../../../fixtures/java-programs';
import { run } from '../../../lab/run';

/** Compiles connection code as the body of `main`. @returns the command that runs it */
export function buildJavaCode(library: JavaLibrary, code: string): Promise<string[]> {
  const [imports, ...body] = code.split('\n\n');
  return buildJavaProgram(
    library,
    `${imports}\npublic class Main { public static void main(String[] args) throws Exception {\n${body.join('\n\n')}}}`,
  );
}

/** Does what the comments of the code say about a trust store, if anything. @returns the options for `java` */
export async function trustOptions(
  code: string,
  env: Readonly<Record<string, string>>,
  scratch: Scratch,
): Promise<string[]> {
  const [, keytool, options = ''] = /^\/\/ (keytool .*)\n\/\/ java (.*) …$/m.exec(code) ?? [];
  if (keytool === undefined) return [];
  const store = `${scratch.file(env.REDIS_TOPOLOGY ?? 'store', '')}.p12`;
  await run('sh', ['-c', keytool.replace('redis.p12', store)], {
    env: { ...process.env, ...env },
    timeoutMs: 60_000,
  });
  return options.replace('redis.p12', store).split(' ');
}
