import { expect } from 'vitest';

/** Judges a when clause of the kinds that the manifest's menus have, as the editor does. */
export function holds(clause: string, keys: ReadonlyMap<string, unknown>): boolean {
  return clause.split(' || ').some((part) =>
    part.split(' && ').every((term) => {
      const [, key = '', pattern, flags] = /^(\S+) =~ \/(.+)\/(i?)$/.exec(term) ?? [];
      if (pattern !== undefined) return new RegExp(pattern, flags).test(String(keys.get(key) ?? ''));
      const [, left = '', right] = /^(\S+) == (\S+)$/.exec(term) ?? [];
      if (right !== undefined) return keys.get(left) === right;
      expect(term).toMatch(/^!?[\w.]+$/);
      return term.startsWith('!') ? !keys.get(term.slice(1)) : Boolean(keys.get(term));
    }),
  );
}
