import {
  describePartitionImpact,
  describePartitionSides,
  partitionHeadline,
} from '../../src/core/model/health/describe-split';
import type { ObservedPartition } from '../../src/core/model/health/sides';
import { formatTimeOfDay, localize, localizeDuration, t } from '../l10n';
import { el, type VNode } from '../rendering/elements';
import { findingsButton } from '../side-panel/findings';
import type { RenderContext } from '../state/render-context';
import { type HeaderContent, labeledTextCells } from './parts';

/** @param healButton the button that ends the partition */
export function partitionHeader(
  partition: ObservedPartition,
  healButton: VNode,
  context: RenderContext,
): HeaderContent {
  const { snapshot, health, snapshotTime } = context;
  return {
    tone: health.level === 'error' ? 'outage' : 'warning',
    headline: localize(partitionHeadline(partition)),
    tooltip: localize(health.sentence),
    trailingControls: [
      el(
        'span',
        { key: 'count', class: 'count' },
        localizeDuration(Math.max(0, snapshotTime - partition.since)),
      ),
      findingsButton(context),
      healButton,
    ],
    cells: labeledTextCells(
      [
        t('What happened at {0}', formatTimeOfDay(partition.since)),
        localize(describePartitionSides(partition)),
      ],
      [t('What clients see'), localize(describePartitionImpact(partition, snapshot))],
    ),
  };
}
