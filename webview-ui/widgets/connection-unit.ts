import { t } from '../l10n';

/** The word after a number of connections. Without it, the number would read as a count of programs. */
export const connectionUnit = (count: number): string => (count === 1 ? t('connection') : t('connections'));
