/** A service of a pasted Compose file. */
export interface ComposeService {
  readonly name: string;
  readonly lines: readonly string[];
}

const indentOf = (line: string): number => line.search(/\S/);

/** Groups the lines of each service. A YAML parser would not do: tutorials show parts of files, between prose. */
export function composeServices(lines: readonly string[]): (string | ComposeService)[] {
  const found: (string | ComposeService)[] = [];
  for (let at = 0; at < lines.length; at++) {
    const line = lines[at] ?? '';
    const name = /^\s*([\w.-]+):\s*(?:[&#].*)?$/.exec(line)?.[1];
    let end = at + 1;
    const isInside = (next: string): boolean => /^\s*(?:#|$)/.test(next) || indentOf(next) > indentOf(line);
    while (name && end < lines.length && isInside(lines[end] ?? '')) end++;
    const body = lines.slice(at + 1, end).filter((one) => !/^\s*(?:#|$)/.test(one));
    const isService = body.some(
      (one) => indentOf(one) === indentOf(body[0] ?? '') && /^\s*(?:image|build|extends|<<):/.test(one),
    );
    if (name && isService) {
      found.push({ name, lines: body.map((one) => one.trim().replace(/\s#.*/, '')) });
      at = lines.lastIndexOf(body.at(-1) ?? '', end - 1);
    } else found.push(line);
  }
  return found;
}
