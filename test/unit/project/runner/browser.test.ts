import { normalize } from 'node:path';
import { expect, test } from 'vitest';
import { browserApplications } from '../../../../scripts/bootstrap/programs.mjs';

test.each([
  ['darwin', '/Applications/Google Chrome.app/Contents/MacOS/Google Chrome'],
  ['win32', 'C:/Program Files (x86)/Microsoft/Edge/Application/msedge.exe'],
] as const)('on %s, the tests look for %s', (platform, path) => {
  const env = { 'PROGRAMFILES(X86)': 'C:/Program Files (x86)' };
  expect(browserApplications(platform, env, '/Users/me')).toContain(normalize(path));
});
