import { expect, test } from 'vitest';
import { rootCausesIn } from '../../../../src/core/model/rules/rule';
import {
  changed,
  container,
  findingsOf,
  stopped,
  watched,
  withEvidence,
} from '../../../fixtures/offline/broken';

test.each([
  ['Sentinel config file /etc/s.conf is not writable: Permission denied. Exiting...', 'unread-config'],
  ['Failed listening on port 26379: Address already in use', 'exited'],
])('a folder in place of the configuration explains only an exit that is about it: %s', (fatalLine, rule) => {
  const exited = withEvidence({
    container: { ...container, exitCode: 1 },
    fatalLine,
    unreadConfig: { path: '/etc/s.conf', hostPath: '/srv/s.conf', isFolder: true },
  });
  const [first] = rootCausesIn(findingsOf(changed(watched(), { n3: (n) => exited(stopped(n)) })));
  expect(first).toMatchObject({ rule, severity: 'error' });
});
