// Images that load their modules from other folders than Redis 8 does, made of the server and the modules of IMAGE.
import type { ByHand } from '../../../fixtures/by-hand';
import { runProgram } from '../../../fixtures/client-programs';
import { IMAGE } from './image';

export interface Layout {
  /** The folder of the modules. */
  readonly modules: string;
  /** The path of the start script, and its lines. */
  readonly script: readonly [path: string, lines: string];
  /** Instructions of a Dockerfile. */
  readonly changes: readonly string[];
}

/** No entry point. Its command is a script that names each module. */
export const STACK: Layout = {
  modules: '/opt/redis-stack/lib',
  script: [
    '/entrypoint.sh',
    `exec redis-server --dir /data --protected-mode no \\
--loadmodule /opt/redis-stack/lib/redisearch.so $REDISEARCH_ARGS \\
$REDIS_ARGS`,
  ],
  changes: ['ENV REDISBLOOM_ARGS=', 'CMD ["/entrypoint.sh"]'],
};

/** Its entry point loads those modules of a folder that the configuration file does not load. */
export const BUNDLE: Layout = {
  modules: '/usr/lib/valkey',
  script: [
    '/usr/local/bin/bundle-docker-entrypoint.sh',
    `MODULE_DIR="/usr/lib/valkey"
for module in "$MODULE_DIR"/*.so; do
  grep -qs -- "loadmodule $module" "$2" || set -- "$@" --loadmodule "$module"
done
exec "$@"`,
  ],
  changes: ['WORKDIR /data', 'ENTRYPOINT ["bundle-docker-entrypoint.sh"]', 'CMD ["redis-server"]'],
};

/** @returns its tag. The caller removes it */
export async function imageLike(hand: ByHand, { modules, script, changes }: Layout): Promise<string> {
  const [path, lines] = script;
  const root = await hand.folder({ script: `#!/bin/sh\n${lines}\n` });
  const source = hand.name('source');
  await hand.docker('create', '--label', `t-found=${hand.prefix}`, '--name', source, IMAGE);
  for (const folder of ['/usr', '/etc']) await hand.docker('cp', `${source}:${folder}`, root);
  await hand.docker('rm', '-v', source);
  const make = `set -e; cd "$0"; ln -s usr/bin usr/lib usr/lib64 .
mkdir -p data .${modules}; mv usr/local/lib/redis/modules/*.so .${modules}
mv script .${path}; chmod 755 .${path}
# The built-in engine has put scripts in the place of servers, and will do so again.
own=usr/local/bin/address-given; if [ -e $own ]; then mv -f $own/* usr/local/bin; rmdir $own; fi
tar -c . | docker import "$@"`;
  const options = ['ENV PATH=/usr/local/bin:/usr/bin', ...changes].flatMap((one) => ['--change', one]);
  // Discovery looks at a stopped container only if something in it sounds like a server.
  const tag = `${hand.prefix}-redis:1`;
  await runProgram('sh', ['-c', make, root, ...options, '-', tag]);
  return tag;
}
