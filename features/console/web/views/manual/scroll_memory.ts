// Returns the reader to their place after Back or Forward. The browser does that only for the
// window, whereas the console scrolls its main element.

/** The scroll position of each history entry that has shown the manual. It outlives the view. */
const positions = new Map<number, number>();

/** Returns the ID of the current history entry, and assigns one if the entry is new. */
function currentEntry(): number {
  const state = history.state as { manualEntry?: number } | null;
  if (state?.manualEntry !== undefined) return state.manualEntry;
  // A counter would repeat the IDs of the entries from before a reload.
  const manualEntry = Math.random();
  history.replaceState({ ...state, manualEntry }, "");
  return manualEntry;
}

export class ScrollMemory {
  private shownEntry: number | undefined;

  constructor(private readonly scroller: () => HTMLElement | null) {}

  /** Must be called before the content is replaced. */
  save(): void {
    const top = this.scroller()?.scrollTop;
    if (this.shownEntry !== undefined && top !== undefined) positions.set(this.shownEntry, top);
  }

  /** Must be called once the content is drawn. Does not scroll at the first visit of an entry. */
  restore(): void {
    this.shownEntry = currentEntry();
    const top = positions.get(this.shownEntry);
    if (top !== undefined) this.scroller()?.scrollTo(0, top);
  }
}
