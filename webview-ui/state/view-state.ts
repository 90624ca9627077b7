/** The content of the side panel beside the diagram. */
export type SidePanelView =
  | { readonly kind: 'activity' }
  | { readonly kind: 'findings' }
  | { readonly kind: 'node'; readonly id: string };

export const ACTIVITY_SIDE_PANEL: SidePanelView = { kind: 'activity' };

/** The user's view of the page. VS Code keeps it when the window is reloaded. */
export interface ViewState {
  readonly sidePanel: SidePanelView;
  /** Whether a table of all nodes replaces the diagram. */
  readonly asTable: boolean;
  /** The drill whose report replaces the diagram, identified by the time its fault began. */
  readonly drill: number | undefined;
  /** Undefined until the user has chosen: the console is then open in an exercise, and where there is room. */
  readonly isConsoleOpen?: boolean | undefined;
  /** The id of the node that the console sends to. */
  readonly consoleNode?: string | undefined;
  /** Until the user has picked that node, the console follows the master. */
  readonly isConsoleNodePicked?: true | undefined;
}

/**
 * Reads the state that VS Code kept. Any field may be missing.
 * @param prefersTable whether to begin with the table if there is none, because the dashboard is new
 */
export function readViewState(persisted: unknown, prefersTable: boolean): ViewState {
  if (typeof persisted !== 'object' || persisted === null)
    return { sidePanel: ACTIVITY_SIDE_PANEL, asTable: prefersTable, drill: undefined };
  const { selected, asTable, drill, isConsoleOpen, consoleNode, isConsoleNodePicked } = persisted as Record<
    string,
    unknown
  >;
  return {
    sidePanel: typeof selected === 'string' ? { kind: 'node', id: selected } : ACTIVITY_SIDE_PANEL,
    asTable: asTable === true,
    drill: typeof drill === 'number' ? drill : undefined,
    isConsoleOpen: typeof isConsoleOpen === 'boolean' ? isConsoleOpen : undefined,
    consoleNode: typeof consoleNode === 'string' ? consoleNode : undefined,
    isConsoleNodePicked: isConsoleNodePicked === true || undefined,
  };
}
