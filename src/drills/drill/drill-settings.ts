import { DRILL_SETTINGS, type DrillSettings } from '../../core/model/observed/drill-report';

/** Picks settings from all that a server reported. */
export const pickSettings = (all: ReadonlyMap<string, string> | undefined): DrillSettings =>
  Object.fromEntries([...(all ?? [])].filter(([name]) => DRILL_SETTINGS.includes(name)));
