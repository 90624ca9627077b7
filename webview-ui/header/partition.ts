import {
  describePartitionImpact,
  describeSides,
  partitionHeadline,
} from '../../src/core/model/health/describe-split';
import type { ObservedPartition } from '../../src/core/model/health/sides';
import { formatTimeOfDay, localize, localizeDuration, t } from '../l10n';
import { el, type VNode } from '../rendering/elements';
import { findingsButton } from '../side-panel/findings';
import type { PageScene } from '../state/scene';
import { type HeaderContent, textCells } from './parts';

/** @param healButton the button that ends the partition */
export function partitionHeader(
  split: ObservedPartition,
  healButton: VNode,
  scene: PageScene,
): HeaderContent {
  const { snapshot, health, asOf } = scene;
  return {
    tone: health.level === 'error' ? 'outage' : 'warning',
    sentence: localize(partitionHeadline(split)),
    title: localize(health.sentence),
    aside: [
      el('span', { key: 'count', class: 'count' }, localizeDuration(Math.max(0, asOf - split.since))),
      findingsButton(scene),
      healButton,
    ],
    cells: textCells(
      [t('What happened at {0}', formatTimeOfDay(split.since)), localize(describeSides(split))],
      [t('What clients see'), localize(describePartitionImpact(split, snapshot))],
    ),
  };
}
