import { someNames } from '../../../core/model/node-names';
import { repairWith } from '../../../core/model/rules/remedy';
import { idsOf, observation, type Rule } from '../../../core/model/rules/rule';
import { text } from '../../../core/model/text';
import { LINK_INPUTS } from '../../links/link';
import { brokenLinks } from './replication-links';

/** Also stops the sentinels, which have one password for all. That is the lesser fault, so this rule comes before theirs. */
export const masterLacksPassword: Rule = {
  id: 'master-lacks-password',
  needs: ['config'],
  uses: LINK_INPUTS,
  summary: 'The replicas of a Sentinel setup were given a password, but their master was not',
  severities: ['error'],
  repairs: ['setMasterPassword'],
  afterMs: 5000,
  find: (snapshot) => {
    if (snapshot.shape !== 'sentinel') return [];
    const links = brokenLinks(snapshot).filter(
      ({ node, mismatch }) =>
        mismatch?.aspect === 'unwantedPassword' && node.evidence?.config?.access?.unnamed === 'password',
    );
    const [{ master, mismatch } = {}] = links;
    if (!master || !mismatch) return [];
    const replicas = links.map(({ node }) => node);
    return [
      {
        about: master.id,
        what: text(
          'The master {0} has no password, although a password is required and sent by {1}',
          master.name,
          someNames(replicas),
        ),
        why: text(
          'The master rejects the AUTH command of these replicas, so they get no data. A failover needs the same password on every node.',
        ),
        nodes: idsOf(replicas),
        evidence: [...mismatch.evidence, ...replicas.map((node) => observation(node, 'requirepass is set'))],
        remedy: repairWith({ kind: 'setMasterPassword', nodes: idsOf(replicas) }),
        explains: [{ rules: ['sync-fails'], on: idsOf(replicas) }],
      },
    ];
  },
};
