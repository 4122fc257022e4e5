// Stands in for terminal.js, which has no type annotations.

export class TerminalView {
  /** Opens a shell in the container, and shows it in the element. */
  constructor(element: HTMLElement, task: { container: string });

  /** Ends the shell. */
  leave(): void;
}
