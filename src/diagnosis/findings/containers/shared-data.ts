import { dataFilesOf } from '../../../core/model/config/data-files';
import { joinFirstThreeNames } from '../../../core/model/node-names';
import type { ServerDataFile } from '../../../core/model/observed/evidence/engine';
import type { TopologySnapshot } from '../../../core/model/snapshot';
import { joinTexts, type Text, text } from '../../../core/model/text';
import { groupBy } from '../../../core/model/util/collections';
import { defineRule, evidenceOfFirstFew, type RuleMatchDraft } from '../define-rule';

/** A server's use of a file. Servers of other topologies have no id here. */
interface DataFileUse extends ServerDataFile {
  readonly name: string;
  readonly id?: string;
}

const CONSEQUENCE_BY_SETTING: Readonly<Record<ServerDataFile['setting'], Text>> = {
  dbfilename: text(
    'Each snapshot overwrites the last one, so a server that restarts may load the keys of another and lose its own.',
  ),
  appendfilename: text(
    'Their writes are mixed in one append-only file, and a rewrite by one server discards those of the others.',
  ),
  'cluster-config-file': text(
    'They overwrite each other’s node id and slots, so a node that restarts may take itself for another.',
  ),
};

function dataFileUsesIn({ nodes }: TopologySnapshot): DataFileUse[] {
  const usesInTopology = nodes.flatMap((node) => {
    const { id, name, evidence } = node;
    return evidence?.container
      ? dataFilesOf(node, evidence, evidence.container.mounts).map((file) => ({ ...file, id, name }))
      : [];
  });
  const otherServers = groupBy(
    nodes.flatMap(({ evidence }) => evidence?.serversSharingDataFiles ?? []),
    ({ id }) => id,
  );
  return [
    ...usesInTopology,
    ...otherServers.flatMap(([{ name, files }]) => files.map((file) => ({ ...file, name }))),
  ];
}

export const sharedDataFilesRule = defineRule({
  id: 'shared-data',
  requiredInputs: ['container', 'config'],
  summary: 'Several servers use the same snapshot, append-only or cluster configuration file',
  // Nothing is lost until one of them restarts.
  severities: ['info'],
  find: (snapshot) => {
    const sharedFiles = groupBy(
      dataFileUsesIn(snapshot),
      ({ machine, hostPath: place }) => `${machine} ${place}`,
    ).filter(
      (uses) =>
        uses.length > 1 && uses.some(({ isWrittenByServer: writes }) => writes) && uses.some(({ id }) => id),
    );
    return groupBy(sharedFiles, (uses) => uses.map(({ name }) => name).join()).map(
      (files): RuleMatchDraft => {
        const [servers] = files;
        const ids = servers.flatMap(({ id }) => id ?? []);
        const settings = files.map(([{ setting }]) => setting);
        const consequences = settings.map((setting) => CONSEQUENCE_BY_SETTING[setting]);
        return {
          subjectKey: [...ids, ...settings].join(' '),
          what: text(
            '{0} store their data in the same place: {1}',
            joinFirstThreeNames(servers),
            files.map(([{ hostPath: place }]) => place).join(', '),
          ),
          messageWithoutNodes: text('shares its data files with another server'),
          why: joinTexts(consequences, ' ') ?? text(''),
          nodes: ids,
          evidence: evidenceOfFirstFew(files.flat(), ({ name, setting, hostPath: place }) => ({
            node: name,
            content: `(${setting} → ${place})`,
          })),
          remedy: text(
            'Back up their data before you restart any of them. Then give each server its own volume or folder, or its own value for {0}.',
            settings.join(', '),
          ),
        };
      },
    );
  },
});
