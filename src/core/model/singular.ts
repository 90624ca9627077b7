const NOUNS =
  'key|slot|node|master|replica|sentinel|shard|container|machine|check|event|vote|finding|write|byte|client|connection|command|step|problem';

const SINGULAR_VERBS: Readonly<Record<string, string>> = {
  are: 'is',
  were: 'was',
  have: 'has',
  differ: 'differs',
  move: 'moves',
  announce: 'announces',
};

/** A placeholder, what it counts, and the verb that follows. A ratio such as "0 of 1 replicas" keeps its plural. */
const COUNTED_NOUN = new RegExp(
  `(?<!\\} of )\\{(\\d+)\\} ((?:other |open |more )?(?:${NOUNS}))s\\b(?: (${Object.keys(SINGULAR_VERBS).join('|')})\\b)?`,
  'g',
);

/** The verbs that follow a list of slots. */
const SINGULAR_SLOT_VERBS: Readonly<Record<string, string>> = {
  ...SINGULAR_VERBS,
  belong: 'belongs',
  finish: 'finishes',
  return: 'returns',
};

const LISTED_SLOTS = new RegExp(
  `\\b([Ss]lot)s \\{(\\d+)\\}(?: (${Object.keys(SINGULAR_SLOT_VERBS).join('|')})\\b)?`,
);

/** Puts “slots {0}” into the singular if the list is one slot, unless the template speaks of several in other words. */
function withSingularSlot(template: string, args: readonly unknown[]): string {
  const [match, noun, argIndex, verb] = LISTED_SLOTS.exec(template) ?? [];
  const slots = args[Number(argIndex)];
  if (!match || typeof slots !== 'string' || !/^\d+$/.test(slots) || /(?:two|these) slots/.test(template))
    return template;
  const singular = template.replace(
    match,
    `${noun} {${argIndex}}${verb ? ` ${SINGULAR_SLOT_VERBS[verb]}` : ''}`,
  );
  // Unless the slots are the subject, a pronoun may mean something else, such as their keys.
  return template.startsWith(match)
    ? singular.replace(/\bthem\b/g, 'it').replace(/\btheir ((?:target )?\w+?)s?\b/g, 'its $1')
    : singular.replace(/\b(migrating|importing) them\b/, '$1 it');
}

const isOne = (arg: unknown): boolean => arg === 1 || arg === '1';

/**
 * Puts the nouns that an English template counts into the singular where the count is 1. VS Code's translations have no
 * plural forms, and a sentence with three counts would need eight templates. If more than the noun and the verb after
 * it must change, write a separate template.
 */
export function withSingularNouns(template: string, args: readonly unknown[]): string {
  const adjusted = withSingularSlot(template, args);
  if (!args.some(isOne)) return adjusted;
  return adjusted.replace(COUNTED_NOUN, (plural, argIndex: string, noun: string, verb: string | undefined) =>
    isOne(args[Number(argIndex)]) ? `{${argIndex}} ${noun}${verb ? ` ${SINGULAR_VERBS[verb]}` : ''}` : plural,
  );
}
