import { inferredEvidenceLine } from '../../../core/model/rules/rule';
import { symptomsOfExit } from '../../../core/model/rules/symptoms';
import { text } from '../../../core/model/text';
import { withRecreationWarning } from '../../restart-advice';
import { defineRule, matchEachNode } from '../define-rule';

export const unreadConfigRule = defineRule({
  id: 'unread-config',
  requiredInputs: ['container'],
  optionalInputs: ['log'],
  summary: 'A configuration file is a folder, or the server was not told to read it',
  // The defaults may be enough, unless the command names the file. The finding is at least as severe as its symptoms.
  severities: ['error', 'warning', 'info'],
  find: matchEachNode((node, { groupingUncertainty: doubt }) => {
    const { unreadConfig: unread, fatalLine } = node.evidence ?? {};
    if (!unread) return undefined;
    const { path, hostPath: source, isFolder, isNamedInCommand: isNamed } = unread;
    const match = {
      severity: isNamed ? 'warning' : 'info',
      evidence: [
        inferredEvidenceLine(node, `${source ?? 'in the image'} → ${path}${isFolder ? ', a folder' : ''}`),
      ],
    } as const;
    if (!isFolder || source === undefined)
      return {
        ...match,
        what:
          source === undefined
            ? text(
                '{0} has not read {1}, which is built into its image, because its command does not name that file',
                node.name,
                path,
              )
            : text('{0} has not read the configuration file that is mounted at {1}', node.name, path),
        why: text('A server reads a configuration file only if its command names it.'),
        remedy: withRecreationWarning(
          text(
            'If the file is meant for this server, make {0} the first argument of the server’s command.',
            path,
          ),
          [node],
        ),
      };
    return {
      ...match,
      what: text('The configuration file of {0} is a folder: {1}', node.name, path),
      why: text(
        'Docker creates an empty folder if the file that it is to mount does not exist. None of the settings in your file apply, such as “replicaof” or a password.',
      ),
      remedy: withRecreationWarning(
        text(
          'Remove the folder {0}, correct the path of the mount or put the file there, and recreate the container.',
          source,
        ),
        [node],
      ),
      symptoms: [
        doubt?.kind === 'replica' && 'possible-fragment',
        (fatalLine?.includes(path) || fatalLine?.includes('Is a directory')) && symptomsOfExit([node]),
      ],
    };
  }),
});
