import type { NodeSnapshot, SentinelView } from '../../src/core/model/snapshot';
import { nodeAt } from '../../src/core/model/topology';
import { number, t } from '../l10n';
import type { Scene } from '../state/scene';

/** A fact about a node, as the side panel lists them. */
export interface Fact {
  readonly what: string;
  readonly value: string;
  readonly detail?: string | undefined;
  /** Rarely needed, so only shown under "More details". */
  readonly seldom?: true;
}

/** One sentinel's view of a master, as text that can be compared with the views of other sentinels. */
interface SentinelColumns {
  readonly sentinel: NodeSnapshot;
  readonly view: SentinelView;
  readonly master: string;
  /** The node with that address, if it belongs to this topology. */
  readonly masterName: string | undefined;
  readonly flags: string;
  readonly replicas: string;
  readonly sentinels: string;
  readonly quorum: string;
  readonly epoch: string;
  /** The peer that it has not heard from for the longest time. */
  readonly hello: Hello | undefined;
}

interface Hello {
  readonly from: string;
  readonly agoMs: number;
}

type Compared = 'master' | 'flags' | 'replicas' | 'sentinels' | 'quorum' | 'epoch';

/** The views of all responding sentinels, one for each master that a sentinel monitors. */
function opinions({ structure, snapshot }: Scene): readonly SentinelColumns[] {
  return structure.sentinels.flatMap((sentinel) => {
    if (sentinel.answer.kind !== 'sentinel') return [];
    return sentinel.answer.views.map((view) => ({
      sentinel,
      view,
      master: `${view.masterIp}:${view.masterPort}`,
      masterName: nodeAt(snapshot, view.masterIp, view.masterPort)?.name,
      flags: flagWords(view),
      replicas: withDown(view.replicas),
      // A sentinel's list does not include itself.
      sentinels: withDown([{ flags: [] }, ...view.otherSentinels]),
      quorum: number(view.quorum),
      epoch: number(view.configEpoch),
      hello: oldestHello(view, structure.sentinels),
    }));
  });
}

function oldestHello({ otherSentinels }: SentinelView, known: readonly NodeSnapshot[]): Hello | undefined {
  const [oldest] = [...otherSentinels].sort((a, b) => b.lastHelloMs - a.lastHelloMs);
  if (!oldest) return undefined;
  const node = known.find((n) => n.answer.kind === 'sentinel' && n.answer.myId === oldest.runId);
  return { from: node?.name ?? `${oldest.ip}:${oldest.port}`, agoMs: oldest.lastHelloMs };
}

function flagWords({ flags, failoverState }: SentinelView): string {
  const telling = flags.filter((flag) => flag !== 'master');
  if (failoverState) telling.push(t('failing over: {0}', failoverState));
  return telling.join(', ') || '–';
}

function withDown(peers: readonly { readonly flags: readonly string[] }[]): string {
  const isDown = (flags: readonly string[]) => flags.some((f) => /^(s_down|o_down|disconnected)$/.test(f));
  const down = peers.filter((p) => isDown(p.flags)).length;
  return down === 0 ? number(peers.length) : t('{0} ({1} down)', number(peers.length), number(down));
}

/** The value that more than half of the sentinels agree on; undefined if there is none. */
function majorityValue(all: readonly SentinelColumns[], column: Compared): string | undefined {
  const votes = new Map<string, number>();
  for (const o of all) votes.set(o[column], (votes.get(o[column]) ?? 0) + 1);
  const [top] = [...votes].sort((a, b) => b[1] - a[1]);
  return top && top[1] * 2 > all.length ? top[0] : undefined;
}

/** Sentinels send a hello message every two seconds; three missed ones are worth pointing out, ms. */
const LATE_HELLO_MS = 6000;

/** What a sentinel monitors, and where it differs from the majority. */
export function sentinelFacts(node: NodeSnapshot, scene: Scene): readonly Fact[] {
  if (node.answer.kind !== 'sentinel') return [];
  const all = opinions(scene);
  return all
    .filter(({ sentinel }) => sentinel === node)
    .flatMap((own) => {
      const fact = (what: string, column: Compared, detail?: string): Fact => {
        const usual = majorityValue(all, column);
        const differs = usual !== undefined && usual !== own[column];
        return { what, value: own[column], detail: differs ? t('others report {0}', usual) : detail };
      };
      const { hello, view } = own;
      const ago = hello && t('{0} s ago', (hello.agoMs / 1000).toFixed(1));
      const isLate = hello !== undefined && hello.agoMs >= LATE_HELLO_MS;
      return [
        fact(t('Master'), 'master', own.masterName),
        fact(t('Flags'), 'flags'),
        fact(t('Replicas'), 'replicas'),
        fact(t('Sentinels'), 'sentinels'),
        fact(t('Quorum'), 'quorum'),
        { what: t('Quorum check'), value: view.quorumVerdict },
        ...(ago
          ? [{ what: t('Last hello'), value: ago, detail: isLate ? t('from {0}', hello.from) : undefined }]
          : []),
        { ...fact(t('Config epoch'), 'epoch'), seldom: true as const },
      ];
    });
}
