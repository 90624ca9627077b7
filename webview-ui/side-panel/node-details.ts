import type { CallResult, NodeDetails } from '../../src/protocol';
import { t } from '../l10n';
import { type Child, el, type VNode } from '../rendering/elements';
import type { PageActions } from '../state/scene';
import type { NodeFact } from './sentinel-views';

/** The reply for the node whose details were unfolded last; without one while it is on its way. */
let latestRequest: { readonly node: string; result?: CallResult } | undefined;

/** Facts that are rarely needed, and what only a query of the server and its container tells. Unfolding reads that anew. */
export function moreDetails(nodeId: string, rareFacts: readonly NodeFact[], pageActions: PageActions): VNode {
  const toggle = async ({ target }: Event): Promise<void> => {
    if (!(target as HTMLDetailsElement).open) return;
    const request: typeof latestRequest = { node: nodeId };
    latestRequest = request;
    pageActions.redraw();
    request.result = await pageActions.ask({ name: 'nodeDetails', node: nodeId });
    pageActions.redraw();
  };
  return el(
    'details',
    { key: `more ${nodeId}`, class: 'more-details', on: { toggle } },
    el('summary', {}, t('More details')),
    factList('seldom', rareFacts),
    ...(latestRequest?.node === nodeId ? detailsContent(latestRequest.result) : []),
  );
}

function detailsContent(result: CallResult | undefined): Child[] {
  const note = (message: string): VNode => el('p', { class: 'dim' }, message);
  if (!result?.ok) return [note(result?.message ?? t('Loading…'))];
  const { notes = [], sections = [] } = (result.value ?? {}) as Partial<NodeDetails>;
  return [
    ...sections.map(({ title, parts }) =>
      el(
        'details',
        { key: title },
        el('summary', {}, title),
        ...parts.map((part, i) =>
          'rows' in part
            ? factList(
                `${i}`,
                part.rows.map(([what, value]) => ({ what, value })),
              )
            : 'lines' in part
              ? el('pre', { key: `${i}`, class: 'mono', tabindex: '0' }, part.lines)
              : note(part.note),
        ),
      ),
    ),
    ...notes.map(note),
  ];
}

export const factList = (key: string, facts: readonly NodeFact[]): VNode =>
  el(
    'dl',
    { key, class: 'facts-list' },
    ...facts.flatMap(({ what, value, detail }, i) => [
      el('dt', { key: `what ${i}` }, what),
      el('dd', { key: `value ${i}` }, value, detail && el('span', { class: 'dim' }, ` ${detail}`)),
    ]),
  );
