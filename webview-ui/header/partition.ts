import {
  describeSides,
  type Split,
  splitConsequence,
  splitHeadline,
} from '../../src/core/model/health/sides';
import { clock, duration, localize, t } from '../l10n';
import { el, type VNode } from '../rendering/elements';
import { findingsButton } from '../side-panel/findings';
import type { Scene } from '../state/scene';
import { type Header, told } from './parts';

/** @param heal the button that ends the partition */
export function partitionHeader(split: Split, heal: VNode, scene: Scene): Header {
  const { snapshot, health, asOf } = scene;
  return {
    tone: health.level === 'error' ? 'outage' : 'warning',
    says: localize(splitHeadline(split)),
    title: localize(health.sentence),
    aside: [
      el('span', { key: 'count', class: 'count' }, duration(Math.max(0, asOf - split.since))),
      findingsButton(scene),
      heal,
    ],
    cells: told(
      [t('What happened at {0}', clock(split.since)), localize(describeSides(split))],
      [t('What clients see'), localize(splitConsequence(split, snapshot))],
    ),
  };
}
