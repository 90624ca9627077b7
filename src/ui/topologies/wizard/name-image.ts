import {
  DEFAULT_IMAGE,
  NEWEST_REDIS_IMAGE,
  NEWEST_VALKEY_IMAGE,
  OFFICIAL_IMAGES,
} from '../../../core/model/images/official-images';
import { text } from '../../../core/model/text';
import {
  EXAMPLE_PRIVATE_IMAGE,
  findFreeTopologyName,
  imageProblem,
  topologyNameProblem,
} from '../../../core/model/validate-spec';
import {
  type PromptChoice,
  type PromptStep,
  promptForText,
  validationError,
} from '../../core/dialogs/prompt';
import { t } from '../../core/localize';
import type { WizardContext, WizardDraft } from './draft';

/** Asks for the name. If it is taken on the engine, the error suggests a free one. */
export function topologyNameStep(context: WizardContext): PromptStep<WizardDraft> {
  return async (prompt, draft) => {
    const input = await prompt.inputText({
      prompt: t('Enter a name for the topology. Its containers, network and volumes are named after it.'),
      value: draft.spec.name,
      validate: async (value) =>
        validationError(nameProblemWithSuggestion(value.trim(), await context.listTakenNames())),
    });
    return input === undefined ? undefined : { ...draft, spec: { ...draft.spec, name: input.trim() } };
  };
}

function nameProblemWithSuggestion(name: string, takenNames: readonly string[]) {
  const reason = topologyNameProblem(name, takenNames);
  return reason && takenNames.includes(name)
    ? text('{0} The name {1} is available.', reason, findFreeTopologyName(name, takenNames))
    : reason;
}

const OTHER_CHOICE = 'other';

/**
 * Asks for the server image, newest first; the user can also enter any other.
 * @param unavailableImage an image that could not be pulled; images that the engine already has are then listed first
 */
export function imageStep(context: WizardContext, unavailableImage?: string): PromptStep<WizardDraft> {
  return async (prompt, draft) => {
    for (;;) {
      const currentImage = draft.spec.image || context.defaultImage;
      const items = context.listLocalImages().then((localImages) => {
        const choices = imageChoices(localImages, currentImage);
        return [
          ...(unavailableImage ? sortLocalImagesFirst(choices) : choices).map(imageItem),
          otherImageItem(),
        ];
      });
      const chosen = await prompt.pick<ImageChoice | typeof OTHER_CHOICE>({
        placeholder: t('Select an image'),
        items,
        isActive: (value) =>
          value !== OTHER_CHOICE && value.image === currentImage && currentImage !== unavailableImage,
      });
      if (chosen === undefined) return undefined;
      const image =
        chosen === OTHER_CHOICE ? await askForOtherImage(prompt.title, draft.spec.image) : chosen.image;
      if (image !== undefined) return { ...draft, spec: { ...draft.spec, image } };
    }
  };
}

function imageItem(choice: ImageChoice): PromptChoice<ImageChoice> {
  return {
    value: choice,
    label: `$(package) ${choice.image}`,
    description: choice.isOnEngine ? t('on this engine') : t('will be downloaded'),
  };
}

function otherImageItem(): PromptChoice<typeof OTHER_CHOICE> {
  return {
    value: OTHER_CHOICE,
    label: t('Other image…'),
    detail: t('Any image with a Redis or Valkey server.'),
  };
}

async function askForOtherImage(title: string, currentImage: string): Promise<string | undefined> {
  const image = await promptForText(title, {
    prompt: t('Image reference. It is downloaded if the engine does not have it.'),
    placeholder: EXAMPLE_PRIVATE_IMAGE,
    value: currentImage,
    validate: (input) => validationError(imageProblem(input.trim())),
  });
  return image?.trim();
}

interface ImageChoice {
  readonly image: string;
  /** Whether the engine has it already, so that nothing is downloaded. */
  readonly isOnEngine: boolean;
}

/** Names of related programs that are not servers. */
const NON_SERVER_PATTERN = /exporter|insight|commander|operator|admin|ui|proxy|benchmark|twemproxy|sentinel/;

/** Whether an image looks like a Redis or Valkey server, judging by its name alone. */
export function looksLikeServerImage(image: string): boolean {
  const { name } = parseImageReference(image);
  const baseName = name.split('/').at(-1) ?? '';
  return /(^|[-_.])(redis|valkey|keydb)($|[-_.\d])/.test(baseName) && !NON_SERVER_PATTERN.test(baseName);
}

/**
 * The images to offer: the default and the newest official ones, then all official ones by product and version, then
 * the engine's other server images. If `currentImage` is not among them, it comes first.
 */
export function imageChoices(localImages: readonly string[], currentImage = ''): ImageChoice[] {
  const localNames = new Set(localImages.map(shortImageName));
  const serverImages = [...OFFICIAL_IMAGES, ...[...localNames].filter(looksLikeServerImage)].sort(
    compareImagesNewestFirst,
  );
  const offeredImages = new Set([DEFAULT_IMAGE, NEWEST_REDIS_IMAGE, NEWEST_VALKEY_IMAGE, ...serverImages]);
  const currentName = shortImageName(currentImage);
  const images =
    currentName === '' || offeredImages.has(currentName)
      ? [...offeredImages]
      : [currentName, ...offeredImages];
  return images.map((image) => ({ image, isOnEngine: localNames.has(image) }));
}

export function sortLocalImagesFirst(choices: readonly ImageChoice[]): ImageChoice[] {
  return [
    ...choices.filter(({ isOnEngine: local }) => local),
    ...choices.filter(({ isOnEngine: local }) => !local),
  ];
}

/** Official images first, Redis before Valkey, then by tag from the newest version down. */
function compareImagesNewestFirst(a: string, b: string): number {
  const partsA = parseImageReference(a);
  const partsB = parseImageReference(b);
  return (
    productRank(partsA.name) - productRank(partsB.name) ||
    partsA.name.localeCompare(partsB.name) ||
    compareVersions(partsB.tag, partsA.tag)
  );
}

function productRank(name: string): number {
  const index = ['redis', 'valkey/valkey'].indexOf(name);
  return index < 0 ? 2 : index;
}

function compareVersions(a: string, b: string): number {
  const versionA = versionOf(a);
  const versionB = versionOf(b);
  const index = versionA.findIndex((number, i) => number !== versionB[i]);
  // Of two tags for the same version, the shorter is the plainer: "8.0" before "8.0-alpine".
  return index < 0 ? b.length - a.length : (versionA[index] ?? 0) - (versionB[index] ?? 0);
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
const shortImageName = (image: string) => image.trim().replace(/^docker\.io\/(library\/)?/, '');

function parseImageReference(image: string): { name: string; tag: string } {
  const [reference = ''] = shortImageName(image).split('@');
  const colon = reference.lastIndexOf(':');
  return colon > reference.lastIndexOf('/')
    ? { name: reference.slice(0, colon), tag: reference.slice(colon + 1) }
    : { name: reference, tag: '' };
}
