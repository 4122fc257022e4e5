// Pointing at a service, or at one of its tasks, highlights all its tasks. One style rule does that for any number of them.

const sheet = new CSSStyleSheet();
let highlighted = '';

/** @param {string} serviceId '' for none */
export function highlightService(serviceId) {
  if (serviceId !== highlighted) {
    highlighted = serviceId;
    sheet.replaceSync(/^\w+$/.test(serviceId) ? `[data-service="${serviceId}"] { --highlight: var(--accent-soft); --highlight-line: var(--accent) }` : '');
  }
}

export function enableHighlighting() {
  document.adoptedStyleSheets = [sheet];
  for (const type of ['pointerover', 'focusin']) {
    document.addEventListener(type, ({ target }) =>
      highlightService((target instanceof Element && target.closest('[data-service]')?.getAttribute('data-service')) || ''));
  }
}
