/** What the usual images do before their server starts. test/engine/core/startup compares this with their real scripts. */

export type ServerProduct = 'redis' | 'valkey';

/** The entry point, command, environment and folder that an image has by default. */
export interface ImageDefaults {
  readonly entrypoint: readonly string[];
  readonly cmd: readonly string[];
  /** `NAME=value`. */
  readonly env: readonly string[];
  readonly workingDir: string;
}

interface ImageConventions {
  readonly product: ServerProduct;
  /** Its names, without a registry and a tag. */
  readonly names: readonly string[];
  /** The beginnings of entries in its environment, which the images that are built on it have too. */
  readonly envPrefixes: readonly string[];
  readonly defaults: ImageDefaults;
  /** The variable whose words it appends to the server's arguments. */
  readonly extraFlagsVariable: string | undefined;
}

/** Its entry point puts the server before a command that begins with an option or a `.conf` file. */
export interface OfficialImage extends ImageConventions {
  readonly family: 'official';
}

/** Its command starts the server, with /redis-stack.conf if there is one. */
export interface RedisStackImage extends ImageConventions {
  readonly family: 'stack';
}

/** Its entry point writes the configuration from variables, and its command starts the server. */
export interface BitnamiImage extends ImageConventions {
  readonly family: 'bitnami';
  readonly kind: 'data' | 'sentinel' | 'cluster';
  /** The file that its server reads. */
  readonly configFile: string;
}

export type KnownImage = OfficialImage | RedisStackImage | BitnamiImage;

export const OFFICIAL_ENTRY_POINT = '/usr/local/bin/docker-entrypoint.sh';

/** The start script of a Compose project that any release has exported. It runs its arguments, and copies a file only once. */
export const isExportedComposeStartScript = (script: string): boolean =>
  /^#!\/bin\/sh\n# (?:On first start, gives the server a writable copy|Gives the server a copy) of its configuration/.test(
    script,
  );

/** Matches Bitnami's scripts. Their folder has changed from version to version, and the root has links to them. */
export const BITNAMI_SCRIPT_PATTERN = /^(?:\/opt\/bitnami\/.*)?\/(entrypoint|run)\.sh$/;

export const REDIS_STACK_COMMAND = '/entrypoint.sh';

const defineOfficialImage = (
  product: ServerProduct,
  names: string[],
  extraFlags?: string,
): OfficialImage => ({
  family: 'official',
  product,
  names,
  envPrefixes: ['VERSION', 'DOWNLOAD_URL'].map((name) => `${product.toUpperCase()}_${name}=`),
  defaults: {
    entrypoint: ['docker-entrypoint.sh'],
    cmd: [`${product}-server`],
    env: [],
    workingDir: '/data',
  },
  extraFlagsVariable: extraFlags,
});

function defineBitnamiImage(product: ServerProduct, kind: BitnamiImage['kind']): BitnamiImage {
  const app = kind === 'data' ? product : `${product}-${kind}`;
  const scripts = `/opt/bitnami/scripts/${app}`;
  const appNameEntry = `BITNAMI_APP_NAME=${app}`;
  return {
    family: 'bitnami',
    product,
    kind,
    names: ['bitnami', 'bitnamilegacy', 'bitnamisecure'].map((owner) => `${owner}/${app}`),
    envPrefixes: [`${appNameEntry}\n`],
    defaults: {
      entrypoint: [`${scripts}/entrypoint.sh`],
      cmd: [`${scripts}/run.sh`],
      env: [appNameEntry],
      workingDir: '/',
    },
    extraFlagsVariable: kind === 'data' ? `${product.toUpperCase()}_EXTRA_FLAGS` : undefined,
    configFile:
      kind === 'sentinel'
        ? `/opt/bitnami/${app}/etc/sentinel.conf`
        : `/opt/bitnami/${product}/etc/${product}.conf`,
  };
}

/** The more specific come first, since users also set variables such as REDIS_VERSION themselves. */
export const KNOWN_IMAGES: readonly KnownImage[] = [
  defineBitnamiImage('redis', 'data'),
  defineBitnamiImage('redis', 'sentinel'),
  defineBitnamiImage('redis', 'cluster'),
  defineBitnamiImage('valkey', 'data'),
  defineBitnamiImage('valkey', 'sentinel'),
  defineBitnamiImage('valkey', 'cluster'),
  {
    family: 'stack',
    product: 'redis',
    names: ['redis/redis-stack', 'redis/redis-stack-server'],
    envPrefixes: ['REDISBLOOM_ARGS='],
    defaults: { entrypoint: [], cmd: [REDIS_STACK_COMMAND], env: [], workingDir: '/' },
    extraFlagsVariable: 'REDIS_ARGS',
  },
  defineOfficialImage('valkey', ['valkey/valkey'], 'VALKEY_EXTRA_FLAGS'),
  defineOfficialImage('redis', ['redis', 'library/redis']),
];

/** The full name of a variable of Bitnami. Its Valkey images call the master the primary. */
export const bitnamiVariableName = ({ product }: Pick<BitnamiImage, 'product'>, name: string): string =>
  product === 'redis' ? `REDIS_${name}` : `VALKEY_${name.replace('MASTER', 'PRIMARY')}`;

export const BITNAMI_DEFAULTS = { masterPort: '6379', quorum: '2' } as const;

/** The master name that Bitnami's sentinels use by default. */
export const bitnamiDefaultMasterName = (product: ServerProduct): string =>
  product === 'redis' ? 'mymaster' : 'myprimary';

export const isBitnamiReplicaMode = (mode: string): boolean => mode === 'slave' || mode === 'replica';

/** The image that has this name, also on a mirror. */
export function findKnownImageByName(reference: string): KnownImage | undefined {
  const parts = (reference.split('@', 1)[0] ?? '').split('/');
  const last = parts.pop()?.split(':', 1)[0] ?? '';
  const owner = parts.at(-1);
  // Directly below a registry, `redis` may be anybody's image, unless that registry is Docker Hub.
  const name = owner === undefined || owner === 'docker.io' ? last : `${owner}/${last}`;
  return KNOWN_IMAGES.find(({ names }) => names.includes(name));
}

/** The image whose conventions another one follows, by what the engine says about it or by its name. */
export function findKnownImage(
  reference: string,
  { entrypoint, cmd, env }: Omit<ImageDefaults, 'workingDir'>,
): KnownImage | undefined {
  const matchesEnv = ({ envPrefixes }: KnownImage) =>
    envPrefixes.some((prefix) => env.some((one) => `${one}\n`.startsWith(prefix)));
  // Recent official images of Redis have no variable of their own.
  const matchesCommand = ({ family, product }: KnownImage) =>
    family === 'official' &&
    entrypoint.at(-1) === 'docker-entrypoint.sh' &&
    (cmd[0] === `${product}-server` || cmd[0] === `${product}-sentinel`);
  const byName = findKnownImageByName(reference);
  const byEnv = KNOWN_IMAGES.find(matchesEnv);
  return byEnv?.family === 'bitnami' ? byEnv : (byName ?? byEnv ?? KNOWN_IMAGES.find(matchesCommand));
}

/** Folders that every image has. */
const STANDARD_FOLDERS =
  /^\/(?:etc|home|mnt|opt|root|run|srv|tmp|usr|usr\/local|usr\/local\/(?:bin|etc)|var|var\/tmp)?$/;

/** Folders in which none of these images has a file. */
const EMPTY_FOLDERS = /^\/(?:data|run\/secrets|tmp|usr\/local\/etc|var\/tmp)\//;

/** Where the packages of Linux distributions keep a server's files. Configurations that are copied from there name them. */
const PACKAGE_FOLDERS = /^\/(?:etc|var|var\/(?:lib|log))\/(?:redis|valkey)(?:\/|$)/;

const SYSTEM_FOLDERS = /^\/(?:etc|lib\w*|opt|proc|run|sys|usr|var)\//;

/** The kind of entry at a path in one of these images itself, as opposed to an image that is built on it. */
export function stockImageEntryKind(image: KnownImage, path: string): 'absent' | 'folder' | 'unseen' {
  if (STANDARD_FOLDERS.test(path) || path === image.defaults.workingDir) return 'folder';
  if (EMPTY_FOLDERS.test(path)) return 'absent';
  if (image.family !== 'official') return 'unseen';
  // The official images have no configuration for their server.
  const isConfig =
    path.endsWith('.conf') && (!SYSTEM_FOLDERS.test(path) || /redis|valkey|sentinel/.test(path));
  return isConfig || PACKAGE_FOLDERS.test(path) || path === '/usr/bin/envsubst' ? 'absent' : 'unseen';
}

export const isServerExecutable = (name: string): boolean =>
  /^(?:redis|valkey|keydb)-(?:server|sentinel)$/.test(name);

export const isCliExecutable = (name: string): boolean => /^(?:redis|valkey|keydb)-cli$/.test(name);
