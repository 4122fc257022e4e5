// A shell in a task's container.

import { h } from '../lib/dom.js';
import { denialReason } from '../state/permissions.js';
import { TerminalView } from '../terminal.js';
import { notice } from './components.js';

/** The task whose terminal is on screen. It stays there when the task ends, so that its output can be read. */
let openTerminalTaskId = '';

/** @param {{id: string, state?: string, containerId: string}} task or a project's container */
export function taskTerminal(task) {
  if (openTerminalTaskId !== task.id) {
    const denial = task.state === 'running' ? denialReason(`container exec ${task.containerId}`) : 'A shell needs a running task.';
    if (denial !== '') {
      return denial && notice('warning', denial);
    }
  }
  return h('div', {
    key: task.id,
    class: 'terminal fill',
    mount: (/** @type {HTMLElement} */ element) => {
      const view = new TerminalView(element, { container: task.containerId });
      openTerminalTaskId = task.id;
      return () => {
        openTerminalTaskId = '';
        view.leave();
      };
    },
  });
}
