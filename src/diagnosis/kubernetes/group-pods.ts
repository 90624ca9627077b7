import { isAddress, isLocalhost } from '../../core/model/addresses/addresses';
import { type PeerReport, peerReportsIn } from '../../core/model/answers/peer-reports';
import { withoutNamespace } from '../../core/model/observed/pod-facts';
import type { Answer } from '../../core/model/snapshot';
import { distinctBy } from '../../core/model/util/collections';
import { type Group, groupServers, type MissingPeer } from '../discovery/grouping/group-servers';
import { type AddressRecord, idsIn, kindOfAnswer, type LiveAnswer } from '../discovery/grouping/sighting';
import type { NamespaceListing } from './api-types';
import { type Candidate, isCandidateAt } from './candidates';

export interface AskedPod {
  readonly candidate: Candidate;
  readonly answer: Answer;
  readonly lastAnswer: LiveAnswer | undefined;
  readonly usesTls: boolean;
  /** The sentinels that greet each other through it. */
  readonly greetings?: readonly PeerReport[] | undefined;
}

export const mentionsOf = ({ answer, greetings = [] }: AskedPod): PeerReport[] => [
  ...peerReportsIn(answer),
  ...greetings,
];

/**
 * Groups the servers of a namespace into topologies: by what they say about each other, and by how they were deployed.
 * A peer that no pod has is a member only if it may be outside the namespace.
 */
export function groupPods(asked: readonly AskedPod[], listing: NamespaceListing): Group<AddressRecord>[] {
  const mentions = distinctBy(asked.flatMap(mentionsOf), (said) => `${said.ip}:${said.port}`);
  const hasServer = (family: string): boolean =>
    asked.some(({ candidate, lastAnswer }) => lastAnswer && candidate.family === family);
  const records = asked
    .filter(
      ({ candidate: { isCertain, name, pod, family }, answer, lastAnswer }) =>
        lastAnswer ?? (isCertain || answer.kind === 'notAsked' || (name === pod.name && hasServer(family))),
    )
    .map((one) => recordOf(one, mentions));
  return groupServers(withLostSentinels(records)).map((group) => ({
    ...group,
    members: [
      ...group.members,
      ...group.missing.filter((peer) => !isGone(peer, listing, mentions)).map(outsider),
    ],
    addresses: addressesIn(group, records),
  }));
}

function recordOf(asked: AskedPod, mentions: readonly PeerReport[]): AddressRecord {
  const { candidate, answer, lastAnswer, greetings } = asked;
  const { name, port, pod, family, isSentinel } = candidate;
  const told = 'server' in answer ? answer : undefined;
  const servesSeveral = lastAnswer?.kind === 'sentinel' && lastAnswer.views.length > 1;
  return {
    id: name,
    name,
    port,
    pod,
    answer,
    told,
    lastAnswer,
    isSeed: true,
    before: undefined,
    ...(greetings && { greetings }),
    ...(asked.usesTls && { tls: 'server' }),
    place: { host: pod.ip ?? pod.name, port },
    kind: lastAnswer ? kindOfAnswer(lastAnswer) : isSentinel ? 'sentinel' : 'data',
    ids: told ? idsIn(told) : [],
    addresses: [
      ...(pod.ip ? [`${pod.ip}:${port}`] : []),
      ...mentions.flatMap((said) =>
        isCandidateAt(candidate, said.ip, said.port) ? `${said.ip}:${said.port}` : [],
      ),
    ],
    together: servesSeveral ? undefined : family,
  };
}

/**
 * Sentinels that know only the addresses of deleted pods have nothing in common with their data nodes any more. They
 * belong to the replication that lacks sentinels, if neither could be another.
 */
function withLostSentinels(records: readonly AddressRecord[]): readonly AddressRecord[] {
  const groups = groupServers(records);
  const [lost, ...moreLost] = groups.filter(
    ({ members, missing }) =>
      members.every(({ kind }) => kind === 'sentinel') && missing.every(({ gone }) => gone),
  );
  const [bare, ...moreBare] = groups.filter(({ members }) => members.every(({ kind }) => kind === 'data'));
  const family = bare?.members[0]?.together;
  if (!lost || !family || moreLost.length + moreBare.length > 0) return records;
  return records.map((one) => (lost.members.includes(one) ? { ...one, together: family } : one));
}

/** A peer that is known by its id may be listed at an old address, which another pod may have by now. */
function addressesIn(group: Group<AddressRecord>, all: readonly AddressRecord[]): Group['addresses'] {
  return new Map(
    group.members.map((member) => {
      const isOthers = (address: string): boolean =>
        all.some(({ id, addresses }) => id !== member.id && addresses.includes(address));
      return [
        member,
        new Set([...(group.addresses.get(member) ?? [])].filter((address) => !isOthers(address))),
      ];
    }),
  );
}

/** Whether nobody reaches a peer, and its address would have to be that of a pod or Service in this namespace. */
function isGone(
  { ip, port }: MissingPeer,
  listing: NamespaceListing,
  mentions: readonly PeerReport[],
): boolean {
  // The proxy of a service mesh connects from a loopback address.
  if (isLocalhost(ip)) return true;
  if (mentions.some((said) => said.isUp && said.ip === ip && said.port === port)) return false;
  // Which ranges the cluster uses is not readable with the rights in one namespace.
  const range = (address = ''): string | undefined => address.split(/[.:]/)[0];
  if (isAddress(ip)) return listing.pods.some(({ status }) => range(status?.podIP) === range(ip));
  return (
    !ip.includes('.') ||
    withoutNamespace(ip, listing.namespace) !== undefined ||
    listing.services.some(({ metadata }) => ip.endsWith(`.${metadata.name}`))
  );
}

function outsider({ ip, port, kind }: MissingPeer): AddressRecord {
  const name = `${ip}:${port}`;
  return {
    id: name,
    name,
    port,
    kind,
    told: undefined,
    ids: [],
    before: undefined,
    isSeed: false,
    place: { host: ip, port },
    answer: { kind: 'notAsked', reason: 'noPod' },
    addresses: [name],
  };
}
