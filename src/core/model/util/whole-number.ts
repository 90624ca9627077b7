/**
 * The whole number within limits that is nearest to a setting. The editor underlines a wrong value in settings.json, but
 * hands it out anyway.
 * @param usual for a value that is no number at all
 */
export function nearestWhole(value: unknown, usual: number, least: number, most: number): number {
  const number = typeof value === 'string' && value.trim() !== '' ? Number(value) : value;
  if (typeof number !== 'number' || Number.isNaN(number)) return usual;
  return Math.min(Math.max(Math.round(number), least), most);
}
