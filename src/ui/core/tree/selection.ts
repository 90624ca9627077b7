/** The row selected in the tree: commands invoked elsewhere most likely refer to it. */
let selected: string | undefined;

export const selectedRow = (): string | undefined => selected;

export function selectRow(id: string | undefined): void {
  selected = id;
}

/** Whether this topology or node is selected; for a topology, also whether a row below it is. */
export const isSelected = (id: string): boolean => selected === id || selected?.split(/[/#]/, 1)[0] === id;

/** The choices for a picker in their order, except that the selected ones come first, where Enter accepts them. */
export const selectedFirst = <T>(things: readonly T[], isIt: (thing: T) => boolean): T[] =>
  [...things].sort((a, b) => Number(isIt(b)) - Number(isIt(a)));
