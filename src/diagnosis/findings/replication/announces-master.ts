import { repairWith } from '../../../core/model/rules/remedy';
import { evidenceLine, replicasIn, sentinelsIn } from '../../../core/model/rules/rule';
import { text } from '../../../core/model/text';
import { isAt, masterOf, observedRole } from '../../../core/model/topology';
import { announcementOf, settingLine } from '../../links/ends';
import { defineRule, type Found } from '../define-rule';

export const announcesMaster = defineRule({
  id: 'announces-master',
  needs: ['config'],
  summary: 'A replica announces its master’s address, so the sentinels make the master its own replica',
  severities: ['error'],
  repairs: ['stopAnnouncingMaster'],
  find: (snapshot) =>
    replicasIn(snapshot).flatMap(({ node }): Found | [] => {
      const master = masterOf(node, snapshot);
      if (snapshot.shape !== 'sentinel' || !master || master === node) return [];
      const { host, port } = announcementOf({ kind: 'monitoring', from: master, to: node });
      const wrong = [host, port].flatMap((one) => one ?? []);
      const isItsHost = !host || isAt(master, host.value, master.port);
      if (wrong.length === 0 || !isItsHost || Number(port?.value ?? node.port) !== master.port) return [];
      const listed = sentinelsIn(snapshot).flatMap(({ node: by, view }) =>
        (view?.replicas ?? [])
          .filter(
            (one) =>
              one.ip === view?.masterIp && one.port === view.masterPort && isAt(master, one.ip, one.port),
          )
          .map((one) => evidenceLine(by, `${one.ip}:${one.port} ${one.flags.join(',')}`)),
      );
      if (listed.length === 0) return [];
      const directives = wrong.map(({ directive }) => directive);
      const isOwnReplica = observedRole(master) === 'replica';
      return {
        about: node.id,
        what: text(
          '{0} announces the address of its master {1} ({2})',
          node.name,
          master.name,
          directives.join(', '),
        ),
        why: text(
          'The sentinels mistake the master for a replica, and make it replicate itself. Writes then fail.',
        ),
        nodes: [node.id, ...(isOwnReplica ? [master.id] : [])],
        evidence: [...directives.map((directive) => settingLine(node, directive)), ...listed],
        remedy: repairWith({
          kind: 'stopAnnouncingMaster',
          replica: node.id,
          master: master.id,
          directives,
        }),
        explains: [
          {
            rules: [
              'link-to-itself',
              'chained-replica',
              'unreachable-replica',
              'no-candidate',
              'stale-replicas',
              'no-master',
            ],
          },
        ],
      };
    }),
});
