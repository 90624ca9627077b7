import { findProgram } from './debian';
import { hasDebianMirror } from './images/apt-root';
import { buildImage, recipe, recipeLabel } from './images/build';
import { buildBusybox } from './images/not-redis';
import { releases } from './images/releases';
import { run, tryRun } from './run';
import type { Say } from './say';
import { Unavailable } from './unavailable';

/** The servers that everything is tested with. */
export const LAB_IMAGES = [
  'redis:7.0',
  'redis:8.0',
  'redis:8.6',
  'redis:8.8',
  'valkey/valkey:8.1',
  'valkey/valkey:9.1',
] as const;

/** Images that only a few long tests use, and that are provided on first use. */
export const RARE_IMAGES: readonly string[] = ['redis:6.2', 'redis:8.12'];

/** The moving tags of the newest versions. */
export const MOVING_IMAGES = [...new Set(releases.flatMap(({ movingTag }) => movingTag ?? []))];

/** All that the tests of `npm test` use. */
export const CORE_IMAGES = ['redis:7.0', 'redis:8.0', 'redis:8.8', 'valkey/valkey:9.1'];

/** The images that tests may use without providing them. The runner says if it runs only the core. */
export const imagesOfRun = (): readonly string[] =>
  process.env.LAB_CORE_ONLY === 'true' ? CORE_IMAGES : [...LAB_IMAGES, ...MOVING_IMAGES];

/** After one timeout, the registry is not tried again in this run, as each attempt can take this long. */
const registryAnswersWithinMs = 20_000;
let registryIsUnreachable = false;

/** Makes images available on the engine: uses those present, pulls the others, or builds them from Debian packages. */
export async function ensureImages(tags: readonly string[], say: Say): Promise<void> {
  for (const tag of tags) {
    if (await isPresent(tag)) continue;
    const known = releases.filter((one) => one.tag === tag || one.movingTag === tag);
    if (known.length === 0) throw new Error(`${tag}: not on the engine, and not one of the images for tests`);
    if (await pull(tag, say)) continue;
    const release = known.find(({ conda }) => conda === undefined || findProgram('micromamba'));
    if (!release) throw new Unavailable(`a registry that has ${tag}, or micromamba to build it`);
    if (tag === release.tag) {
      await buildImage(release, say);
    } else {
      await ensureImages([release.tag], say);
      await run('docker', ['tag', release.tag, tag], { timeoutMs: 15_000 });
    }
  }
}

/** Provides `notredis:lab`, an image without any server, for tests of how other images are handled. */
export async function ensureNotRedis(say: Say): Promise<string> {
  const [tag, official] = ['notredis:lab', 'busybox:1'];
  if (await isPresent(tag)) return tag;
  if (await pull(official, say)) await run('docker', ['tag', official, tag], { timeoutMs: 15_000 });
  else await buildBusybox(tag, say);
  return tag;
}

/** Redis 7.0 with busybox, and so with `nc`. The image built here has it; of the official ones, only Alpine's does. */
export async function busyboxImage(): Promise<string> {
  const [built, alpine] = ['redis:7.0', 'redis:7.0-alpine'];
  if ((await labelsOf(built))?.[recipeLabel]) return built;
  if (!(await isPresent(alpine))) await run('docker', ['pull', alpine], { timeoutMs: 300_000 });
  return alpine;
}

/** The first of these images that is present on the engine, if any. */
export async function presentImage(tags: readonly string[]): Promise<string | undefined> {
  for (const tag of tags) {
    if (await isPresent(tag)) return tag;
  }
  return undefined;
}

/** Whether an image is present and usable: an official one, or one built here by the current recipe. */
async function isPresent(tag: string): Promise<boolean> {
  const labels = await labelsOf(tag);
  return labels !== undefined && Number(labels[recipeLabel] ?? recipe) >= recipe;
}

/** Undefined if the engine does not have the image. */
async function labelsOf(tag: string): Promise<Readonly<Record<string, string>> | undefined> {
  // Not .Config.Labels: current engines omit an empty field, and a template that names it fails.
  const args = ['image', 'inspect', '--format', '{{json .Config}}', tag];
  const { code, stdout } = await tryRun('docker', args, { timeoutMs: 15_000 });
  if (code !== 0) return undefined;
  return (JSON.parse(stdout) as { Labels?: Record<string, string> | null }).Labels ?? {};
}

/** @returns false if a substitute is to be built */
async function pull(tag: string, say: Say): Promise<boolean> {
  if (registryIsUnreachable) return false;
  say(`pulling ${tag}`);
  const limits = { timeoutMs: 300_000, firstWordWithinMs: registryAnswersWithinMs };
  const pulled = await tryRun('docker', ['pull', tag], limits);
  if (pulled.code === 0) return true;
  const why = pulled.trouble ?? pulled.stderr.trim().split('\n').at(-1) ?? '';
  say(`${tag} cannot be pulled: ${why}`);
  registryIsUnreachable = !/manifest unknown|not found|access denied|unauthorized/i.test(why);
  // Elsewhere, as in CI, a substitute would be taken for the official image.
  if (!(await hasDebianMirror()))
    throw new Error(
      `${tag} could not be pulled, and only Debian builds a substitute. Check the engine's network and login. (${why})`,
    );
  return false;
}
