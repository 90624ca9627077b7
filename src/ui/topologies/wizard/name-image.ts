import {
  DEFAULT_IMAGE,
  NEWEST_REDIS,
  NEWEST_VALKEY,
  OFFICIAL_IMAGES,
} from '../../../core/model/images/official-images';
import { text } from '../../../core/model/text';
import { freeName, imageProblem, nameProblem, OWN_IMAGE } from '../../../core/model/validate-spec';
import { t } from '../../core/localize';
import type { Draft, WizardContext } from './draft';
import { askLine, type Choice, forbid, type Step } from './prompt';

/** Asks for the name. If it is taken on the engine, the error suggests a free one. */
export function nameStep(context: WizardContext): Step<Draft> {
  return async (ask, draft) => {
    const typed = await ask.line({
      prompt: t('Enter a name for the topology. Its containers, network and volumes are named after it.'),
      value: draft.spec.name,
      validate: async (value) => forbid(problem(value.trim(), await context.takenNames())),
    });
    return typed === undefined ? undefined : { ...draft, spec: { ...draft.spec, name: typed.trim() } };
  };
}

function problem(name: string, taken: readonly string[]) {
  const what = nameProblem(name, taken);
  return what && taken.includes(name)
    ? text('{0} The name {1} is available.', what, freeName(name, taken))
    : what;
}

const OTHER = 'other';

/**
 * Asks for the server image, newest first; the user can also enter any other.
 * @param unavailable an image that could not be pulled; images that the engine already has are then listed first
 */
export function imageStep(context: WizardContext, unavailable?: string): Step<Draft> {
  return async (ask, draft) => {
    for (;;) {
      const wanted = draft.spec.image || context.defaultImage;
      const items = context.localImages().then((local) => {
        const choices = imageChoices(local, wanted);
        return [...(unavailable ? presentFirst(choices) : choices).map(imageItem), otherItem()];
      });
      const chosen = await ask.pick<ImageChoice | typeof OTHER>({
        placeholder: t('Select an image'),
        items,
        isActive: (value) => value !== OTHER && value.image === wanted && wanted !== unavailable,
      });
      if (chosen === undefined) return undefined;
      const image = chosen === OTHER ? await otherImage(ask.title, draft.spec.image) : chosen.image;
      if (image !== undefined) return { ...draft, spec: { ...draft.spec, image } };
    }
  };
}

function imageItem(choice: ImageChoice): Choice<ImageChoice> {
  return {
    value: choice,
    label: `$(package) ${choice.image}`,
    description: choice.local ? t('on this engine') : t('will be downloaded'),
  };
}

function otherItem(): Choice<typeof OTHER> {
  return {
    value: OTHER,
    label: t('Other image…'),
    detail: t('Any image with a Redis or Valkey server.'),
  };
}

async function otherImage(title: string, present: string): Promise<string | undefined> {
  const image = await askLine(title, {
    prompt: t('Image reference. It is downloaded if the engine does not have it.'),
    placeholder: OWN_IMAGE,
    value: present,
    validate: (typed) => forbid(imageProblem(typed.trim())),
  });
  return image?.trim();
}

interface ImageChoice {
  readonly image: string;
  /** Whether the engine has it already, so that nothing is downloaded. */
  readonly local: boolean;
}

/** Names of related programs that are not servers. */
const notAServer = /exporter|insight|commander|operator|admin|ui|proxy|benchmark|twemproxy|sentinel/;

/** Whether an image looks like a Redis or Valkey server, judging by its name alone. */
export function looksLikeServer(image: string): boolean {
  const { name } = parts(image);
  const last = name.split('/').at(-1) ?? '';
  return /(^|[-_.])(redis|valkey|keydb)($|[-_.\d])/.test(last) && !notAServer.test(last);
}

/**
 * The images to offer: the default and the newest official ones, then all official ones by product and version, then the engine's other
 * server images. If `wanted` is not among them, it comes first.
 */
export function imageChoices(local: readonly string[], wanted = ''): ImageChoice[] {
  const here = new Set(local.map(plain));
  const known = [...OFFICIAL_IMAGES, ...[...here].filter(looksLikeServer)].sort(newestFirst);
  const offered = new Set([DEFAULT_IMAGE, NEWEST_REDIS, NEWEST_VALKEY, ...known]);
  const own = plain(wanted);
  const images = own === '' || offered.has(own) ? [...offered] : [own, ...offered];
  return images.map((image) => ({ image, local: here.has(image) }));
}

export function presentFirst(choices: readonly ImageChoice[]): ImageChoice[] {
  return [...choices.filter(({ local }) => local), ...choices.filter(({ local }) => !local)];
}

/** Official images first, Redis before Valkey, then by tag from the newest version down. */
function newestFirst(a: string, b: string): number {
  const x = parts(a);
  const y = parts(b);
  return rank(x.name) - rank(y.name) || x.name.localeCompare(y.name) || compareVersions(y.tag, x.tag);
}

function rank(name: string): number {
  const at = ['redis', 'valkey/valkey'].indexOf(name);
  return at < 0 ? 2 : at;
}

function compareVersions(a: string, b: string): number {
  const x = versionOf(a);
  const y = versionOf(b);
  const at = x.findIndex((number, i) => number !== y[i]);
  // Of two tags for the same version, the shorter is the plainer: "8.0" before "8.0-alpine".
  return at < 0 ? b.length - a.length : (x[at] ?? 0) - (y[at] ?? 0);
}

/**
 * Major, minor and patch number at the start of a tag. A missing number stands for the newest one: "7" is newer than
 * "7.4". The version of "latest" is unknown, so it counts as the oldest.
 */
function versionOf(tag: string): number[] {
  const numbers = /^\d+(\.\d+)*/.exec(tag)?.[0].split('.').map(Number) ?? [-1];
  return [0, 1, 2].map((i) => numbers[i] ?? Number.POSITIVE_INFINITY);
}

/** Podman reports official images by their full name. */
const plain = (image: string) => image.trim().replace(/^docker\.io\/(library\/)?/, '');

function parts(image: string): { name: string; tag: string } {
  const [reference = ''] = plain(image).split('@');
  const colon = reference.lastIndexOf(':');
  return colon > reference.lastIndexOf('/')
    ? { name: reference.slice(0, colon), tag: reference.slice(colon + 1) }
    : { name: reference, tag: '' };
}
