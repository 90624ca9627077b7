/** A service that creates a cluster runs again at each start, also when the nodes have saved theirs. */

import { text } from '../../core/model/text';
import { isKnown, type Word } from '../../core/startup/traced';
import { type Change, rewrite } from '../change';
import { forShell } from '../edit/edit-candidates';
import { atEnd } from '../edit/text-edit';
import { namesOf, type Setup } from '../setup';
import { hasCluster } from './add-creator';
import type { CheckContext, Flaw } from './check-context';
import { addressIn, type Creator, isInScript, nodeWords, spanOfCommand, WITH_VALUE } from './create-command';

/** A failure at a later start does no harm, unless something waits for its success or it is restarted without end. */
export function secondStart(context: CheckContext, member: Creator): Flaw | undefined {
  const { service, start } = member;
  const waiting = context.setup.members.filter(
    (one) => one.service.dependsOn.get(service.name)?.condition === 'service_completed_successfully',
  );
  const loops = /^"(?:always|unless-stopped|on-failure)"$/.test(service.meaning.get('restart') ?? '');
  if (!start.failsIfCreated || (waiting.length === 0 && !loops)) return undefined;
  return {
    rule: 'cluster-create-again',
    isUncertain: waiting.length === 0,
    what: (names) =>
      waiting.length > 0
        ? text(
            '{0} would fail once the nodes have saved their cluster, so {1} would not start',
            names,
            namesOf(waiting),
          )
        : text('{0} would fail once the nodes have saved their cluster, and be restarted without end', names),
    span: spanOfCommand(member),
    changes: acceptExistingCluster(context.setup, member),
    advice: text('Let it succeed if “redis-cli cluster info” shows that the cluster exists.'),
  };
}

/** Lets the command succeed if it has failed only because the cluster exists. */
function acceptExistingCluster({ contentOf }: Setup, member: Creator): Change[] {
  const { service, start } = member;
  const { words } = start.launch;
  const program = words[0];
  const last = words.at(-1)?.outer;
  const first = nodeWords(start.launch)[0];
  if (!program || !last || !first || !words.every(isKnown)) return [];
  const { host, port } = addressIn(first);
  const options = words.filter(
    ({ value }, i) =>
      WITH_VALUE.test(value) ||
      /^--(?:tls|insecure)$/.test(value) ||
      WITH_VALUE.test(words[i - 1]?.value ?? ''),
  );
  const clusterTest = (spell: (word: Word) => string) =>
    hasCluster(program.value, [...options.map(spell), '-h', host, '-p', port].join(' '));
  if (isInScript(member)) {
    const written = options.map(({ outer }) =>
      outer ? contentOf(outer.file).slice(outer.start, outer.end) : '\\',
    );
    // Quotes and escapes would have to be written as the YAML around them needs.
    if (written.some((one) => /['\\]/.test(one))) return [];
    const added = ` || ${clusterTest((word) => written[options.indexOf(word)] ?? '')}`;
    const said = text('let the command succeed if the cluster exists');
    return [rewrite(member, atEnd(last), added, said)];
  }
  if (service.entrypoint && service.command) return [];
  const spell = (word: Word) => forShell(word, contentOf);
  const value = ['sh', '-c', `${words.map(spell).join(' ')} || ${clusterTest(spell)}`];
  const key = service.entrypoint ? 'entrypoint' : 'command';
  return [{ kind: 'key', service, path: [key], value, replacesStart: true }];
}
