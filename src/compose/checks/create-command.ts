import { text } from '../../core/model/text';
import type { Launch } from '../../core/startup/read-start';
import { type Span, spanOf, type Word } from '../../core/startup/traced';
import type { Change } from '../change';
import type { ServiceStart } from '../read/service-start';
import type { Member } from '../setup';
import type { CheckContext, Flaw } from './check-context';

export interface Creator extends Member {
  readonly start: Extract<ServiceStart, { kind: 'creator' }>;
}

export const isCreator = (member: Member): member is Creator => member.start.kind === 'creator';

export const CAUSES = ['cluster-never-created', 'not-in-cluster'] as const;

const ADDRESS = /^([^-].*):(\d+)$/;

export const WITH_VALUE = /^(?:-[ahpu]|--(?:pass|user|cacert|cacertdir|cert|key|sni))$/;

/** The words that name nodes. */
export const nodeWords = ({ words }: Launch): Word[] =>
  words.filter(({ value }, i) => ADDRESS.test(value) && !WITH_VALUE.test(words[i - 1]?.value ?? ''));

export function addressIn({ value }: Word): { readonly host: string; readonly port: number } {
  const [, host = '', port] = ADDRESS.exec(value) ?? [];
  return { host, port: Number(port) };
}

export function replicasOf({ words }: Launch): number {
  const at = words.findIndex(({ value }) => value === '--cluster-replicas');
  return at < 0 ? 0 : Number(words[at + 1]?.value);
}

/** Whether the project is known to give the masters of its cluster replicas. */
export const hasReplicas = ({ group }: CheckContext): boolean =>
  group.helpers.filter(isCreator).some(({ start }) => replicasOf(start.launch) > 0);

export const spanOfCommand = ({ start }: Creator): Span | undefined =>
  spanOf(start.launch.words.find(({ value }) => value === 'create')?.chars ?? []);

export const isInScript = ({ service, start }: Creator): boolean =>
  ![...(service.entrypoint ?? []), ...(service.command ?? [])].includes(start.launch.words[0] as Word);

/** @param changeReplicas gives the changes that ask for another number of replicas */
export function tooFewNodes(
  member: Member,
  count: number,
  replicas: number,
  changeReplicas: (replicas: string) => Change[],
): Flaw | undefined {
  const needed = 3 * (replicas + 1);
  if (!(count < needed)) return undefined;
  return {
    rule: 'cluster-create-nodes',
    setting: 'cluster-replicas',
    // Recent versions of valkey-cli make do with fewer masters.
    isUncertain: member.baseImage.includes('valkey') && count > 0,
    what: (names) =>
      text(
        '{0} would be given {1} nodes, but needs {2} for three masters and their replicas',
        names,
        count,
        needed,
      ),
    changes: count >= 3 ? changeReplicas(String(Math.floor(count / 3) - 1)) : [],
    advice: text('Add nodes, or lower “--cluster-replicas”.'),
    causes: CAUSES,
  };
}
