/** What a service's image does, as far as its name and its Dockerfile tell. */

import { parseJson } from '../../core/model/util/json';
import { containerPath } from '../../core/startup/container';
import { type ImageDefaults, imageNamed } from '../../core/startup/images';
import type { Build, Machine, Service } from './model';

/** An instruction of the last stage of a Dockerfile. */
export type Step =
  | { readonly kind: 'run'; readonly commands: readonly string[] }
  /** `from` is undefined if the files come from elsewhere than the build context. */
  | {
      readonly kind: 'copy';
      readonly from: readonly string[] | undefined;
      readonly to: string;
      readonly isIntoFolder: boolean;
    };

export interface ImageInFiles {
  /** The image itself, or the one on which it is built. */
  readonly base: string;
  readonly steps: readonly Step[];
  /** Undefined unless the base is in the table of images, and all that the Dockerfile changes about it is understood. */
  readonly defaults: ImageDefaults | undefined;
}

export function imageInFiles({ build, image }: Service, machine: Machine): ImageInFiles {
  if (!build) return { base: image, steps: [], defaults: imageNamed(image)?.defaults };
  const stage = lastStage(machine.read(build.dockerfile) ?? '', build);
  return build.isLastStage ? stage : { ...stage, defaults: undefined };
}

class Stage {
  readonly steps: Step[] = [];
  defaults: ImageDefaults | undefined;
  folder: string;
  /** Its ENV and ARG values. */
  readonly variables = new Map<string, string>();
  hasOwnCommand = false;

  constructor(readonly base: string) {
    this.defaults = imageNamed(base)?.defaults;
    this.folder = this.defaults?.workingDir ?? '/';
  }

  change(changed: Partial<ImageDefaults>): void {
    this.defaults &&= { ...this.defaults, ...changed };
  }

  /** What cannot be expanded keeps its `$`. */
  expand(written: string): string {
    return written.replace(/\$(?:(\w+)|\{(\w+)(?::-([^${}]*))?\})/g, (whole, bare, braced, fallback) => {
      const value = this.variables.get(bare ?? braced);
      return fallback === undefined ? (value ?? whole) : value || fallback;
    });
  }
}

function lastStage(dockerfile: string, { args }: Build): ImageInFiles {
  const global = new Stage('');
  let stage = global;
  const lines = dockerfile
    .replace(/^\uFEFF/, '')
    .replace(/^[ \t]*#.*\r?\n/gm, '')
    .replace(/\\[ \t]*\r?\n/g, '')
    .split(/\r?\n/);
  for (const line of lines) {
    const [, keyword = '', rest = ''] = /^(\w+)\s+(.*)$/.exec(line.trim()) ?? [];
    const instruction = keyword.toUpperCase();
    if (instruction === 'FROM') stage = new Stage(global.expand(wordsOf(rest)[0] ?? ''));
    else if (instruction === 'ARG') {
      const [, name = '', fallback] = /^(\w+)(?:=["']?([^"']*))?/.exec(rest) ?? [];
      const value = args.get(name) ?? fallback ?? global.variables.get(name);
      if (value !== undefined) stage.variables.set(name, stage.expand(value));
    } else follow(stage, instruction, rest);
  }
  // The lines of a here-document are no instructions.
  const isUnderstood = !/^\s*(?:RUN|COPY|ADD)\b.*<<|^#\s*escape\s*=/im.test(dockerfile);
  return { base: stage.base, steps: stage.steps, defaults: isUnderstood ? stage.defaults : undefined };
}

function wordsOf(rest: string): string[] {
  const list = parseJson(rest);
  return (Array.isArray(list) ? list.map(String) : rest.split(/\s+/)).filter(
    (word) => !word.startsWith('--'),
  );
}

function commandOf(rest: string): string[] {
  const list = parseJson(rest);
  return Array.isArray(list) ? list.map(String) : ['/bin/sh', '-c', rest];
}

function follow(stage: Stage, instruction: string, rest: string): void {
  switch (instruction) {
    case 'WORKDIR':
      stage.folder = containerPath(stage.folder, stage.expand(rest));
      stage.change({ workingDir: stage.folder });
      stage.steps.push({ kind: 'run', commands: [] });
      break;
    case 'RUN':
      stage.steps.push({ kind: 'run', commands: stage.expand(rest).split(/&&|;/) });
      break;
    case 'ADD':
    case 'COPY': {
      const words = wordsOf(stage.expand(rest));
      const to = words.at(-1) ?? '';
      stage.steps.push({
        kind: 'copy',
        from: rest.includes('--from') ? undefined : words.slice(0, -1),
        to: containerPath(stage.folder, to),
        isIntoFolder: /(?:^\.|\/)$/.test(to),
      });
      break;
    }
    case 'ENV':
      setVariables(stage, rest);
      break;
    case 'CMD':
      stage.hasOwnCommand = true;
      stage.change({ cmd: commandOf(rest) });
      break;
    case 'ENTRYPOINT':
      // It resets the command of the base image.
      stage.change({ entrypoint: commandOf(rest), ...(!stage.hasOwnCommand && { cmd: [] }) });
      break;
    case 'SHELL':
      stage.defaults = undefined;
  }
}

const PAIR = /(\w+)=("[^"\\]*"|'[^'$]*'|[^\s"'\\]*)(?:\s+|$)/gy;

/** `ENV NAME=value …`, or the older `ENV NAME value`. */
function setVariables(stage: Stage, rest: string): void {
  const older = /^(\w+)\s+("[^"\\]*"|[^"'\\]*)$/.exec(rest);
  const pairs = older ? [older] : [...rest.matchAll(PAIR)];
  if (pairs.map(([whole]) => whole).join('') !== rest) stage.defaults = undefined;
  const values = pairs.map(
    ([, name = '', value = '']) => [name, stage.expand(value.replace(/^["']|["']$/g, ''))] as const,
  );
  for (const [name, value] of values) {
    stage.variables.set(name, value);
    if (name === 'PATH') continue;
    if (value.includes('$')) stage.defaults = undefined;
    stage.change({ env: [...(stage.defaults?.env ?? []), `${name}=${value}`] });
  }
}
