/** A key with each number of several digits replaced: `user:17` and `user:4711` both become `user:00`. */
export const formOf = (key: string): string => key.replace(/\d\d+/g, '00');

const ZERO = 48;

const isDigitAt = (key: string, at: number): boolean =>
  at < key.length && key.charCodeAt(at) >= ZERO && key.charCodeAt(at) <= ZERO + 9;

/** The same as `formOf(key) === form`, without creating a string. */
export function hasForm(key: string, form: string): boolean {
  let inForm = 0;
  for (let at = 0; at < key.length; ) {
    if (isDigitAt(key, at) && isDigitAt(key, at + 1)) {
      if (!form.startsWith('00', inForm)) return false;
      inForm += 2;
      while (isDigitAt(key, at)) at++;
    } else if (key.charCodeAt(at++) !== form.charCodeAt(inForm++)) return false;
  }
  return inForm === form.length;
}
