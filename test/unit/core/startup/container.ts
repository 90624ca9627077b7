// A container whose working folder holds some files, and nothing else.
import type { ContainerDefinition, FileState } from '../../../../src/core/startup/container';
import { cachedFileContent } from '../../../../src/core/startup/content';
import { plainWord, untraced } from '../../../../src/core/startup/traced';

export function containerWith(
  command: readonly string[],
  environment: Readonly<Record<string, string>> = {},
  files: Readonly<Record<string, string>> = {},
): ContainerDefinition {
  const texts = new Map(Object.entries(files).map(([name, text]) => [`/work/${name}`, text]));
  const file = (path: string): FileState => {
    const text = texts.get(path);
    if (text !== undefined) return { kind: 'text', content: cachedFileContent(path, text) };
    return { kind: path === '/work' ? 'folder' : path.startsWith('/work/') ? 'absent' : 'unseen' };
  };
  return {
    command: command.map(plainWord),
    environment: new Map(Object.entries(environment).map(([name, value]) => [name, untraced(value)])),
    folder: '/work',
    image: undefined,
    isRestart: false,
    file,
    kindOf: (path) => file(path).kind,
    mountAt: () => undefined,
    isReplaced: () => false,
  };
}
