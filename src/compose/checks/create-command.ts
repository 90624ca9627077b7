import type { Launch } from '../../core/startup/read-start';
import { type Span, spanOf, type Word } from '../../core/startup/traced';
import type { ServiceStart } from '../read/service-start';
import type { Member } from '../setup';
import type { CheckContext } from './check-context';

export interface Creator extends Member {
  readonly start: Extract<ServiceStart, { kind: 'creator' }>;
}

export const isCreator = (member: Member): member is Creator => member.start.kind === 'creator';

const ADDRESS = /^([^-].*):(\d+)$/;

export const WITH_VALUE = /^(?:-[ahpu]|--(?:pass|user|cacert|cacertdir|cert|key|sni))$/;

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
