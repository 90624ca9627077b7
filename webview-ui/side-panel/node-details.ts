import type { PageCallResult, PageNodeDetails } from '../../src/protocol';
import { t } from '../l10n';
import { el, type VNode, type VNodeChild } from '../rendering/elements';
import type { PageActions } from '../state/render-context';
import type { NodeFact } from './sentinel-views';

/** The reply for the node whose details were unfolded last; without one while it is on its way. */
let latestRequest: { readonly node: string; result?: PageCallResult } | undefined;

/**
 * Facts that are rarely needed, and those that only a query of the server and its container gives. Expanding the
 * section queries them again.
 */
export function moreNodeDetails(
  nodeId: string,
  rareFacts: readonly NodeFact[],
  pageActions: PageActions,
): VNode {
  const toggle = async ({ target }: Event): Promise<void> => {
    if (!(target as HTMLDetailsElement).open) return;
    const request: typeof latestRequest = { node: nodeId };
    latestRequest = request;
    pageActions.redraw();
    request.result = await pageActions.callExtension({ name: 'nodeDetails', node: nodeId });
    pageActions.redraw();
  };
  return el(
    'details',
    { key: `more ${nodeId}`, class: 'more-details', on: { toggle } },
    el('summary', {}, t('More details')),
    nodeFactList('seldom', rareFacts),
    ...(latestRequest?.node === nodeId ? detailsContent(latestRequest.result) : []),
  );
}

function detailsContent(result: PageCallResult | undefined): VNodeChild[] {
  const note = (message: string): VNode => el('p', { class: 'dim' }, message);
  if (!result?.ok) return [note(result?.message ?? t('Loading…'))];
  const { notes = [], sections = [] } = (result.value ?? {}) as Partial<PageNodeDetails>;
  return [
    ...sections.map(({ title, parts }) =>
      el(
        'details',
        { key: title },
        el('summary', {}, title),
        ...parts.map((part, i) =>
          'rows' in part
            ? nodeFactList(
                `${i}`,
                part.rows.map(([what, value]) => ({ label: what, value })),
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

export const nodeFactList = (key: string, facts: readonly NodeFact[]): VNode =>
  el(
    'dl',
    { key, class: 'facts-list' },
    ...facts.flatMap(({ label: what, value, detail }, i) => [
      el('dt', { key: `what ${i}` }, what),
      el('dd', { key: `value ${i}` }, value, detail && el('span', { class: 'dim' }, ` ${detail}`)),
    ]),
  );
