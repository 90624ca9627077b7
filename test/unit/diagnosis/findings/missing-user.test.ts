import { expect, test } from 'vitest';
import {
  answering,
  changed,
  replication,
  replicaWith,
  saidOf,
  withConfig,
} from '../../../fixtures/offline/broken';

const passwords = [
  { user: 'default', fingerprint: 'admin' },
  { user: 'repl', fingerprint: 'copy' },
];

test.each([
  ['password', 'copy', /^n1 sends the password of the user repl to .*, but masteruser is not set$/],
  ['closed', 'copy', /^n1 sends the password of the user repl to .*, but masteruser is not set$/],
  ['password', 'typo', /^n1 logs in with a user or password that/],
] as const)(
  'default user: %s; a replica that sends “%s” without a user name is told why its login fails',
  (unnamed, fingerprint, said) => {
    const t = changed(replication(), {
      n0: withConfig({
        authRules: {
          defaultUserAccess: unnamed,
          users: ['default', 'repl'],
          passwordFingerprints: passwords,
        },
      }),
      n1: (node) =>
        withConfig({ masterLogin: { user: undefined, passwordFingerprint: fingerprint } })(
          answering(replicaWith(0, { linkStatus: 'down', linkDownSeconds: -1 }))(node),
        ),
    });
    expect(saidOf(t)).toContainEqual(expect.stringMatching(said));
  },
);
