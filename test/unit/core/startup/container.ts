// A container whose working folder holds some files, and nothing else.
import type { ContainerDefinition, ContainerFileState } from '../../../../src/core/startup/container';
import { cachedFileContent } from '../../../../src/core/startup/content';
import { toUntracedText, toUntracedWord } from '../../../../src/core/startup/traced';

export function containerWith(
  command: readonly string[],
  environment: Readonly<Record<string, string>> = {},
  files: Readonly<Record<string, string>> = {},
): ContainerDefinition {
  const texts = new Map(Object.entries(files).map(([name, text]) => [`/work/${name}`, text]));
  const file = (path: string): ContainerFileState => {
    const text = texts.get(path);
    if (text !== undefined) return { kind: 'text', content: cachedFileContent(path, text) };
    return { kind: path === '/work' ? 'folder' : path.startsWith('/work/') ? 'absent' : 'unseen' };
  };
  return {
    command: command.map(toUntracedWord),
    environment: new Map(Object.entries(environment).map(([name, value]) => [name, toUntracedText(value)])),
    workingDir: '/work',
    image: undefined,
    hasRunBefore: false,
    fileStateAt: file,
    entryKindAt: (path) => file(path).kind,
    mountAt: () => undefined,
    isImageFileReplaced: () => false,
  };
}
