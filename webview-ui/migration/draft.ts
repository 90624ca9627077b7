import {
  countSlots,
  hasThousandsSeparator,
  parseSlotRanges,
  SLOT_COUNT,
} from '../../src/core/model/slot-ranges';
import { keySlot } from '../../src/core/model/slots/key-slot';
import type { TopologySnapshot } from '../../src/core/model/snapshot';
import type { SlotMoveForm } from '../../src/protocol';
import { type MasterSlots, type SlotMovePlan, slotsByMaster } from '../../src/topologies/slots/plans/moves';
import {
  DEFAULT_REBALANCE_THRESHOLD_PERCENT,
  type MigrationRequest,
  planSlotMoves,
} from '../../src/topologies/slots/plans/plan-migration';
import { formatLocalNumber, t } from '../l10n';
import type { RenderContext } from '../state/render-context';

/**
 * The user's input, exactly as typed. For fields that are undefined, the functions below pick a value. VS Code keeps it
 * as JSON while the page is hidden.
 */
export interface SlotMoveDraft {
  readonly form: SlotMoveForm;
  /** Increases each time a form is opened. */
  readonly serial: number;
  /** Masters that keep their slots. */
  spared: readonly string[];
  readonly weights: Record<string, string>;
  source: string | undefined;
  target: string | undefined;
  by: 'count' | 'ranges';
  count: string | undefined;
  ranges: string;
  threshold: string | undefined;
  includeEmpty: boolean;
  key: string;
  /** Undefined to use the best available method. */
  method: 'keyByKey' | undefined;
  starting: boolean;
  /** Why the extension refused to start. */
  refused: string | undefined;
}

let draft: SlotMoveDraft | undefined;
let lastFormSerial = 0;
let openerElement: Element | null = null;

/** The open form, if any. */
export const currentSlotMoveDraft = (): SlotMoveDraft | undefined => draft;

/** Opens a form. @param node the master on which it was opened @param key the key whose slot is to move */
export function openSlotMoveForm(form: SlotMoveForm, node?: string, key = ''): void {
  openerElement = document.activeElement;
  draft = newDraft(form, node, key);
}

/** Opens the form again that a page had when it was hidden, if any. */
export function reopenSlotMoveForm(persistedDraft: SlotMoveDraft | undefined): void {
  if (persistedDraft)
    draft = {
      ...newDraft(persistedDraft.form),
      ...persistedDraft,
      serial: ++lastFormSerial,
      starting: false,
      refused: undefined,
    };
}

function newDraft(form: SlotMoveForm, node?: string, key = ''): SlotMoveDraft {
  return {
    form,
    serial: ++lastFormSerial,
    spared: [],
    weights: {},
    source: node,
    target: form === 'drain' ? undefined : node,
    by: 'count',
    count: undefined,
    ranges: '',
    threshold: undefined,
    // When rebalancing, new masters should get slots; otherwise, a master without slots may have been drained on
    // purpose.
    includeEmpty: form === 'rebalance',
    key,
    method: undefined,
    starting: false,
    refused: undefined,
  };
}

/** Closes the form and returns the focus to where it was opened. */
export function closeSlotMoveForm(redraw: () => void): void {
  draft = undefined;
  redraw();
  if (openerElement?.isConnected && openerElement instanceof HTMLElement)
    openerElement.focus({ preventScroll: true });
}

/** Proposed number of slots if nothing suggests another: enough for a first try. */
const DEFAULT_SLOT_COUNT = 1000;

export type MasterSlotsList = readonly MasterSlots[];

export const hasNoSlots = (master: MasterSlots): boolean => master.slots.length === 0;

/** The master that receives slots: the chosen one, or else the one with the fewest. */
export function selectedTargetMaster(
  { form, target, key }: SlotMoveDraft,
  masters: MasterSlotsList,
): MasterSlots | undefined {
  const chosen = masters.find((m) => m.id === target);
  if (chosen) return chosen;
  const owner = form === 'moveSlot' && key !== '' ? findSlotOwner(keySlot(key), masters) : undefined;
  const others = masters.filter((m) => m !== owner);
  return [...others].sort((a, b) => countSlots(a.slots) - countSlots(b.slots))[0];
}

/** The master to drain: the chosen one, or else the first that has slots. */
export function selectedSourceMaster(
  { source }: SlotMoveDraft,
  masters: MasterSlotsList,
): MasterSlots | undefined {
  return masters.find((m) => m.id === source) ?? masters.find((m) => !hasNoSlots(m));
}

export const findSlotOwner = (slot: number, masters: MasterSlotsList): MasterSlots | undefined =>
  masters.find((m) => m.slots.some(([first, last]) => first <= slot && slot <= last));

/** How many slots to move: the number entered, or else what the target needs for an equal share. */
export function slotCountInputOf(
  { count }: SlotMoveDraft,
  target: MasterSlots | undefined,
  masters: MasterSlotsList,
): string {
  if (count !== undefined) return count;
  const missingCount = Math.floor(SLOT_COUNT / masters.length) - (target ? countSlots(target.slots) : 0);
  return String(missingCount > 0 ? missingCount : DEFAULT_SLOT_COUNT);
}

export const thresholdInputOf = ({ threshold }: SlotMoveDraft): string =>
  threshold ?? String(DEFAULT_REBALANCE_THRESHOLD_PERCENT);
export const weightInputOf = ({ weights }: SlotMoveDraft, id: string): string => weights[id] ?? '1';

/** The request that the form describes, or a sentence that says what is missing. */
export function migrationRequestOf(
  draft: SlotMoveDraft,
  masters: MasterSlotsList,
): MigrationRequest | string {
  const target = selectedTargetMaster(draft, masters);
  switch (draft.form) {
    case 'reshard':
      return target ? reshardRequest(draft, target, masters) : t('There is no master yet.');
    case 'rebalance':
      return rebalanceRequest(draft, masters);
    case 'drain': {
      const source = selectedSourceMaster(draft, masters);
      const { includeEmpty } = draft;
      return source ? { kind: 'drain', from: source.id, includeEmpty } : t('No master has slots.');
    }
    case 'moveSlot':
      if (draft.key === '') return t('Enter a key.');
      return target ? { kind: 'moveSlot', key: draft.key, to: target.id } : t('There is no master yet.');
  }
}

/** Takes plain digits, and the thousands separator that the page itself prints. If that is a space, any kind will do. */
function parseCount(input: string): number | undefined {
  const digits = input.replace(/\D/g, '');
  if (!/^\d{1,5}$/.test(digits)) return undefined;
  const count = Number(digits);
  const formattedCount = formatLocalNumber(count).normalize('NFKC');
  return [digits, formattedCount].includes(input.normalize('NFKC')) ? count : undefined;
}

function reshardRequest(
  draft: SlotMoveDraft,
  target: MasterSlots,
  masters: MasterSlotsList,
): MigrationRequest | string {
  const sources = masters.filter((m) => m !== target && !hasNoSlots(m) && !draft.spared.includes(m.id));
  if (sources.length === 0) return t('Choose at least one master to take slots from.');
  const request = { kind: 'reshard', from: sources.map((m) => m.id), to: target.id } as const;
  if (draft.by === 'count') {
    const count = parseCount(slotCountInputOf(draft, target, masters).trim());
    if (count === undefined) return t('Enter a number of slots, such as 1000.');
    return { ...request, slots: { count } };
  }
  if (hasThousandsSeparator(draft.ranges))
    return t(
      'Leave out thousands separators, and put a comma and a space between slots, as in 6000-6500, 7000.',
    );
  const ranges = parseSlotRanges(draft.ranges);
  return ranges ? { ...request, slots: { ranges } } : t('Enter slots, such as 0-99, 7000.');
}

function rebalanceRequest(draft: SlotMoveDraft, masters: MasterSlotsList): MigrationRequest | string {
  if (masters.some(({ id }) => /^[1-9]\d{0,2},\d{3}$/.test(weightInputOf(draft, id).trim())))
    return t('Leave out thousands separators in weights, as in 1000 or 1.5.');
  const parseDecimal = (input: string) =>
    /^\d+([.,]\d+)?$/.test(input) ? Number(input.replace(',', '.')) : Number.NaN;
  const weights = Object.fromEntries(
    masters.map(({ id }) => [id, parseDecimal(weightInputOf(draft, id).trim())]),
  );
  const thresholdPercent = parseDecimal(thresholdInputOf(draft).trim());
  return { kind: 'rebalance', weights, thresholdPercent, includeEmpty: draft.includeEmpty };
}

let cachedPlan:
  | { readonly snapshot: TopologySnapshot; readonly key: string; readonly plan: SlotMovePlan }
  | undefined;

/** The plan for the open form, used by the form and the diagram; a sentence if the form is incomplete. */
export function currentSlotMovePlan({
  snapshot,
}: Pick<RenderContext, 'snapshot'>): SlotMovePlan | string | undefined {
  const draft = currentSlotMoveDraft();
  if (!draft) return undefined;
  const request = migrationRequestOf(draft, slotsByMaster(snapshot));
  if (typeof request === 'string') return request;
  // NaN stands for a number that could not be parsed; JSON would turn it into null.
  const key = JSON.stringify(request, (_, value) => (Number.isNaN(value) ? 'NaN' : value));
  if (cachedPlan?.snapshot !== snapshot || cachedPlan.key !== key) {
    cachedPlan = { snapshot, key, plan: planSlotMoves(snapshot, request) };
  }
  return cachedPlan.plan;
}
