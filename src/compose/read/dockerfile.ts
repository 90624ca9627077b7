/** What a service's image does, as far as its name and its Dockerfile tell. */

import { parseJson } from '../../core/model/util/json';
import { resolveContainerPath } from '../../core/startup/container';
import { findKnownImageByName, type ImageDefaults } from '../../core/startup/images';
import type { ComposeFileSystem, ComposeService, ServiceBuild } from './model';

/** An instruction of the last stage of a Dockerfile. */
export type DockerfileStep =
  | { readonly kind: 'run'; readonly commands: readonly string[] }
  /** `from` is undefined if the files come from elsewhere than the build context. */
  | {
      readonly kind: 'copy';
      readonly from: readonly string[] | undefined;
      readonly to: string;
      readonly isIntoFolder: boolean;
    };

export interface DeclaredImage {
  /** The image itself, or the one on which it is built. */
  readonly baseImage: string;
  readonly dockerfileSteps: readonly DockerfileStep[];
  /** Undefined unless the base is in the table of images, and all that the Dockerfile changes about it is understood. */
  readonly defaults: ImageDefaults | undefined;
}

export function declaredImageOf({ build, image }: ComposeService, machine: ComposeFileSystem): DeclaredImage {
  if (!build)
    return { baseImage: image, dockerfileSteps: [], defaults: findKnownImageByName(image)?.defaults };
  const stage = readLastStage(machine.read(build.dockerfile) ?? '', build);
  return build.isLastStage ? stage : { ...stage, defaults: undefined };
}

class BuildStage {
  readonly steps: DockerfileStep[] = [];
  defaults: ImageDefaults | undefined;
  workingDir: string;
  /** The stage's ENV and ARG values. */
  readonly variables = new Map<string, string>();
  hasCmdInstruction = false;

  constructor(readonly base: string) {
    this.defaults = findKnownImageByName(base)?.defaults;
    this.workingDir = this.defaults?.workingDir ?? '/';
  }

  changeDefaults(changes: Partial<ImageDefaults>): void {
    this.defaults &&= { ...this.defaults, ...changes };
  }

  /** A reference that cannot be expanded keeps its `$`. */
  expandVariables(source: string): string {
    return source.replace(/\$(?:(\w+)|\{(\w+)(?::-([^${}]*))?\})/g, (reference, bare, braced, fallback) => {
      const value = this.variables.get(bare ?? braced);
      return fallback === undefined ? (value ?? reference) : value || fallback;
    });
  }
}

function readLastStage(dockerfile: string, { args }: ServiceBuild): DeclaredImage {
  const globalScope = new BuildStage('');
  let stage = globalScope;
  const lines = dockerfile
    .replace(/^\uFEFF/, '')
    .replace(/^[ \t]*#.*\r?\n/gm, '')
    .replace(/\\[ \t]*\r?\n/g, '')
    .split(/\r?\n/);
  for (const line of lines) {
    const [, keyword = '', argumentText = ''] = /^(\w+)\s+(.*)$/.exec(line.trim()) ?? [];
    const instruction = keyword.toUpperCase();
    if (instruction === 'FROM')
      stage = new BuildStage(globalScope.expandVariables(wordsOf(argumentText)[0] ?? ''));
    else if (instruction === 'ARG') {
      const [, name = '', fallback] = /^(\w+)(?:=["']?([^"']*))?/.exec(argumentText) ?? [];
      const value = args.get(name) ?? fallback ?? globalScope.variables.get(name);
      if (value !== undefined) stage.variables.set(name, stage.expandVariables(value));
    } else applyInstruction(stage, instruction, argumentText);
  }
  // The lines of a here-document are no instructions.
  const isUnderstood = !/^\s*(?:RUN|COPY|ADD)\b.*<<|^#\s*escape\s*=/im.test(dockerfile);
  return {
    baseImage: stage.base,
    dockerfileSteps: stage.steps,
    defaults: isUnderstood ? stage.defaults : undefined,
  };
}

function wordsOf(argumentText: string): string[] {
  const list = parseJson(argumentText);
  return (Array.isArray(list) ? list.map(String) : argumentText.split(/\s+/)).filter(
    (word) => !word.startsWith('--'),
  );
}

function commandOf(argumentText: string): string[] {
  const list = parseJson(argumentText);
  return Array.isArray(list) ? list.map(String) : ['/bin/sh', '-c', argumentText];
}

function applyInstruction(stage: BuildStage, instruction: string, argumentText: string): void {
  switch (instruction) {
    case 'WORKDIR':
      stage.workingDir = resolveContainerPath(stage.workingDir, stage.expandVariables(argumentText));
      stage.changeDefaults({ workingDir: stage.workingDir });
      stage.steps.push({ kind: 'run', commands: [] });
      break;
    case 'RUN':
      stage.steps.push({ kind: 'run', commands: stage.expandVariables(argumentText).split(/&&|;/) });
      break;
    case 'ADD':
    case 'COPY': {
      const words = wordsOf(stage.expandVariables(argumentText));
      const to = words.at(-1) ?? '';
      stage.steps.push({
        kind: 'copy',
        from: argumentText.includes('--from') ? undefined : words.slice(0, -1),
        to: resolveContainerPath(stage.workingDir, to),
        isIntoFolder: /(?:^\.|\/)$/.test(to),
      });
      break;
    }
    case 'ENV':
      setVariables(stage, argumentText);
      break;
    case 'CMD':
      stage.hasCmdInstruction = true;
      stage.changeDefaults({ cmd: commandOf(argumentText) });
      break;
    case 'ENTRYPOINT':
      // ENTRYPOINT resets the command of the base image.
      stage.changeDefaults({
        entrypoint: commandOf(argumentText),
        ...(!stage.hasCmdInstruction && { cmd: [] }),
      });
      break;
    case 'SHELL':
      stage.defaults = undefined;
  }
}

const ENV_PAIR_PATTERN = /(\w+)=("[^"\\]*"|'[^'$]*'|[^\s"'\\]*)(?:\s+|$)/gy;

/** `ENV NAME=value …`, or the older `ENV NAME value`. */
function setVariables(stage: BuildStage, argumentText: string): void {
  const legacyPair = /^(\w+)\s+("[^"\\]*"|[^"'\\]*)$/.exec(argumentText);
  const pairs = legacyPair ? [legacyPair] : [...argumentText.matchAll(ENV_PAIR_PATTERN)];
  if (pairs.map(([pairText]) => pairText).join('') !== argumentText) stage.defaults = undefined;
  const values = pairs.map(
    ([, name = '', value = '']) => [name, stage.expandVariables(value.replace(/^["']|["']$/g, ''))] as const,
  );
  for (const [name, value] of values) {
    stage.variables.set(name, value);
    if (name === 'PATH') continue;
    if (value.includes('$')) stage.defaults = undefined;
    stage.changeDefaults({ env: [...(stage.defaults?.env ?? []), `${name}=${value}`] });
  }
}
