/**
 * The whole number within limits that is nearest to a setting. The editor underlines a wrong value in settings.json,
 * but hands it out anyway.
 * @param defaultValue for a value that is no number at all
 */
export function clampToInteger(value: unknown, defaultValue: number, min: number, max: number): number {
  const number = typeof value === 'string' && value.trim() !== '' ? Number(value) : value;
  if (typeof number !== 'number' || Number.isNaN(number)) return defaultValue;
  return Math.min(Math.max(Math.round(number), min), max);
}
