import type { NodeSnapshot, SentinelView } from '../../src/core/model/snapshot';
import { findNodeAt } from '../../src/core/model/topology';
import { formatLocalNumber, t } from '../l10n';
import type { RenderContext } from '../state/render-context';

/** A fact about a node, as the side panel lists them. */
export interface NodeFact {
  readonly label: string;
  readonly value: string;
  readonly detail?: string | undefined;
  /** Rarely needed, so only shown under "More details". */
  readonly isRarelyNeeded?: true;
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
  readonly oldestHello: SentinelHello | undefined;
}

interface SentinelHello {
  readonly from: string;
  readonly agoMs: number;
}

type ComparedColumn = 'master' | 'flags' | 'replicas' | 'sentinels' | 'quorum' | 'epoch';

/** The views of all responding sentinels, one for each master that a sentinel monitors. */
function collectSentinelViews({ structure, snapshot }: RenderContext): readonly SentinelColumns[] {
  return structure.sentinels.flatMap((sentinel) => {
    if (sentinel.pollResult.kind !== 'sentinel') return [];
    return sentinel.pollResult.masterViews.map((view) => ({
      sentinel,
      view,
      master: `${view.masterIp}:${view.masterPort}`,
      masterName: findNodeAt(snapshot, view.masterIp, view.masterPort)?.name,
      flags: describeFlags(view),
      replicas: formatPeerCount(view.replicas),
      // A sentinel's list does not include itself.
      sentinels: formatPeerCount([{ flags: [] }, ...view.otherSentinels]),
      quorum: formatLocalNumber(view.quorum),
      epoch: formatLocalNumber(view.configEpoch),
      oldestHello: oldestHello(view, structure.sentinels),
    }));
  });
}

function oldestHello(
  { otherSentinels }: SentinelView,
  sentinels: readonly NodeSnapshot[],
): SentinelHello | undefined {
  const [oldest] = [...otherSentinels].sort((a, b) => b.msSinceLastHello - a.msSinceLastHello);
  if (!oldest) return undefined;
  const node = sentinels.find((n) => n.pollResult.kind === 'sentinel' && n.pollResult.myId === oldest.runId);
  return { from: node?.name ?? `${oldest.ip}:${oldest.port}`, agoMs: oldest.msSinceLastHello };
}

function describeFlags({ flags, failoverState }: SentinelView): string {
  const notableFlags = flags.filter((flag) => flag !== 'master');
  if (failoverState) notableFlags.push(t('failing over: {0}', failoverState));
  return notableFlags.join(', ') || '–';
}

function formatPeerCount(peers: readonly { readonly flags: readonly string[] }[]): string {
  const isDown = (flags: readonly string[]) => flags.some((f) => /^(s_down|o_down|disconnected)$/.test(f));
  const downCount = peers.filter((p) => isDown(p.flags)).length;
  return downCount === 0
    ? formatLocalNumber(peers.length)
    : t('{0} ({1} down)', formatLocalNumber(peers.length), formatLocalNumber(downCount));
}

/** The value that more than half of the sentinels agree on; undefined if there is none. */
function majorityValue(views: readonly SentinelColumns[], column: ComparedColumn): string | undefined {
  const votes = new Map<string, number>();
  for (const view of views) votes.set(view[column], (votes.get(view[column]) ?? 0) + 1);
  const [mostCommon] = [...votes].sort((a, b) => b[1] - a[1]);
  return mostCommon && mostCommon[1] * 2 > views.length ? mostCommon[0] : undefined;
}

/** Sentinels send a hello message every two seconds; three missed ones are worth pointing out, ms. */
const MAX_HELLO_AGE_MS = 6000;

/** What a sentinel monitors, and where it differs from the majority. */
export function sentinelFacts(node: NodeSnapshot, context: RenderContext): readonly NodeFact[] {
  if (node.pollResult.kind !== 'sentinel') return [];
  const views = collectSentinelViews(context);
  return views
    .filter(({ sentinel }) => sentinel === node)
    .flatMap((nodeView) => {
      const fact = (label: string, column: ComparedColumn, detail?: string): NodeFact => {
        const majority = majorityValue(views, column);
        const differs = majority !== undefined && majority !== nodeView[column];
        return {
          label,
          value: nodeView[column],
          detail: differs ? t('others report {0}', majority) : detail,
        };
      };
      const { oldestHello, view } = nodeView;
      const helloAgeLabel = oldestHello && t('{0} s ago', (oldestHello.agoMs / 1000).toFixed(1));
      const isLate = oldestHello !== undefined && oldestHello.agoMs >= MAX_HELLO_AGE_MS;
      return [
        fact(t('Master'), 'master', nodeView.masterName),
        fact(t('Flags'), 'flags'),
        fact(t('Replicas'), 'replicas'),
        fact(t('Sentinels'), 'sentinels'),
        fact(t('Quorum'), 'quorum'),
        { label: t('Quorum check'), value: view.ckquorumReply },
        ...(helloAgeLabel
          ? [
              {
                label: t('Last hello'),
                value: helloAgeLabel,
                detail: isLate ? t('from {0}', oldestHello.from) : undefined,
              },
            ]
          : []),
        { ...fact(t('Config epoch'), 'epoch'), isRarelyNeeded: true as const },
      ];
    });
}
