import { posix } from 'node:path';
import { readText } from '../../../fixtures/offline/project-files';

/** Types count too. Connection code has imports in its templates, but none at the start of a line. */
const IMPORT = /^(?:import |(?:import|export|\})[^'\n]* from )'([^']+)';$|\bimport\('([^']+)'\)/gm;

/** The files and packages that a source file imports. */
export const importsOf = (file: string): string[] =>
  [...readText(file).matchAll(IMPORT)].map(([, direct, dynamic]) => {
    const name = direct ?? dynamic ?? '';
    return name.startsWith('.') ? `${posix.join(posix.dirname(file), name)}.ts` : name;
  });
